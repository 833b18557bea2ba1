{{.Header}}
#
# The read replicas of cluster {{.Cluster}}. They stream from the primary, and run neither
# Patroni nor etcd, so they cannot vote, acknowledge a commit or be promoted.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - poddisruptionbudget.yaml
  - service.yaml
  - statefulset.yaml
