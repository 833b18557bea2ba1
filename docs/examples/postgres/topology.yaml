# PostgreSQL in three regions, for `make demo-postgres`. The addresses are those of the first sandbox on a machine.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: postgres
  image: quorate.test/postgres-patroni:17
  sidecars:
    etcd: {image: quorate.test/etcd:v3.6.16}
  endpoints: {image: quorate.test/haproxy:3.2, threads: 1}
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: 300m, memory: 256Mi}, limits: {memory: 1Gi}}
  parameters:
    max_connections: 50
  locality: {zone: none}
  dns:
    zone: shop.db.example.com
    ttl: 5s
    publish:
      - serve:
          inCluster: {image: quorate.test/quorate:demo, forwarder: quorate.test/coredns:v1.15.0}
  preferredLeaderRegions: [eu-central]
  rollout: {soak: 1s, gateInterval: 1s, timeout: 5m} # shortened for the demo
  regions:
    - name: eu-central
      clusters: [{name: eu1, replicas: 1, dnsServers: [198.18.1.11], podCIDRs: [198.18.8.0/21]}]
    - name: us-east
      clusters: [{name: us1, replicas: 1, dnsServers: [198.18.2.11], podCIDRs: [198.18.16.0/21]}]
    - name: ap-south
      clusters: [{name: ap1, replicas: 1, dnsServers: [198.18.3.11], podCIDRs: [198.18.24.0/21]}]
