apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: full-etcd}
spec:
  profile: etcd
  image: example.com/etcd:v3.6.16
  tls: {mode: builtin}
  membership: dynamic
  dataChecks: enabled
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: 10m, memory: 256Mi}, limits: {memory: 1Gi}}
  podSecurity: restricted
  networkPolicy: {clients: [{labels: {role: application}}]}
  locality: {zone: none}
  helperImage: example.com/quorate:v1.0.0
  evictionWebhook: {image: example.com/quorate:v1.0.0}
  scaleInProtection: enabled
  dns:
    zone: etcd.db.example.com
    publish:
      - serve:
          inCluster: {image: example.com/quorate:v1.0.0, forwarder: example.com/coredns:v1.15.0, forwarderLimits: enabled}
  regions:
    - name: us-west
      clusters: [{name: usw1, replicas: 1, dnsServers: [127.1.0.53], podCIDRs: [127.11.0.0/16]}]
    - name: us-east
      clusters: [{name: use1, replicas: 1, dnsServers: [127.2.0.53], podCIDRs: [127.12.0.0/16]}]
    - name: eu-west
      clusters: [{name: euw1, replicas: 1, dnsServers: [127.3.0.53], podCIDRs: [127.13.0.0/16]}]
