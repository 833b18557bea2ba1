apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: s7c89}
spec:
  profile: postgres
  image: quorate.test/postgres-patroni:17
  sidecars: {etcd: {image: "quorate.test/etcd:v3.6.16"}}
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: 300m, memory: 256Mi}, limits: {memory: 1Gi}}
  parameters: {work_mem: 6MB, shared_buffers: 64MB}
  clientAuthentication: []
  preferredLeaderRegions: [eu-central]
  survive: {failure: region}
  locality: {zone: none}
  dns:
    zone: s7c89.db.example.com
    ttl: 5s
    publish:
      - serve: {inCluster: {image: "quorate.test/quorate:test", forwarder: "quorate.test/coredns:v1.15.0"}}
  rollout: {soak: 1s, gateInterval: 1s, timeout: 5m}
  regions:
    - name: eu-central
      clusters: [{name: eu1, replicas: 1, dnsServers: [198.18.1.2], podCIDRs: ["198.18.8.0/24"]}]
    - name: us-east
      clusters: [{name: us1, replicas: 1, dnsServers: [198.18.2.2], podCIDRs: ["198.18.16.0/24"]}]
    - name: ap-south
      clusters: [{name: ap1, replicas: 1, dnsServers: [198.18.3.2], podCIDRs: ["198.18.24.0/24"]}]
