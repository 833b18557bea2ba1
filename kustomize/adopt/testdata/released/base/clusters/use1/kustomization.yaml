# What cluster use1 has for itself: its overlay adds this to the base.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: patch-configmap-settings.yaml
    target:
      kind: ConfigMap
      name: ^settings$
      version: v1
  - path: patch-statefulset-db.yaml
    target:
      group: apps
      kind: StatefulSet
      name: ^db$
      version: v1
