# Three etcd members, one in each of three regions: any region may be lost at rest, and
# while a member restarts nothing more. Members find each other by names that a name server
# inside every cluster answers. `make demo-real` runs this file in a sandbox of three
# Kubernetes clusters with real nodes and containers on this machine.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: ledger
spec:
  profile: etcd
  image: quorate.test/etcd:v3.6.16        # the sandbox's own; for real, one from your registry
  membership: dynamic                     # members can come and go, and no empty disk founds a second database
  storage: {size: 10Gi, className: fast-ssd}   # for etcd's dataQuota (2Gi by default) twice, and its log
  resources:
    requests: {cpu: 300m, memory: 256Mi}
    limits: {cpu: 300m, memory: 256Mi}
  survive: {failure: region, whileUpdating: none}   # every replica votes: two of three are left while one restarts
  locality: {zone: none}                  # one node in each cluster of the sandbox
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
    canary: {replicas: 1, soak: 3s}       # short for a demo; minutes for real
    soak: 1s
    gateInterval: 1s
    timeout: 2m
  regions:
    - name: eu-central
      clusters:
        - name: eu1
          replicas: 1
          dnsServers: [198.18.1.11]       # the name server's: a free address of the low end of the Service range
          podCIDRs: ["198.18.8.0/21"]     # whom it answers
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
