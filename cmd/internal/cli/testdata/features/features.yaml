# The input of the TestRehearseAnyFeature tests. Each spec is merged into the previous ones: mappings by key, lists by position, and null
# removes a key. The key "clusters" stands for each of the three clusters, and {n} in it for the cluster's number. {profile} is the
# deployment's profile.

common:
  dns:
    zone: db.example.com
    publish: [{serve: {inCluster: {image: example.com/quorate:v1.0.0, forwarder: example.com/coredns:v1.15.0}}}]
  locality: {zone: none}
  regions: [{name: r1}, {name: r2}, {name: r3}]
  clusters: {name: "c{n}", replicas: 1, dnsServers: [10.96.0.53], podCIDRs: ["10.{n}.0.0/16"]}

# The deployments to which the features are added. Those named "own" have the user's manifests.
deployments:
  postgres:
    profile: postgres
    image: example.com/postgres-patroni:17.6
    sidecars: {etcd: {image: example.com/etcd:v3.6.16}}
    storage: &storage {size: 100Gi, className: standard}
    resources: &resources {requests: {cpu: "2", memory: 4Gi}, limits: {memory: 4Gi}}
  etcd: {profile: etcd, image: example.com/etcd:v3.6.16, storage: *storage, resources: *resources}
  cockroachdb:
    {profile: cockroachdb, image: example.com/cockroach:v25.4.0, storage: *storage, resources: *resources, clusters: {replicas: 3}}
  generic: {profile: generic, base: ./generic, image: example.com/db:v1.0.0}
  own-etcd: {profile: etcd, base: ./etcd, image: example.com/etcd:v3.6.16, tls: {mode: disabled}}
  own-cockroachdb: {profile: cockroachdb, base: ./cockroachdb, image: example.com/cockroach:v25.4.0, tls: {mode: disabled}}

# Why a field, with the fields below it, or a value of an enum has no example.
exempt:
  schedules.drills.bypass-endpoints: &flag a Job passes it to the drill as a flag, and a rehearsal starts no Job
  schedules.drills.in-deployment-namespace: *flag
  schedules.drills.max-data-loss: *flag
  schedules.drills.query: *flag
  schedules.drills.query-database: *flag
  schedules.drills.restore-in: *flag
  schedules.drills.restore-time: *flag
  dns.publish.rfc2136.algorithm: &key only the client of a real DNS server reads it
  dns.publish.rfc2136.keyFile: *key
  dns.publish.rfc2136.transfer: *key
  dns.publish.rfc2136.transferKeyEnv: *key
  dns.publish.rfc2136.transferKeyFile: *key
  dns.publish.rfc2136.transferKeyName: *key
  network.loadBalancer.preset=aws: &preset presets differ only in the annotations and the class of a Service
  network.loadBalancer.preset=azure: *preset
  network.loadBalancer.preset=metallb: *preset
  network.loadBalancer.preset=none: *preset
  regions.clusters.loadBalancer.preset: *preset
  regions.clusters.patches.target: it has the same type and code as patches.target
  survive.model=none: it is the default
  survive.whileUpdating=region: it needs more than three regions, and selects the same code as the other goals

# The codes with which validation may refuse a feature that a deployment does not support.
unsupported: [not-for-profile, not-supported-yet, tls-required, identity-required, public-addresses, model-required, model-mismatch,
  voters-mismatch, voters-exceed-replicas, update-promise-not-kept]

