# Manifests exported from the running database, without server-populated fields. The overlays from `quorate render`
# set the namespace, replicas and image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - configmap-settings.yaml
  - service-db.yaml
  - statefulset-db.yaml
