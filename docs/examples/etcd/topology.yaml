# Three etcd members, one per region. Tolerates the loss of one region in steady state, and
# no further failure while a member restarts. Members discover each other through a DNS server
# in every cluster. `make demo-real` applies this file to a local sandbox of three Kubernetes
# clusters with real nodes and containers.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: ledger
spec:
  profile: etcd
  image: quorate.test/etcd:v3.6.16        # built by the sandbox; in production, use your registry
  storage: {size: 10Gi, className: fast-ssd}   # fits twice etcd's dataQuota (default 2Gi) plus the WAL
  resources:
    requests: {cpu: 300m, memory: 256Mi}
    limits: {cpu: 300m, memory: 256Mi}
  survive: {failure: region, whileUpdating: none}   # a restart leaves two of three voters, the minimum for quorum
  locality: {zone: none}                  # each sandbox cluster has a single node
  dns:
    zone: ledger.db.example.com
    ttl: 5s
    publish:
      - serve:
          inCluster:
            image: quorate.test/quorate:demo
            forwarder: quorate.test/coredns:v1.15.0
  rollout:
    order: [eu-central, us-east, ap-south]
    maxUnavailable: 1                     # across all clusters
    canary: {replicas: 1, soak: 3s}       # shortened for the demo; use minutes in production
    soak: 1s
    gateInterval: 1s
    timeout: 2m
  regions:
    - name: eu-central
      clusters:
        - name: eu1
          replicas: 1
          dnsServers: [198.18.1.11]       # ClusterIP of the DNS server: an unused IP at the low end of the Service CIDR
          podCIDRs: ["198.18.8.0/21"]     # source ranges that may query the DNS server
    - name: us-east
      clusters:
        - name: us1
          replicas: 1
          dnsServers: [198.18.2.11]
          podCIDRs: ["198.18.16.0/21"]
    - name: ap-south
      clusters:
        - name: ap1
          replicas: 1
          dnsServers: [198.18.3.11]
          podCIDRs: ["198.18.24.0/21"]
