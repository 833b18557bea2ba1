# What happens if a field of a running deployment is changed: the page of all fields says it, and the test rehearses every row.
#
# Each row goes from one topology to another that differs in this field alone. `to` is the new value, and the example on the page.
# `from` is the value before; without it, it is that of the test's topology, or nothing. `with` sets other fields before.
# [] stands for the first entry of a list. A field without a row behaves like the one that it is part of.
#
# later: never, restarts (every replica that it concerns), or free (no replica restarts). `but` says when it is different.
metadata.name: {to: shop, later: never}
spec.profile: {to: etcd, later: never}
spec.base:
  {to: ./base-2, from: ./base, with: {spec.profile: generic, spec.podSecurity: null, spec.resources: null, spec.storage: null}, later: restarts,
    but: if it changes a pod template}
spec.advertised: {later: free, but: but it must match your own manifests}
spec.container:
  {to: db, later: free, with: {spec.profile: generic, spec.base: ./base, spec.podSecurity: null, spec.resources: null, spec.storage: null}}
spec.image: {to: "cockroachdb/cockroach:v25.4.18", later: restarts}
spec.helperImage: {to: "registry.example.com/quorate:v0.2.0", later: free}
spec.sidecars:
  to: {etcd: {image: "registry.example.com/etcd:v3.7.3"}}
  later: restarts
  with: &postgres
    spec.profile: postgres
    spec.image: registry.example.com/postgres-patroni:17.12
    spec.sidecars: {etcd: {image: "registry.example.com/etcd:v3.6.16"}}
    spec.regions:
      - {name: us-east1, clusters: [{name: use1, replicas: 1, zones: [us-east1-b], dnsServers: [10.96.0.53], podCIDRs: [10.1.0.0/16]}]}
      - {name: us-west1, clusters: [{name: usw1, replicas: 1, zones: [us-west1-a], dnsServers: [10.96.0.53], podCIDRs: [10.2.0.0/16]}]}
      - {name: europe-west1, clusters: [{name: euw1, replicas: 1, zones: [europe-west1-b], dnsServers: [10.96.0.53], podCIDRs: [10.3.0.0/16]}]}
spec.profileRevision: {to: 2, with: *postgres, later: free}
spec.parameters: {to: {max_connections: "200"}, with: *postgres, later: restarts, but: if a parameter needs it}
spec.clientAuthentication: {to: [hostssl all all all cert], with: *postgres, later: free}
spec.roles: {to: &roles [{name: shop}], with: *postgres, later: free}
spec.roles[].name: {later: free, but: but the previous role stays}
spec.roles[].memberOf: {later: free, but: but nothing is revoked}
spec.roles[].connectionLimit: {later: free}
spec.roles[].passwordSecret: {later: free}
spec.roles[].database: {later: free}
spec.roles[].secretAnnotations: {later: free}
spec.databases: {to: [{name: shop, owner: shop}], with: {<<: *postgres, spec.roles: *roles}, later: free}
spec.databases[].name: {later: free, but: but the previous database stays}
spec.databases[].owner: {later: free}
spec.databases[].extensions: {later: free}
spec.failoverTimeout: {to: 45s, with: *postgres, later: free}
spec.endpoints: {to: &endpoints {image: "registry.example.com/haproxy:3.2"}, with: *postgres, later: free}
spec.endpoints.image:
  {to: "registry.example.com/haproxy:3.3", with: {<<: *postgres, spec.endpoints: *endpoints}, later: free, but: but it restarts the proxies}
