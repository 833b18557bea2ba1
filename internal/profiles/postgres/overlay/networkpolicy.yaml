{{.Header}}
#
# Restricts ingress to the replicas in this cluster; egress is not restricted. Kubelet
# probes come from the node and are always allowed (kubernetes.io, "Network Policies").
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{scalar .Name}}
  labels:
    app.kubernetes.io/name: postgres
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: database
    app.kubernetes.io/managed-by: quorate
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: postgres
      app.kubernetes.io/instance: {{scalar .Name}}
{{- if .Readers.Name}}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [database, read-replica]}
{{- else}}
      app.kubernetes.io/component: database
{{- end}}
  policyTypes:
    - Ingress
  ingress:
    # Peer traffic. Local replicas are matched by label, and replicas in other clusters by pod
    # CIDR, because label selectors do not work across clusters.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: postgres
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: database
{{- range .OtherPods}}
        - ipBlock:
            cidr: {{scalar .}}
{{- end}}
      ports:
        - protocol: TCP
          port: {{.Ports.client}}
        - protocol: TCP
          port: {{.Ports.patroni}}
        - protocol: TCP
          port: {{.Ports.peer}}
{{- if .Readers.Name}}
    # This cluster's read replicas, which need no etcd.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: postgres
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: read-replica
      ports:
        - protocol: TCP
          port: {{.Ports.client}}
        - protocol: TCP
          port: {{.Ports.patroni}}
{{- end}}
{{- if .Proxy.Image}}
    # This cluster's proxies. Those of other clusters are in the pod CIDRs above.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: haproxy
              app.kubernetes.io/instance: {{scalar .Name}}
              app.kubernetes.io/component: proxy
      ports:
        - protocol: TCP
          port: {{.Ports.client}}
        - protocol: TCP
          port: {{.Ports.patroni}}
{{- end}}
{{- if .Clients}}
    - from:
{{- template "policyPeers" .Clients}}
      ports:
        - protocol: TCP
          port: {{.Ports.client}}
{{- end}}
{{- if .Monitoring}}
    - from:
{{- template "policyPeers" .Monitoring}}
      ports:
        - protocol: TCP
          port: {{.Ports.patroni}}
{{- end}}
