{{.Header}}
#
# Template StatefulSet, instantiated once per availability zone by
# overlays/<cluster>/zone-<zone>.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulset.yaml
