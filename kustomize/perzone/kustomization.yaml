{{.Header}}
#
# StatefulSet for availability zone {{.Zone}}: the base StatefulSet, renamed and with
# zone-specific settings. Do not apply it directly; the parent overlay includes it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../base/statefulset
patches:
  - path: statefulset.yaml
    target:
      kind: StatefulSet
    options:
      allowNameChange: true
