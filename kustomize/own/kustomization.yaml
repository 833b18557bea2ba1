{{.Header}}
#
# Settings that quorate applies in cluster {{.Cluster}}. The parent overlay includes this
# before the topology's components, so that they can extend it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
{{.Patches}}
