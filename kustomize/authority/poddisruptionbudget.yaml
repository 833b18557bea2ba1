{{.Header}}
#
# Prevents evictions (for example during a node upgrade) from taking down both replicas.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{scalar .Object}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
spec:
  maxUnavailable: 1
  # An unready replica serves no queries, so it can always be evicted.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate-dns
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: {{scalar .Component}}