# spec:      the example
# after:     a feature that the running deployment has already
# only:      the deployments that support it (default: all); validation must refuse it for the others
# cannotAdd: the code with which the planner refuses to add it to a running deployment, by deployment or for "all"
features:
  helperImage: {spec: {helperImage: example.com/quorate:v1.0.0}}
  namespace: {spec: {namespace: other}, cannotAdd: {all: dropped-namespace}}
  clusterNamespace: {spec: {clusters: {namespace: "db-{n}"}}, cannotAdd: {all: dropped-namespace}}
  access: {spec: {clusters: {context: "context-{n}", apiServer: "https://192.0.2.{n}"}}}
  domain: {spec: {clusters: {domain: "c{n}.local"}}}
  clusterImage:
    spec: {clusters: {image: "mirror{n}.example.com/db@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}}
  clusterResources:
    only: &builtin [postgres, etcd, cockroachdb]
    spec: {clusters: {resources: {requests: {memory: 8Gi}, limits: {memory: 8Gi}}}}
  clusterStorage: {only: *builtin, spec: {clusters: {storage: {size: 200Gi}}}}
  clusterStorageClass: {only: *builtin, spec: {clusters: {storage: {className: fast}}}, cannotAdd: {all: other-disks}}
  patches:
    spec:
      patches:
        - path: patch.yaml
          target: {group: apps, version: v1, kind: StatefulSet, name: db.*, namespace: .*, labelSelector: "!a", annotationSelector: "!a"}
        - &inline {patch: "- {op: add, path: /spec/minReadySeconds, value: 5}", target: {kind: StatefulSet}}
  clusterPatches: {spec: {clusters: {patches: [*inline, {path: patch.yaml, target: {kind: StatefulSet}}]}}}
  components: {spec: {components: [./component]}}
  clusterComponents: {spec: {clusters: {components: [./cluster-component]}}}
  restricted: {only: *builtin, spec: {podSecurity: restricted}}
  openshift: {spec: {podSecurity: openshift}}
  minKubernetesVersion: {spec: {minKubernetesVersion: v1.29}}
  noScaleInProtection: {spec: {scaleInProtection: disabled}}
  scaleInProtection: {after: noScaleInProtection, spec: {scaleInProtection: enabled}}
  evictionWebhook:
    only: &databases [postgres, etcd, cockroachdb, own-etcd, own-cockroachdb]
    spec: {evictionWebhook: &webhook {image: example.com/quorate:v1.0.0}}
  failOpen: {only: *databases, after: evictionWebhook, spec: {evictionWebhook: {failurePolicy: Ignore}}}
  monitor: {spec: {helperImage: example.com/quorate:v1.0.0, monitor: {podMonitor: {labels: {release: prometheus}}}}}
  renewal: {spec: {helperImage: example.com/quorate:v1.0.0, schedules: {timeZone: Europe/Berlin, renewal: {cron: "@hourly"}}}}
  failureDrill:
    only: [postgres, etcd, cockroachdb]
    after: renewal
    spec:
      schedules:
        drills:
          - {drill: region-loss, name: weekly, cron: "@weekly", deadline: 1h, lose: r1, duration: 1m, observe: 10s, max-recovery-time: 2m,
            probe: ["tcp://192.0.2.1:80"], max-replicas: 50, write: true, max-lost-writes: 1, expect-unavailable: true, expect-nodes: true,
            uploader: &uploader {image: example.com/rclone:1.73, command: [rclone], secret: store}}
  snapshotSchedule: {only: [etcd], after: renewal, spec: {schedules: {backup: {cron: "@daily", deadline: 1h, uploader: *uploader}}}}
  networkPolicy:
    only: *builtin
    spec: {networkPolicy: {clients: &peers [{namespace: apps, labels: {app: shop}}, {cidr: 10.200.0.0/16}], monitoring: *peers}}
  podLabel: {spec: {locality: {zone: podLabel}, clusters: &zones {zones: ["z{n}a", "z{n}b", "z{n}c"]}}}
  statefulSetPerZone: {only: *builtin, spec: {locality: {zone: statefulSetPerZone}, clusters: *zones}, cannotAdd: {all: locality-changed}}
  preferredLeaderRegions: {only: [postgres, etcd, own-etcd], spec: {preferredLeaderRegions: [r3, r2]}}
  leaderSchedule:
    only: [postgres, etcd, own-etcd]
    after: preferredLeaderRegions
    spec: {helperImage: example.com/quorate:v1.0.0, schedules: {leader: {cron: "*/10 * * * *", healthyFor: 5m}}}

  surviveRegion: {only: [postgres, etcd, cockroachdb, own-etcd], spec: {survive: {failure: region, whileUpdating: none}}}
  surviveZone: {only: [cockroachdb], after: podLabel, spec: {survive: {failure: zone, whileUpdating: zone, voters: 5}}}
  surviveNode: {only: *databases, spec: {survive: {failure: node, voters: 3}}}
  surviveNothing: {spec: {survive: {failure: none}}}
  maxUnavailable: {only: [cockroachdb], spec: {survive: {voters: 7, whileUpdating: node}, rollout: {maxUnavailable: 2}}}
  quorumGroup: {only: [postgres, etcd, generic, own-etcd], spec: {survive: {model: quorum-group}}}
  ranges: {only: [cockroachdb, generic, own-cockroachdb], spec: {survive: {model: ranges}}}
  webhookWithModel: {only: [postgres, etcd, generic, own-etcd], after: quorumGroup, spec: {evictionWebhook: *webhook}}

  pace: {spec: {rollout: {order: [r2, r3, r1], canary: {replicas: 2, soak: 5m}, soak: 1m, gateInterval: 5s, timeout: 10m}}}
  approve: {spec: {rollout: {approve: [r2]}}}
  windows: {spec: {rollout: {windows: [{days: [sun, mon, tue, wed, thu, fri, sat], from: "02:00", to: "04:00", timeZone: Europe/Berlin}]}}}
  onFailure: {spec: {rollout: {onFailure: rollback}}}
  finalizeAfter: {only: [cockroachdb, own-cockroachdb], spec: {rollout: {finalizeAfter: 24h}}}
  requireBackup: {only: *databases, spec: {rollout: {requireBackup: 24h}}}
  backupCommand: {spec: {rollout: {requireBackup: 24h, backupCommand: [./latest-backup]}}}

  loadBalancer: {only: *databases, spec: {network: {mode: loadBalancer, loadBalancer: {preset: gcp}}}}
  loadBalancerSettings:
    only: *databases
    after: loadBalancer
    spec:
      network:
        loadBalancer: &balancer
          {annotations: {name: "{pod}"}, ports: [2379, 2380, 5432, 8008, 26257], sourceRanges: [10.0.0.0/8], nodePorts: disabled}
        addresses: {privateCIDRs: [198.18.0.0/15]}
  clusterLoadBalancer: {only: *databases, after: loadBalancer, spec: {clusters: {loadBalancer: *balancer}}}
  loadBalancerClass:
    only: *databases
    after: loadBalancer
    spec: {network: {loadBalancer: {className: example.com/lb}}, clusters: {loadBalancer: {className: "example.com/lb{n}"}}}
    cannotAdd: {all: load-balancer-class}
  publicAddresses: {only: *builtin, after: loadBalancerSettings, spec: {network: {addresses: {public: allowed}}}}
  hostNetwork: {spec: {network: {mode: hostNetwork}, clusters: {nodeCIDRs: ["10.10{n}.0.0/16"]}}}

  dnsServer: {spec: {dns: {ttl: 30s, publish: [{serve: {inCluster: {forwarderLimits: disabled, priorityClassName: dns}}}]}}}
  forwarderLimits: {after: dnsServer, spec: {dns: {publish: [{serve: {inCluster: {forwarderLimits: enabled}}}]}}}
  stubDomain: {spec: {dns: {publish: [{serve: {inCluster: {podDNS: stubDomain}}}]}}}
  standaloneDNS: {spec: {dns: {authorities: ["192.0.2.53:53"], publish: [{serve: {listen: "192.0.2.53:53"}}]}}}
  rfc2136:
    spec:
      dns:
        publish: [{}, {rfc2136: {server: "192.0.2.54:53", zone: example.com, keyName: a, keyEnv: KEY, reverseZones: [10.in-addr.arpa]}}]

  hostNames: {only: *builtin, spec: {tls: {hostNames: [db.example.org, writer.db.example.com, 192.0.2.7]}}}
  certManager:
    only: *builtin
    spec: {tls: {mode: cert-manager, issuer: {name: ca, kind: Issuer, group: cert-manager.io}}}
    cannotAdd: {all: issuer-changed}
  handOn: {only: *builtin, after: certManager, spec: {tls: {handOn: enabled}}}
  alsoTrust:
    only: *builtin
    after: certManager
    spec:
      tls:
        alsoTrust: |
          -----BEGIN CERTIFICATE-----
          MIIBdTCCARugAwIBAgIUD30aFNc0VeOzy0n/QurZbIhVkw8wCgYIKoZIzj0EAwIw
          DzENMAsGA1UEAwwEbmV4dDAgFw0yNzAxMDUxNzM5MDJaGA8yMTI2MTIxMjE3Mzkw
          MlowDzENMAsGA1UEAwwEbmV4dDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABETX
          W3FPF8lvn/XVZ+mpPNUnx5kK3CwfH2XNChARmzfu6QbV5leGQnC0CwQzTjMLnE5r
          HYLkxdpNyAj3xM314OejUzBRMB0GA1UdDgQWBBTKG54kGlBRbVFut7mUS3+d7hjb
          lDAfBgNVHSMEGDAWgBTKG54kGlBRbVFut7mUS3+d7hjblDAPBgNVHRMBAf8EBTAD
          AQH/MAoGCCqGSM49BAMCA0gAMEUCIQDGsfDOUcHWDXqDrMJBhMOSEwwwVh6gPeMb
          n66pwqKnnQIgFY4YwK5HHMtVXnazDyaL2nU1I88XJGo30DSSH8Mylbw=
          -----END CERTIFICATE-----
  tlsSecret: # the user's manifests of etcd must also listen with TLS
    only: *databases
    spec: {tls: {mode: secret}, components: [./component, ./tls-component]}
  tlsDirectory: {only: &own [own-etcd, own-cockroachdb], after: tlsSecret, spec: {tls: {directory: /certs, services: [db]}}}
  tlsFiles: {only: [own-etcd], after: tlsSecret, spec: {tls: {files: {ca: /certs/ca.crt, cert: /certs/tls.crt, key: /certs/tls.key}}}}
  tlsDisabled:
    only: [etcd, cockroachdb, generic, own-etcd, own-cockroachdb]
    spec: {tls: {mode: disabled}}
    cannotAdd: {etcd: security-changed, cockroachdb: security-changed}
  optionalCertificates: {only: [etcd], after: tlsDisabled, spec: {tls: {mode: builtin, certificates: optional}}}
  requiredCertificates: {only: [etcd], after: optionalCertificates, spec: {tls: {certificates: required}}}

  noDataChecks: {only: [etcd], spec: {dataChecks: disabled}}
  dataChecks: {only: [etcd], after: noDataChecks, spec: {dataChecks: enabled}}
  dataQuota: {only: [etcd], spec: {dataQuota: 8Gi}}
  membership: {only: [postgres, etcd], spec: {membership: dynamic}}
  staticMembership: {only: [etcd, own-etcd], spec: {membership: static}}
  dynamicMembership: {only: [etcd], after: staticMembership, spec: {membership: dynamic}}

  profileRevision: {only: [postgres], spec: {profileRevision: 2}}
  sidecar: {only: [postgres], spec: {sidecars: {etcd: {storage: {size: 20Gi}, resources: &small {requests: {cpu: 1}, limits: {cpu: 1}}}}}}
  sidecarStorageClass: {only: [postgres], spec: {sidecars: {etcd: {storage: {className: fast}}}}, cannotAdd: {all: other-disks}}
  parameters: {only: [postgres], spec: {parameters: {max_connections: 200, work_mem: 8MB}}}
  clientAuthentication: {only: [postgres], spec: {clientAuthentication: [hostssl all all 10.0.0.0/8 scram-sha-256]}}
  accounts:
    only: [postgres]
    spec:
      databases: [{name: shop, owner: shop, extensions: [pgcrypto]}]
      roles: [{name: shop}, {name: report, memberOf: [shop], connectionLimit: 5, database: shop, secretAnnotations: {example.com/copy: web}}]
  passwordSecret: {only: [postgres], after: accounts, spec: {roles: [{passwordSecret: shop-password}]}}
  failoverTimeout: {only: [postgres], spec: {failoverTimeout: 30s}}
  synchronousStandbys: {only: [postgres], spec: {synchronousStandbys: 2}}
  logicalReplication: {only: [postgres], spec: {logicalReplication: enabled}}
  archive:
    only: [postgres]
    spec:
      archive:
        secret: archive
        retentionDays: 14
        processes: 4
        repository: {type: s3, path: /db, s3-bucket: backups, s3-region: us-east-2, s3-endpoint: s3.example.com}
  endpoints: {only: [postgres], spec: {endpoints: {image: example.com/haproxy:3.2, threads: 4}}}
  readReplicas: {only: [postgres], spec: {regions: [{clusters: [{readReplicas: 2}]}]}}
  readReplicaResources: {only: [postgres], after: readReplicas, spec: {readReplicaResources: *small}}

  container: {only: [generic, own-etcd, own-cockroachdb], spec: {container: db}}
  advertised: {only: *own, spec: {advertised: "{pod}.{cluster}.db.example.com"}} # it must describe the names that the replicas have
  spread: {only: [own-cockroachdb], spec: {spread: enabled}}
  spreadMembers: {only: [own-etcd], spec: {spread: enabled, membership: dynamic}}
  spreadCertificates: {only: [own-etcd], after: spreadMembers, spec: {tls: {mode: builtin, certificates: optional, services: [db]}}}
  spreadServices: {only: [own-etcd], after: spreadCertificates, spec: {tls: {services: [db, peers], hostNames: [db.example.org]}}}
  identity:
    only: [generic]
    spec:
      identity: enabled
      regions: [{clusters: [{replicaIDBase: 10}]}, {clusters: [{replicaIDBase: 20}]}, {clusters: [{replicaIDBase: 30}]}]
  peerList:
    only: [generic]
    after: identity
    spec: {replicaIDVariable: disabled, peerList: {entry: "{id}@{host}", separator: ";", pools: [db]}}
  pools:
    only: [generic, own-etcd, own-cockroachdb]
    spec: {base: "./pools/{profile}", clusters: {replicas: null, pools: {db: 1, observer: 1}}}
    cannotAdd: {own-etcd: members-changed}
  nonVotingPools: {only: [generic], after: pools, spec: {nonVotingPools: [observer]}, cannotAdd: {all: voting-changed}}
  poolIdentity:
    only: [generic]
    after: pools
    spec:
      identity: enabled
      regions:
        - clusters: [{replicaIDBases: {db: 10, observer: 40}}]
        - clusters: [{replicaIDBases: {db: 20, observer: 50}}]
        - clusters: [{replicaIDBases: {db: 30, observer: 60}}]
