{{.Header}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{scalar .Readers.Name}}
  labels:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: read-replica
    app.kubernetes.io/managed-by: quorate
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: postgres
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: read-replica
