{{.Header}}
apiVersion: v1
kind: Service
metadata:
  name: {{scalar .Proxy.Service}}
  labels:
    app.kubernetes.io/name: haproxy
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: proxy
    app.kubernetes.io/managed-by: quorate
spec:
  ports:
    - {name: read-write, port: {{.Proxy.Port}}, targetPort: read-write}
    - {name: read-only, port: 5433, targetPort: read-only}
  selector:
    app.kubernetes.io/name: haproxy
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: proxy
