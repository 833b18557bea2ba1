apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: bank
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  namespace: bank
  storage:
    size: 100Gi
    className: fast-ssd
  resources:
    requests: {cpu: "2", memory: 8Gi}
    limits: {cpu: "2", memory: 8Gi}
  podSecurity: restricted
  survive:
    failure: region
    voters: 5
    whileUpdating: zone
  tls:
    mode: builtin
  locality:
    zone: podLabel
  scaleInProtection: enabled
  dns:
    zone: bank.db.internal
    publish:
      - serve:
          inCluster:
            image: registry.example.com/quorate:ae066ec9
            forwarder: registry.example.com/coredns:v1.15.0
            forwarderLimits: enabled
  rollout:
    order: [us-east1, us-west1, europe-west1]
    maxUnavailable: 1
  regions:
    - name: us-east1
      clusters:
        - name: use1
          context: use1
          replicas: 3
          zones: [us-east1-a, us-east1-b, us-east1-c]
          podCIDRs: [10.1.0.0/16]
          dnsServers: [10.96.0.53]
    - name: us-west1
      clusters:
        - name: usw1
          context: usw1
          replicas: 3
          zones: [us-west1-a, us-west1-b, us-west1-c]
          podCIDRs: [10.2.0.0/16]
          dnsServers: [10.96.0.53]
    - name: europe-west1
      clusters:
        - name: euw1
          context: euw1
          replicas: 3
          zones: [europe-west1-a, europe-west1-b, europe-west1-c]
          podCIDRs: [10.3.0.0/16]
          dnsServers: [10.96.0.53]
