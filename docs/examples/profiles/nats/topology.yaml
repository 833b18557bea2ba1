# Three NATS servers, one per region. The images and addresses are those of a sandbox with real containers: see README.md.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: events
spec:
  profile: ./
  base: ./base
  image: quorate.test/nats:2.15.2-alpine  # in production, nats:VERSION-alpine
  identity: enabled
  tls: {mode: builtin}
  survive: {failure: region, whileUpdating: none}   # a restart leaves two of three voters, the minimum for quorum
  locality: {zone: none}                  # each sandbox cluster has a single node
  dns:
    zone: events.db.example.com
    ttl: 5s
    publish:
      - serve:
          inCluster:
            image: quorate.test/quorate:demo
            forwarder: quorate.test/coredns:v1.15.0
  rollout:
    canary: {replicas: 1, soak: 2s}       # shortened for the sandbox; use minutes in production
    soak: 1s
    gateInterval: 2s
    timeout: 5m
  regions:
    - name: eu-central
      clusters:
        - {name: eu1, replicas: 1, replicaIDBase: 10, dnsServers: [198.18.1.8], podCIDRs: [198.18.8.0/21]}
    - name: us-east
      clusters:
        - {name: us1, replicas: 1, replicaIDBase: 20, dnsServers: [198.18.2.8], podCIDRs: [198.18.16.0/21]}
    - name: ap-south
      clusters:
        - {name: ap1, replicas: 1, replicaIDBase: 30, dnsServers: [198.18.3.8], podCIDRs: [198.18.24.0/21]}
