{{.Header}}
#
# The ClusterIP is fixed, because a resolver must be configured by address. It comes from
# spec.regions[].clusters[].dnsServers in the topology, and must be an unused address in
# the cluster's Service CIDR.
apiVersion: v1
kind: Service
metadata:
  name: {{scalar .Object}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
spec:
  type: ClusterIP
  clusterIP: {{scalar (index .DNSServers 0)}}
  clusterIPs:
{{- range .DNSServers}}
    - {{scalar .}}
{{- end}}
  ipFamilyPolicy: {{if gt (len .DNSServers) 1}}RequireDualStack{{else}}SingleStack{{end}}
  ipFamilies:
{{- range .Families}}
    - {{.}}
{{- end}}
  ports:
    - name: dns
      port: 53
      protocol: UDP
      targetPort: dns
    - name: dns-tcp
      port: 53
      protocol: TCP
      targetPort: dns-tcp
  selector:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