spec.endpoints.threads: {to: 4, with: {<<: *postgres, spec.endpoints: *endpoints}, later: free}
spec.synchronousStandbys: {to: 2, with: *postgres, later: free}
spec.evictionWebhook: {to: &webhook {image: "registry.example.com/quorate:v0.1.0"}, later: free}
spec.evictionWebhook.image: {to: "registry.example.com/quorate:v0.2.0", with: {spec.evictionWebhook: *webhook}, later: free}
spec.evictionWebhook.failurePolicy: {to: Ignore, with: {spec.evictionWebhook: *webhook}, later: free}
spec.monitor: {to: {podMonitor: {labels: {release: prometheus}}}, with: &helper {spec.helperImage: "registry.example.com/quorate:v0.1.0"}, later: free}
spec.schedules: {to: {renewal: {cron: "17 * * * *"}}, with: *helper, later: free}
spec.logicalReplication: {to: enabled, with: *postgres, later: restarts}
spec.archive: {to: &archive {secret: shop-archive, retentionDays: 14, repository: {type: s3, path: /shop}}, with: *postgres, later: restarts}
spec.archive.repository: {to: {type: s3, path: /other}, with: &archived {<<: *postgres, spec.archive: *archive}, later: free}
spec.archive.retentionDays: {to: 30, with: *archived, later: free}
spec.archive.processes: {to: 8, with: *archived, later: free}
spec.archive.secret: {to: other-archive, with: *archived, later: restarts}
spec.namespace: {to: databases, later: never}
spec.storage.size: {to: 200Gi, later: free, but: but shrinking requires new volumes}
spec.storage.className: {to: premium-ssd, later: never, but: except by moving the replicas to new volumes}
spec.readReplicaResources: {to: {requests: {cpu: "2"}}, with: *postgres, later: free, but: but it restarts the read replicas}
spec.resources.requests: {to: {cpu: "8", memory: 16Gi}, later: restarts}
spec.resources.limits: {to: {memory: 32Gi}, later: restarts}
spec.components: {to: [./components/metrics], later: restarts, but: if it changes a pod template}
spec.patches: {to: [{path: ./patches/priority.yaml}], later: restarts, but: if it changes a pod template}
spec.survive.failure: {to: zone, later: free}
spec.survive.whileUpdating: {to: none, later: free}
spec.survive.voters: {to: 5, later: free}
spec.survive.model:
  {to: quorum-group, from: ranges, later: free, with: {spec.profile: generic, spec.base: ./base, spec.podSecurity: null, spec.resources: null,
    spec.storage: null}}
spec.tls.mode: {to: disabled, later: never, but: except that TLS can be enabled for etcd}
spec.tls.certificates: {from: optional, to: required, with: {spec.profile: etcd, spec.image: "quay.io/coreos/etcd:v3.6.16"}, later: restarts}
spec.tls.directory: {later: restarts}
spec.tls.issuer:
  {from: {name: ca, kind: ClusterIssuer}, to: {name: other-ca, kind: ClusterIssuer}, with: {spec.tls.mode: cert-manager}, later: never,
    but: unless all replicas trust both CAs (`tls.alsoTrust`)}
spec.tls.files: {later: free}
spec.tls.services: {later: free}
spec.tls.hostNames: {to: [db.example.com], later: free}
spec.tls.alsoTrust: {later: free}
spec.tls.handOn: {to: enabled, with: {spec.tls.mode: cert-manager, spec.tls.issuer: {name: ca, kind: ClusterIssuer}}, later: free}
spec.dataChecks: {to: disabled, with: {spec.profile: etcd, spec.image: "quay.io/coreos/etcd:v3.6.16"}, later: restarts}
spec.dataQuota:
  {to: 4Gi, with: {spec.profile: etcd, spec.image: "quay.io/coreos/etcd:v3.6.16"}, later: restarts, but: but not below the current data size}
spec.nonVotingPools: {later: free, but: but only with `--allow-voting-change`}
spec.preferredLeaderRegions: {to: [us-east1], with: {spec.profile: etcd, spec.image: "registry.example.com/etcd:v3.6.16"}, later: free}
spec.scaleInProtection: {to: enabled, later: free}
spec.membership: {to: static, with: {spec.profile: etcd, spec.image: "quay.io/coreos/etcd:v3.6.16"}, later: restarts}
spec.spread:
  {to: enabled, later: restarts,
    with: {spec.base: ./nodes, spec.tls.mode: disabled, spec.podSecurity: null, spec.resources: null, spec.storage: null}}
spec.identity:
  {from: disabled, to: enabled, later: restarts,
    with: &identity {spec.profile: generic, spec.base: ./base, spec.identity: enabled, spec.podSecurity: null, spec.resources: null,
      spec.storage: null, spec.regions: [{name: us-east1, clusters: [{name: use1, replicas: 3, replicaIDBase: 10, dnsServers: [10.96.0.53],
        podCIDRs: [10.1.0.0/16]}]}]}}
spec.replicaIDVariable: {to: disabled, with: *identity, later: restarts}
spec.peerList: {to: {entry: "{id}@{host}:7000"}, with: *identity, later: free, but: but a running container keeps its `QUORATE_PEERS`}
spec.podSecurity: {from: null, to: restricted, later: restarts}
spec.minKubernetesVersion: {to: v1.29, later: free}
spec.network.mode:
  {from: flat, to: loadBalancer, with: {spec.network.loadBalancer: {preset: aws}}, later: free,
    but: "between `flat` and `loadBalancer`. A change to or from `hostNetwork` restarts the replicas, and must go through `flat`"}
