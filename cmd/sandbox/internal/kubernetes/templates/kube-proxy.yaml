# https://kubernetes.io/docs/reference/config-api/kube-proxy-config.v1alpha1/
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
{{- if .FeatureGates}}
featureGates:
{{- range $name, $on := .FeatureGates}}
  {{$name}}: {{$on}}
{{- end}}
{{- end}}
mode: nftables
hostnameOverride: {{.Name}}
clientConnection: {kubeconfig: {{.Etc}}/kube-proxy.kubeconfig}
clusterCIDR: {{.ClusterPods}}
healthzBindAddress: 127.0.0.1:10256
metricsBindAddress: 127.0.0.1:10249
oomScoreAdj: 0
# The conntrack table is shared with the host, so do not change its limits.
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
nftables: {minSyncPeriod: 0s, syncPeriod: 30s}
