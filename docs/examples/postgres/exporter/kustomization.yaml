# Runs postgres_exporter beside each replica of the deployment `bank`. See docs/guides/postgres-endpoints.md#database-metrics.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - deployment.yaml
