{{.Header}}
#
# Limits evictions (for example during a node upgrade) to one replica of this cluster at a
# time. A PodDisruptionBudget cannot span clusters, so drain nodes in one cluster at a
# time. Rolling updates do not use evictions and are not limited by it.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{scalar .Name}}
  labels:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: database
    app.kubernetes.io/managed-by: quorate
spec:
  maxUnavailable: 1
{{- if .Webhook}}
  # The eviction webhook decides whether the database needs an unready replica.
  unhealthyPodEvictionPolicy: AlwaysAllow
{{- else}}
  # A single unready replica can still be evicted, because the others satisfy the budget.
  # With two or more unready, AlwaysAllow would let a drain evict members that are needed to
  # restore the quorum.
  unhealthyPodEvictionPolicy: IfHealthyBudget
{{- end}}
  selector:
    matchLabels:
      app.kubernetes.io/name: postgres
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: database
