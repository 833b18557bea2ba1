apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: postgres
  profileRevision: 2
  image: registry.example.com/postgres-patroni:17.12
  sidecars: {etcd: {image: "registry.example.com/etcd:v3.6.16"}}
  endpoints: {image: "registry.example.com/haproxy:3.2"}
  evictionWebhook: {image: "registry.example.com/quorate:v1.0.0"}
  storage: {size: 10Gi, className: standard}
  survive: {failure: region, whileUpdating: none}
  scaleInProtection: enabled
  archive:
    secret: db-archive
    retentionDays: 14
    repository: {type: s3, path: /db, s3-bucket: backups, s3-region: us-east-2, s3-endpoint: s3.example.com}
  dns:
    zone: db.db.internal
    publish:
      - serve: {inCluster: {image: "registry.example.com/quorate:v1.0.0", forwarder: "registry.example.com/coredns:v1.15.0"}}
  regions:
    - name: us-east1
      clusters: [{name: use1, replicas: 1, readReplicas: 1, podCIDRs: [10.1.0.0/16], dnsServers: [10.96.0.53]}]
    - name: us-west1
      clusters: [{name: usw1, replicas: 1, podCIDRs: [10.2.0.0/16], dnsServers: [10.96.0.53]}]
    - name: europe-west1
      clusters: [{name: euw1, replicas: 1, podCIDRs: [10.3.0.0/16], dnsServers: [10.96.0.53]}]
