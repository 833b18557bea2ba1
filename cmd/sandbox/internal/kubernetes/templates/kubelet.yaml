# https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
{{- if .FeatureGates}}
featureGates:
{{- range $name, $on := .FeatureGates}}
  {{$name}}: {{$on}}
{{- end}}
{{- end}}
address: 0.0.0.0
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: true}
  x509: {clientCAFile: {{.Credentials}}/ca.crt}
authorization: {mode: Webhook}
tlsCertFile: {{.Credentials}}/{{.Name}}-server.crt
tlsPrivateKeyFile: {{.Credentials}}/{{.Name}}-server.key
containerRuntimeEndpoint: unix://{{.Socket}}
clusterDomain: cluster.local
clusterDNS: ["{{.DNS}}"]
# The host's resolvers are unreachable from the sandbox.
resolvConf: {{.Etc}}/resolv.conf
podLogsDir: /var/log/pods
volumePluginDir: /var/lib/kubelet/volume-plugins
failCgroupV1: false
cgroupDriver: cgroupfs
cgroupRoot: {{.Cgroup}}
cgroupsPerQOS: true
enforceNodeAllocatable: []
failSwapOn: false
makeIPTablesUtilChains: false
# If this is false, cAdvisor collects no file system usage, and /stats/summary fails with HTTP 500.
localStorageCapacityIsolation: true
# The default is a minute.
volumeStatsAggPeriod: 10s
# Lowering it needs CAP_SYS_RESOURCE, which the host may not grant.
oomScoreAdj: 0
# The disk is shared with the host, so disk pressure must not evict pods or garbage-collect images.
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 1Mi, nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%", imagefs.inodesFree: "0%"}
# Tests crash pods often, so keep the restart back-off short.
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
# A running pod sees a changed Secret at the next sync. The default is a minute.
syncFrequency: 10s
registryPullQPS: 0
eventRecordQPS: 0
kubeAPIQPS: 100
kubeAPIBurst: 200
