apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.0
  storage: {size: 100Gi, className: fast-ssd}
  resources: {requests: {cpu: "4", memory: 16Gi}, limits: {memory: 16Gi}}
  podSecurity: restricted
  dns:
    zone: bank.db.internal
    publish:
      - serve:
          inCluster: {image: "registry.example.com/quorate:v1.0.0", forwarder: "registry.example.com/coredns:v1.15.0"}
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 3, zones: [us-east1-b, us-east1-c, us-east1-d], dnsServers: [10.96.0.53], podCIDRs: [10.1.0.0/16]}]}
    - {name: us-west1, clusters: [{name: usw1, replicas: 3, zones: [us-west1-a, us-west1-b, us-west1-c], dnsServers: [10.96.0.53], podCIDRs: [10.2.0.0/16]}]}
    - {name: europe-west1, clusters: [{name: euw1, replicas: 3, zones: [europe-west1-b, europe-west1-c, europe-west1-d], dnsServers: [10.96.0.53], podCIDRs: [10.3.0.0/16]}]}