spec.network.loadBalancer.preset:
  {from: metallb, to: gcp, with: &lb {spec.network.mode: loadBalancer, spec.network.loadBalancer: {preset: metallb}}, later: free,
    but: unless it changes the class}
spec.network.loadBalancer.className:
  {to: eks.amazonaws.com/nlb, with: *lb, later: never, but: except by deleting and recreating one Service at a time}
spec.network.loadBalancer.annotations:
  {to: {example.com/name: "{cluster}-{pod}"}, with: *lb, later: free, but: but it cuts off one replica at a time}
spec.network.loadBalancer.ports: {to: [26257], with: *lb, later: free, but: but it cuts off one replica at a time}
spec.network.loadBalancer.sourceRanges: {to: [10.0.0.0/8], with: *lb, later: free, but: but it cuts off one replica at a time}
spec.network.loadBalancer.nodePorts: {to: disabled, with: *lb, later: free, but: but it cuts off one replica at a time}
spec.network.addresses.public: {later: free, but: but a plan is refused while a load balancer has an address that is no longer allowed}
spec.network.addresses.privateCIDRs: {to: [198.18.0.0/15], with: *lb, later: free}
spec.networkPolicy: {to: {clients: [{namespace: shop}]}, later: free}
spec.locality.zone: {to: none, later: restarts, but: but not to or from `statefulSetPerZone`}
spec.dns.zone: {to: other.db.internal, later: never}
spec.dns.ttl: {to: 30s, later: free}
spec.dns.authorities: {to: ["10.0.0.53:53"], later: free}
spec.dns.publish: {later: free}
spec.dns.publish[].serve.inCluster.image: {to: "registry.example.com/quorate:v1.1.0", later: free}
spec.dns.publish[].serve.inCluster.forwarder: {to: "registry.example.com/coredns:v1.15.1", later: free}
spec.dns.publish[].serve.inCluster.forwarderLimits: {to: disabled, later: free}
spec.dns.publish[].serve.inCluster.podDNS: {to: stubDomain, later: restarts}
spec.dns.publish[].serve.inCluster.priorityClassName: {to: system-cluster-critical, later: free}
spec.dns.publish[].serve.listen: {to: "0.0.0.0:53", later: free}
spec.rollout: {to: {soak: 5m}, later: free}
spec.regions[].name: {to: us-east4, later: restarts}
spec.regions[].clusters[].name: {to: use4, later: never}
spec.regions[].clusters[].context: {to: prod-us-east1, later: free}
spec.regions[].clusters[].namespace: {to: databases, later: never}
spec.regions[].clusters[].replicas:
  {to: 4, later: free, but: "up or down, but not with static membership; profile generic can only scale up"}
spec.regions[].clusters[].readReplicas: {to: 2, with: *postgres, later: free}
spec.regions[].clusters[].pools: {later: free, but: but profile generic can only scale up}
spec.regions[].clusters[].replicaIDBase: {to: 20, with: *identity, later: never}
spec.regions[].clusters[].replicaIDBases: {later: never, but: except to add a pool}
spec.regions[].clusters[].zones: {to: [us-east1-b, us-east1-c], later: restarts, but: but with `statefulSetPerZone` you can only append zones}
spec.regions[].clusters[].domain: {to: corp.example, later: restarts}
spec.regions[].clusters[].dnsServers: {to: [10.96.0.54], later: never}
spec.regions[].clusters[].podCIDRs: {to: [10.1.0.0/16, 10.9.0.0/16], later: free}
spec.regions[].clusters[].nodeCIDRs: {to: [10.101.0.0/20], later: free}
spec.regions[].clusters[].loadBalancer: {to: {preset: azure}, with: *lb, later: free, but: unless it changes the class}
spec.regions[].clusters[].apiServer: {to: "https://10.0.1.10:6443", later: free}
spec.regions[].clusters[].image: {to: "registry.example.com/cockroach:v25.4.18", later: restarts}
spec.regions[].clusters[].storage: {to: {size: 200Gi}, later: free, but: but a smaller size or a different StorageClass requires new volumes}
spec.regions[].clusters[].resources: {to: {requests: {cpu: "8"}}, later: restarts}
spec.regions[].clusters[].components: {to: [./components/metrics], later: restarts, but: if it changes a pod template}
spec.regions[].clusters[].patches: {to: [{path: ./patches/priority.yaml}], later: restarts, but: if it changes a pod template}
