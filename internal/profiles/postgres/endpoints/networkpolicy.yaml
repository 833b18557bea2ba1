{{.Header}}
#
# The replicas admit the proxies, so the proxies must admit only the replicas' clients.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{scalar .Proxy.Name}}
  labels:
    app.kubernetes.io/name: haproxy
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: proxy
    app.kubernetes.io/managed-by: quorate
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: haproxy
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: proxy
  policyTypes: [Ingress]
{{- if or .Clients .Monitoring}}
  ingress:
{{- end}}
{{- if .Clients}}
    - from:
{{- template "policyPeers" .Clients}}
      ports:
        - {protocol: TCP, port: {{.Proxy.Port}}}
        - {protocol: TCP, port: 5433}
{{- end}}
{{- if .Monitoring}}
    - from:
{{- template "policyPeers" .Monitoring}}
      ports:
        - {protocol: TCP, port: 8404}
{{- end}}
