apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: bank
spec:
  profile: postgres
  image: registry.example.com/postgres-patroni:17
  namespace: bank
  storage:
    size: 100Gi
    className: fast-ssd
  resources:
    requests: {cpu: "2", memory: 8Gi}
    limits: {cpu: "2", memory: 8Gi}
  parameters:
    shared_buffers: 2048MB
    effective_cache_size: 6144MB
    maintenance_work_mem: 409MB
    max_wal_size: 8192MB
    min_wal_size: 2048MB
  sidecars:
    etcd: {image: "registry.example.com/etcd:v3.6.16", storage: {size: 4Gi}}
  databases: [{name: app, owner: app}]
  roles: [{name: app}]
  endpoints: {image: "registry.example.com/haproxy:3.2", threads: 1}
  profileRevision: 2
  survive:
    failure: region
    voters: 3
    whileUpdating: none
  tls:
    mode: builtin
  locality:
    zone: podLabel
  failoverTimeout: 20s
  scaleInProtection: enabled
  dns:
    zone: bank.db.internal
    publish:
      - serve:
          inCluster:
            image: registry.example.com/quorate:ae066ec9
            forwarder: registry.example.com/coredns:v1.15.0
            forwarderLimits: enabled
  preferredLeaderRegions: [europe-west1]
  rollout:
    order: [us-east1, us-west1, europe-west1]
    maxUnavailable: 1
  regions:
    - name: us-east1
      clusters:
        - name: use1
          context: use1
          replicas: 1
          zones: [us-east1-a, us-east1-b, us-east1-c]
          podCIDRs: [10.1.0.0/16]
          dnsServers: [10.96.0.53]
    - name: us-west1
      clusters:
        - name: usw1
          context: usw1
          replicas: 1
          zones: [us-west1-a, us-west1-b, us-west1-c]
          podCIDRs: [10.2.0.0/16]
          dnsServers: [10.96.0.53]
    - name: europe-west1
      clusters:
        - name: euw1
          context: euw1
          replicas: 1
          zones: [europe-west1-a, europe-west1-b, europe-west1-c]
          podCIDRs: [10.3.0.0/16]
          dnsServers: [10.96.0.53]
