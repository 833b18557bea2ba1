{{.Header}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{scalar .Proxy.Name}}
  labels:
    app.kubernetes.io/name: haproxy
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: proxy
    app.kubernetes.io/managed-by: quorate
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: haproxy
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: proxy
