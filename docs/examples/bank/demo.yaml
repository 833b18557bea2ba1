# Nine CockroachDB replicas across three regions. `make demo` applies this file
# to a local sandbox with three real Kubernetes control planes.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: bank
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.17
  storage: {size: 10Gi, className: fast-ssd}
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {cpu: 250m, memory: 512Mi}
  survive: {failure: region, whileUpdating: zone, voters: 5}
  podSecurity: restricted
  evictionWebhook: {image: "quorate:demo"}
  dns:
    zone: bank.db.example.com
    ttl: 10s
    publish:
      - serve: {inCluster: {image: "quorate:demo", forwarder: "coredns/coredns:1.15.0"}}
  rollout:
    order: [us-west1, us-east1, europe-west1]
    maxUnavailable: 1                     # across all clusters
    canary: {replicas: 1, soak: 3s}       # shortened for the demo; use minutes in production
    soak: 1s
    gateInterval: 1s                      # health check interval; the profile's default is 22s
    timeout: 2m
  regions:
    - name: us-east1
      clusters:
        - name: use1
          replicas: 3
          zones: [us-east1-b, us-east1-c, us-east1-d]
          podCIDRs: [10.65.0.0/16]
          dnsServers: [10.129.0.53]
    - name: us-west1
      clusters:
        - name: usw1
          replicas: 3
          zones: [us-west1-a, us-west1-b, us-west1-c]
          podCIDRs: [10.64.0.0/16]
          dnsServers: [10.128.0.53]
    - name: europe-west1
      clusters:
        - name: euw1
          replicas: 3
          zones: [europe-west1-b, europe-west1-c, europe-west1-d]
          podCIDRs: [10.66.0.0/16]
          dnsServers: [10.130.0.53]
