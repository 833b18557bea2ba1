# The database as it was found running, without what API servers fill in. The overlays of `quorate render` add
# namespace, replicas and image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - configmap-settings.yaml
  - service-db.yaml
  - statefulset-db.yaml
