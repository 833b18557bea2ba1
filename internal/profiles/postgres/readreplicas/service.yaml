{{.Header}}
apiVersion: v1
kind: Service
metadata:
  name: {{scalar .Readers.Name}}
  labels:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: read-replica
    app.kubernetes.io/managed-by: quorate
spec:
  clusterIP: None
  # A read replica keeps its DNS name while it lags. The proxies check it themselves.
  publishNotReadyAddresses: true
  ports:
    - name: client
      port: {{.Ports.client}}
      targetPort: client
    - name: patroni
      port: {{.Ports.patroni}}
      targetPort: patroni
  selector:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: read-replica
