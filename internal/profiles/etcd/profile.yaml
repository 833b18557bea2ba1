# The profile for etcd 3.6 and 3.7. Its flags and manifests are in base/ and overlay/. Source paths in comments refer to the etcd
# repository.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: etcd
# The digest at commit 9edf4ca. Later additions are read-only commands or separate plan steps.
compatibleDigests: ["sha256:9f4d880af768646023e8d67e73085aa19953b381af5a62d4fff52362d9228064"]
# One Raft group in which every replica votes: three members tolerate the loss of one, and five the loss of two.
model: quorum-group
singleGroup: true
container: etcd

ports:
  client: 2379
  peer: 2380
  metrics: 2381
seedPort: 2379

topology:
  image: registry.example.com/etcd:v3.7.3
  # Five members tolerate a further failure while one restarts. Every additional member slows down writes.
  replicas: 5
  minKubernetesVersion: v1.30 # for preStop.sleep
  dataChecks: true
  podDefaults:
    - setting: membership
      marker: ETCD_INITIAL_CLUSTER
      reason: with a static member list, two members with empty volumes can bootstrap a second, empty database
    - setting: dataChecks
      since: v3.6
      marker: InitialCorruptCheck=true
      reason: without them, a member whose data has diverged serves wrong results unnoticed
  userBase: true
  # etcd logs a warning at startup if the quota exceeds 8 GiB (server/storage/quota.go). Defragmentation and a snapshot from the leader each
  # write a second copy of the database file. The write-ahead log keeps five 64 MB files, and more between snapshots.
  dataQuota: {flag: --quota-backend-bytes, default: 2Gi, suggested: 8Gi, copies: 2, overhead: 512Mi}

# The values of {arguments} and {scheme} in the commands below, without and with TLS. {advertised} is the scheme of the members' advertised
# URLs.
connections:
  plain:
    scheme: http
  secure:
    scheme: https
    arguments: ["--cacert={certificates}/ca.crt", "--cert={certificates}/client.root.crt", "--key={certificates}/client.root.key"]

# The member certificate serves both the peer and the client port. No client certificate has the name member.<zone>, so only members can
# connect as peers. etcd re-reads its certificate and key at every handshake, but the trusted CAs only at startup
# (client/pkg/transport/listener.go).
certificates:
  directory: /etc/etcd/certificates
  trusted: ca.crt
  trustedAtStart: true
  # One address can serve both http and https clients (embed/etcd.go, configureClientListeners), and a member with certificates can connect
  # to peers with either scheme.
  optional: true
  issued:
    - {file: member, user: member, server: true, client: true, names: ["member.{zone}"]}
    - {file: client.root, user: root, client: true}
  port: client

# The flags that set a member's identity, addresses and initial member list.
fixedFlags: [--name, --data-dir, --initial-cluster, --initial-cluster-state, --initial-cluster-token, --initial-advertise-peer-urls, --advertise-client-urls, --listen-peer-urls, --listen-client-urls, --listen-metrics-urls]
fixedVariables: [ETCD_INITIAL_CLUSTER, ETCD_INITIAL_CLUSTER_STATE]

# Static bootstrap (etcd.io, "Clustering Guide"): every member starts with the full member list, and none serves requests until a majority
# has started. There is no init command.
members:
  initialListFlag: --initial-cluster=
  listEntry: "{pod}.{cluster}={advertised}://{host}:2380"
  # A member publishes its client URLs through the Raft log, so it has none until it has started and caught up (etcdserver/server.go,
  # publishV3).
  list:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
    timeout: 15s
    format: json
    rows: members
    member: ID
    address: peerURLs
    started: clientURLs
    learner: isLearner
    optionalColumns: [clientURLs, isLearner]
  # etcd rejects a membership change until the members have been connected for five seconds (etcdserver/server.go, HealthInterval), and a
  # promotion until the learner has caught up.
  retryPattern: unhealthy cluster|not enough started members|in sync with leader|no leader|leader changed|timed out|deadline exceeded
  # A new member joins as a learner, so that it does not count toward the quorum until it has caught up (etcd.io, "Learner").
  preAdd:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, add, "{pod}.{cluster}", --learner, "--peer-urls={advertised}://{host}:2380"]
    # "Peer URLs already exists" means either that an earlier attempt added the member, or that an existing member has lost its volume. The
    # member list shows which. "member ID already exist" occurs on a retry within the same second, because the ID depends on the time.
    alreadyDone: Peer URLs already exists|member ID already exist
    timeout: 30s
  # Runs on the leader, because a follower forwards the request without the identity from the client certificate
  # (etcdserver/cluster_util.go, promoteMemberHTTP).
  postAdd:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, promote, "{target:hex}"]
    # Matches the error for a member that is already a voter. The pattern is anchored, because the error for a learner that has not caught
    # up starts with the same text (api/v3rpc/rpctypes/error.go).
    alreadyDone: '(?m)can only promote a learner member("|\s*$)'
    timeout: 30s
  preRemove:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, remove, "{target:hex}"]
    alreadyDone: member not found
    timeout: 30s
  recovery:
    # Earlier releases reject `member add` with "unhealthy cluster" unless every voter is connected (etcd-io/etcd#21640).
    addWithQuorumSince: [v3.5.30, v3.6.11, v3.7.0-beta.0]
    # Alarms are read through the Raft log, so this needs a quorum in every version; `member list` only does since v3.5.
    alarms:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", alarm, list]
      timeout: 15s
    # While a CORRUPT alarm is active, all members reject writes and fail /readyz, even after the corrupt member is removed (etcd.io, "Data
    # Corruption"). If no majority of members has the same hash, the alarm has member ID 0, which etcdctl omits (etcdserver/corrupt.go).
    corrupt: '^(?:memberID:(\d+) +)?alarm:CORRUPT'
    disarm:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", alarm, disarm]
      timeout: 15s
    # Hashes are comparable only if they cover the same range of revisions (etcdserver/corrupt.go).
    hashes:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", --command-timeout=5m, endpoint, hashkv, "--rev={revision}", --write-out=json]
      value: '"hash":(\d+)'
      revision: '"revision":(\d+)'
      compacted: '"compact_revision":(-?\d+)'
      timeout: 5m
    advice:
      alarm: CORRUPT
      remove: member remove {target:hex}
      disarm: alarm disarm
      compare: endpoint hashkv --cluster
  # Once a member has data, its flags no longer change its peer URL in the member list (etcd.io, "Runtime reconfiguration"). The cluster
  # keeps working while one member has an outdated peer URL, but two such members cannot connect to each other.
  address:
    query:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
      timeout: 15s
    rows: members
    key: name
    keyValue: "{pod}.{cluster}"
    member: ID
    column: peerURLs
    # Before v3.6.12, updating a learner's peer URL also promotes it (etcd-io/etcd#21736).
    unless: isLearner
    value: '["{advertised}://{host}:2380"]'
    change:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, update, "{target:hex}", "--peer-urls={advertised}://{host}:2380"]
      timeout: 15s

# The cluster version is that of the oldest member (etcd.io, "Upgrading etcd"). Tested with v3.6.16 and v3.7.3: while one member runs the
# previous minor version, the others can be rolled back. After that, a member with the previous version exits with `version "3.7.0" is not
# supported`, unless `etcdctl downgrade enable` was run first.
#
# Upgrades go one minor version at a time (etcd.io, "Upgrading etcd clusters and applications"). v3.6 requires v3.5.26 or later, or removed
# members can reappear (etcd.io, "Avoiding Zombie Cluster Members When Upgrading to etcd v3.6"). v3.7 requires v3.6.11 or later ("Upgrade
# etcd from v3.6 to v3.7").
upgrade:
  path:
    stops: [v3.0, v3.1, v3.2, v3.3, v3.4, v3.5.26, v3.6.11, v3.7]
    knownTo: v3.8
  # The storage version follows the oldest member, and `etcdctl downgrade enable` lowers it. Tested with v3.7.3.
  version:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
    value: '"storageVersion":"(\d+\.\d+)\.'
    timeout: 15s
  downgradeAdvice: "to downgrade, first run `quorate backup create FILE`, and then `quorate client -- downgrade enable` with the previous minor version"
  minorUpgradeAdvice: take a snapshot first with `quorate backup create FILE`. The upgrade can be rolled back while at least one member still runs the previous version; after that, the previous version refuses to start unless you run `etcdctl downgrade enable`

# Describes the command line in user-supplied manifests.
images:
  - warn: (^|/)bitnami\w*/etcd([:@]|$)
    reason: the pods run /usr/local/bin/etcd, but Bitnami installs it in /opt/bitnami. Use the etcd project's image, or set spec.base

commandLine:
  title: etcd
  start: '(^|exec |/)etcd( -|$)'
  # Every flag has an equivalent environment variable (server/etcdmain/help.go).
  advertised: [--initial-advertise-peer-urls]
  advertisedIn: [ETCD_INITIAL_ADVERTISE_PEER_URLS]
  variablePrefix: ETCD_
  urls: {--initial-advertise-peer-urls: peer, --advertise-client-urls: client, --listen-peer-urls: peer, --listen-client-urls: client}
  clientAddress: ETCDCTL_ENDPOINTS
  # With this flag, etcd ignores all other flags and environment variables (server/etcdmain/config.go).
  configFile: --config-file
  changesMembers: '\bmember\s+(add|remove|update)\b'
  checks:
    dataVolume: datadir
    directories:
      - {name: data directory, flags: [--data-dir], required: true, default: "{--name=default}.etcd", contains: [member/snap, member/wal],
         unmountable: [member/wal]}
      # etcd prepares a new WAL directory beside the final one, and renames it.
      - {name: WAL directory, flags: [--wal-dir], unmountable: [.]}
    # Tested with v3.7.3: restarting one of three members with this flag shut down the other two.
    destructiveFlags:
      --force-new-cluster: makes the first member that restarts remove all other members, which then shut down
    unsafeFlags:
      --unsafe-no-fsync: disables fsync, so a node failure loses acknowledged writes and can corrupt the member
    exitsOnFlagAndVariable: true # pkg/flags/flag.go, verifyEnv
    # server/embed/config.go, AddFlags
    integerFlags: [--auth-token-ttl, --backend-batch-limit, --bcrypt-cost, --bootstrap-defrag-threshold-megabytes,
      --compaction-batch-limit, --distributed-tracing-sampling-rate, --election-timeout,
      --experimental-bootstrap-defrag-threshold-megabytes, --experimental-compaction-batch-limit,
      --experimental-distributed-tracing-sampling-rate, --experimental-snapshot-catchup-entries, --heartbeat-interval,
      --max-concurrent-streams, --max-learners, --max-request-bytes, --max-snapshots, --max-txn-ops, --max-wals, --quota-backend-bytes,
      --self-signed-cert-validity, --snapshot-catchup-entries, --snapshot-count]
    durationFlags: [--backend-batch-interval, --compact-hash-check-time, --compaction-sleep-interval, --corrupt-check-time,
      --discovery-dial-timeout, --discovery-keepalive-time, --discovery-keepalive-timeout, --discovery-request-timeout,
      --downgrade-check-time, --experimental-compact-hash-check-time, --experimental-compaction-sleep-interval,
      --experimental-corrupt-check-time, --experimental-downgrade-check-time, --experimental-warning-apply-duration,
      --experimental-warning-unary-request-duration, --experimental-watch-progress-notify-interval, --grpc-keepalive-interval,
      --grpc-keepalive-min-time, --grpc-keepalive-timeout, --raft-read-timeout, --raft-write-timeout, --warning-apply-duration,
      --warning-unary-request-duration, --watch-progress-notify-interval]
    topologyFields: {--quota-backend-bytes: spec.dataQuota}
    # From server/embed/config.go and server/etcdmain/config.go. `make soak/snapshots` checks these rules against v3.5.37, v3.6.16 and v3.7.3.
    versions: [v3.5, v3.6, v3.7]
    renamedPrefix: --experimental-
    flags:
      - names: [--advertise-client-urls, --auth-token, --auth-token-ttl, --auto-compaction-mode, --auto-compaction-retention, --auto-tls,
          --backend-batch-interval, --backend-batch-limit, --backend-bbolt-freelist-type, --bcrypt-cost, --cert-file, --cipher-suites,
          --client-cert-allowed-hostname, --client-cert-auth, --client-cert-file, --client-crl-file, --client-key-file, --config-file,
          --cors, --data-dir, --discovery-fallback, --discovery-srv, --discovery-srv-name, --election-timeout, --enable-grpc-gateway,
          --enable-log-rotation, --enable-pprof, --force-new-cluster, --grpc-keepalive-interval, --grpc-keepalive-min-time,
          --grpc-keepalive-timeout, --heartbeat-interval, --host-whitelist, --initial-advertise-peer-urls, --initial-cluster,
          --initial-cluster-state, --initial-cluster-token, --initial-election-tick-advance, --key-file, --listen-client-http-urls,
          --listen-client-urls, --listen-metrics-urls, --listen-peer-urls, --log-level, --log-outputs, --log-rotation-config-json,
          --logger, --max-concurrent-streams, --max-request-bytes, --max-snapshots, --max-txn-ops, --max-wals, --metrics, --name,
          --peer-auto-tls, --peer-cert-allowed-cn, --peer-cert-allowed-hostname, --peer-cert-file, --peer-client-cert-auth,
          --peer-client-cert-file, --peer-client-key-file, --peer-crl-file, --peer-key-file, --peer-trusted-ca-file, --pre-vote,
          --quota-backend-bytes, --raft-read-timeout, --raft-write-timeout, --self-signed-cert-validity, --snapshot-count,
          --socket-reuse-address, --socket-reuse-port, --strict-reconfig-check, --tls-max-version, --tls-min-version, --trusted-ca-file,
          --unsafe-no-fsync, --v2-deprecation, --version, --wal-dir]
      - removedIn: v3.6
        names: [--enable-v2, --experimental-enable-v2v3, --proxy, --proxy-dial-timeout, --proxy-failure-wait, --proxy-read-timeout,
          --proxy-refresh-interval, --proxy-write-timeout]
      - since: v3.6
        names: [--bootstrap-defrag-threshold-megabytes, --compact-hash-check-time, --compaction-batch-limit, --compaction-sleep-interval,
          --corrupt-check-time, --discovery-cacert, --discovery-cert, --discovery-dial-timeout, --discovery-endpoints,
          --discovery-insecure-skip-tls-verify, --discovery-insecure-transport, --discovery-keepalive-time, --discovery-keepalive-timeout,
          --discovery-key, --discovery-password, --discovery-request-timeout, --discovery-token, --discovery-user,
          --distributed-tracing-address, --distributed-tracing-instance-id, --distributed-tracing-sampling-rate,
          --distributed-tracing-service-name, --downgrade-check-time, --enable-distributed-tracing, --feature-gates, --log-format,
          --max-learners, --memory-mlock, --peer-skip-client-san-verification, --snapshot-catchup-entries, --warning-apply-duration,
          --warning-unary-request-duration, --watch-progress-notify-interval]
      - removedIn: v3.7
        names: [--discovery, --discovery-proxy, --experimental-bootstrap-defrag-threshold-megabytes,
          --experimental-compact-hash-check-enabled, --experimental-compact-hash-check-time, --experimental-compaction-batch-limit,
          --experimental-compaction-sleep-interval, --experimental-corrupt-check-time, --experimental-distributed-tracing-address,
          --experimental-distributed-tracing-instance-id, --experimental-distributed-tracing-sampling-rate,
          --experimental-distributed-tracing-service-name, --experimental-downgrade-check-time, --experimental-enable-distributed-tracing,
          --experimental-enable-lease-checkpoint, --experimental-enable-lease-checkpoint-persist, --experimental-initial-corrupt-check,
          --experimental-memory-mlock, --experimental-peer-skip-client-san-verification, --experimental-snapshot-catchup-entries,
          --experimental-stop-grpc-service-on-defrag, --experimental-txn-mode-write-with-shared-buffer,
          --experimental-warning-apply-duration, --experimental-watch-progress-notify-interval]
      - since: v3.6
        removedIn: v3.7
        names: [--experimental-warning-unary-request-duration]
    booleanFlags: [--auto-tls, --client-cert-auth, --discovery-insecure-skip-tls-verify, --discovery-insecure-transport,
      --enable-distributed-tracing, --enable-grpc-gateway, --enable-log-rotation, --enable-pprof, --enable-v2,
      --experimental-compact-hash-check-enabled, --experimental-enable-distributed-tracing, --experimental-enable-lease-checkpoint,
      --experimental-enable-lease-checkpoint-persist, --experimental-initial-corrupt-check, --experimental-memory-mlock,
      --experimental-peer-skip-client-san-verification, --experimental-stop-grpc-service-on-defrag,
      --experimental-txn-mode-write-with-shared-buffer, --force-new-cluster, --initial-election-tick-advance, --memory-mlock,
      --peer-auto-tls, --peer-client-cert-auth, --peer-skip-client-san-verification, --pre-vote, --socket-reuse-address,
      --socket-reuse-port, --strict-reconfig-check, --unsafe-no-fsync]
    onlyFlags: true
    values:
      - {flag: --heartbeat-interval, default: "100", min: 1, expected: a positive number of milliseconds}
      - {flag: --election-timeout, default: "1000", min: 1, max: 50000, expected: 1 to 50000 milliseconds, atLeast: {times: 5, flag: --heartbeat-interval}}
      - {flag: --auto-compaction-mode, pattern: '^(periodic|revision|)$', expected: periodic or revision}
      - {flag: --auto-compaction-retention, pattern: '^(\+?\d*|\+?([\d.]+([nuµm]?s|m|h))+)$', expected: "an integer, or a duration in s, m or h, such as 24h"}
      - {flag: --initial-cluster-state, pattern: '^(new|existing)$', expected: new or existing}
      - {flag: --log-level, pattern: '(?i)^(debug|info|warn|warning|error|d?panic|fatal|)$', expected: "debug, info, warn, error, panic or fatal"}
      - {flag: --log-format, pattern: '^(json|console|)$', expected: json or console}
      - {flag: --logger, pattern: '^zap$', expected: zap}
      - {flag: --tls-min-version, pattern: '^(TLS1\.[23])?$', expected: TLS1.2 or TLS1.3}
      - {flag: --tls-max-version, pattern: '^(TLS1\.[23])?$', expected: TLS1.2 or TLS1.3}
      - {flag: --feature-gates, pattern: '(?i)^((\s*\w+\s*=\s*(t|true|1|f|false|0)\s*)?(,|$))*$', expected: "a list of NAME=true or NAME=false, separated by commas"}
      - flag: --feature-gates
        pattern: '^((\s*(All(Alpha|Beta)|(InitialCorrupt|CompactHash)Check|LeaseCheckpoint(Persist)?|StopGRPCServiceOnDefrag|TxnModeWriteWithSharedBuffer|SetMemberLocalAddr|FastLeaseKeepAlive|PriorityRequest)\b[^,]*)?(,|$))*$'
        expected: a list of the feature gates that `etcd --help` shows
        warnOnly: true
      - {flag: --auto-compaction-mode, since: v3.6, pattern: ., expected: periodic or revision}
      - {flag: --v2-deprecation, since: v3.6, pattern: '^(write-only|gone)', expected: write-only}
      - {flag: --cipher-suites, pattern: '^(TLS_\w+,?)*$', expected: "a list of IANA names, which start with TLS_"}
      - {flag: --auth-token, pattern: '^(simple|jwt|)(,|$)', expected: "simple, or jwt with its options"}
      - {flag: --snapshot-count, min: 0, expected: a positive integer}
    conflicts:
      - [--cipher-suites, --tls-min-version=TLS1.3]
      - [--tls-max-version=TLS1.2, --tls-min-version=TLS1.3]
      - [--experimental-initial-corrupt-check, --feature-gates=InitialCorruptCheck]
      - [--experimental-compact-hash-check-enabled, --feature-gates=CompactHashCheck]
  # own/spread.yaml sets these through environment variables, and etcd exits if the equivalent flag is also set (pkg/flags/flag.go,
  # verifyEnv).
  expansion:
    removeFlags: [--name, --initial-advertise-peer-urls, --advertise-client-urls, --listen-peer-urls, --listen-client-urls, --initial-cluster, --initial-cluster-state, --discovery, --discovery-srv]
    # ETCDCTL_ENDPOINTS has the member's previous host name. Without it, etcdctl connects to the local member.
    variables: [ETCDCTL_ENDPOINTS, ETCD_NAME, ETCD_INITIAL_ADVERTISE_PEER_URLS, ETCD_ADVERTISE_CLIENT_URLS, ETCD_LISTEN_PEER_URLS, ETCD_LISTEN_CLIENT_URLS, ETCD_INITIAL_CLUSTER, ETCD_INITIAL_CLUSTER_STATE, ETCD_DISCOVERY, ETCD_DISCOVERY_SRV]
    # Without --data-dir, the data directory is derived from the member's name (server/etcdmain/etcd.go).
    requiredFlags: [--data-dir]
    # As in base/statefulset.yaml.
    unlessSet: [--heartbeat-interval=250, --election-timeout=2500]
  tls:
    # A member connects to itself as a client (embed/serve.go, registerGateway), so its server certificate usually also works as a client
    # certificate.
    client:
      - {ca: ETCDCTL_CACERT, cert: ETCDCTL_CERT, key: ETCDCTL_KEY}
      - {ca: --trusted-ca-file, cert: --client-cert-file, key: --client-key-file}
      - {ca: --trusted-ca-file, cert: --cert-file, key: --key-file}
    listeners:
      client: {ca: --trusted-ca-file, cert: --cert-file, key: --key-file}
      peer: {ca: --peer-trusted-ca-file, cert: --peer-cert-file, key: --peer-key-file}
    others: [--client-cert-auth, --peer-client-cert-auth, --auto-tls, --peer-auto-tls]
    # etcd matches a wildcard SAN against a reverse lookup of the peer's IP address, which fails across Kubernetes clusters. Any other DNS
    # SAN matches if it resolves to that address (client/pkg/transport/listener_tls.go, checkCertSAN).
    peerAuth:
      port: peer
      auto: --peer-auto-tls
      cert: --peer-client-cert-file
      anyAddress: [--peer-skip-client-san-verification, --experimental-peer-skip-client-san-verification]
      users: --peer-cert-allowed-cn
      names: --peer-cert-allowed-hostname
    # Earlier versions have a different name for --peer-skip-client-san-verification.
    since: v3.6
    probes: add --listen-metrics-urls=http://0.0.0.0:2381 to the container, and probe /readyz and /livez on that port

# The command that `quorate client` runs (etcd.io, "Interacting with etcd").
client:
  argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}"]
  example: put greeting hello

# etcdctl exits if both a flag and its environment variable are set (pkg/flags/flag.go, verifyEnv). The manifest on etcd.io sets
# ETCDCTL_ENDPOINTS.
envFlagConflict:
  pattern: 'conflicting environment variable.*"environment-variable":"ETCDCTL_(\w+)"'
  address: --endpoints
  localAddress: "://127.0.0.1:"
  # Tests the connection to a member although ETCDCTL_ENDPOINTS is set: make-mirror takes its destination as a positional argument. The
  # prefix flags conflict on purpose, so etcdctl exits after it has tried to authenticate (ctlv3/command/make_mirror_command.go). Tested
  # with v3.6.16 and v3.7.3. If a later version accepts the flags, it still copies nothing, because --prefix matches no key.
  probe:
    argv: [/usr/local/bin/etcdctl, "{arguments}", make-mirror, "--dest-{arguments}", "--dest-user=quorate:none", --dest-prefix=quorate, --no-dest-prefix, --prefix=quorate/nothing/, "{scheme}://{host}:{port}"]
    alreadyDone: 'etcdserver: authentication (is not enabled|failed)'
    timeout: 15s

# etcd.io, "Disaster recovery". These commands run in a helper pod. Tested with v3.5.37, v3.6.16 and v3.7.3.
snapshots:
  # The bbolt file, followed by its SHA-256 digest (etcdutl/snapshot/v3_snapshot.go, hasChecksum).
  checksum: {format: sha256-trailer, blockSize: 512}
  save:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://{host}:{port}", snapshot, save, "{file}"]
    timeout: 2h
  size:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://{host}:{port}", endpoint, status, --write-out=json]
    value: '"dbSize":(\d+)'
    timeout: 15s
  # In v3.5, totalKey counts every record of every bucket. A record's key is a 17-byte revision, and a tombstone has one more byte
  # (server/storage/mvcc/revision.go).
  countKeys:
    argv: ["{helper}", helper, bolt-count-live, "{file}", key, "18"]
    timeout: 1h
  # etcdutl restores a snapshot of any version, and v3.5 even starts on the data of a later one.
  versions:
    image:
      argv: [/usr/local/bin/etcd, --version]
      value: 'etcd Version: (\d+\.\d+)'
      timeout: 1m
    data:
      argv: ["{helper}", helper, bolt-text, "{file}", cluster, clusterVersion]
      value: '^(\d+\.\d+)'
      timeout: 5m
    # server/storage/schema/schema.go and server/etcdserver/version/downgrade.go
    rejected: '(?:"error":"version \\"|invalid downgrade.*?-cluster-version":")(\d+\.\d+)'
  status:
    argv: [/usr/local/bin/etcdutl, snapshot, status, "{file}", --write-out=json]
    timeout: 1h
    revision: '"revision":(\d+)'
    keys: '"totalKey":(\d+)'
    # --bump-revision stores an empty record, which is counted as one more key in all later snapshots.
    internalKeys:
      argv: ["{helper}", helper, bolt-has-empty, "{file}", key]
      timeout: 1h
  restore:
    argv: [/usr/local/bin/etcdutl, snapshot, restore, "{file}", "--data-dir={dataDir}", "--name={name}", "--initial-cluster={members}", "--initial-advertise-peer-urls={peerURL}", "--initial-cluster-token={token}", "--bump-revision={bump}", --mark-compacted]
    timeout: 2h
  # The alarms of the previous members survive a restore. Under NOSPACE the restored cluster would reject writes, and under CORRUPT no
  # member would become ready. A database that is still too large raises NOSPACE again. Disarming them on a temporary server would let
  # leases expire, at different times for each member.
  afterRestore:
    - argv: ["{helper}", helper, bolt-clear, "{dataDir}/member/snap/db", alarm]
      timeout: 1h
  dataFile: member/snap/db
  required: [member/snap/db, member/wal/*.wal]
  server:
    start:
      argv:
        - /usr/local/bin/etcd
        - --name=temporary
        - "--data-dir={dataDir}"
        - --force-new-cluster
        # Never bootstrap an empty database.
        - --initial-cluster-state=existing
        - --listen-peer-urls=http://127.0.0.1:12380
        - --listen-client-urls=https://127.0.0.1:12379
        - --advertise-client-urls=https://127.0.0.1:12379
        # If authentication is enabled, the certificate's common name is the user.
        - "--cert-file={tls}/tls.crt"
        - "--key-file={tls}/tls.key"
        - "--trusted-ca-file={tls}/tls.crt"
        - --client-cert-auth
        - --quota-backend-bytes=-1
        # No lease expires within 2.5 election timeouts of the election (lease/lessor.go), which leaves time to start the snapshot.
        - --heartbeat-interval=500
        - --election-timeout=5000
      timeout: 1h
    # Even with --force-new-cluster, etcd dials its previous peers until it has applied their removal. Peer connections use the proxy
    # (client/pkg/transport/transport.go), and nothing listens on this port. v3.5 has no --max-learners, and ignores the variable.
    env: ["HTTP_PROXY=http://127.0.0.1:1", "HTTPS_PROXY=http://127.0.0.1:1", ETCD_MAX_LEARNERS=100]
    trialArguments: [--initial-cluster-state=new, --heartbeat-interval=20, --election-timeout=200]
    user: root
    status:
      argv: [/usr/local/bin/etcdctl, "--cacert={tls}/tls.crt", "--cert={tls}/tls.crt", "--key={tls}/tls.key", --endpoints=https://127.0.0.1:12379, endpoint, status, --write-out=json]
      timeout: 30s
    databaseID: '"cluster_id":([1-9][0-9]*)'
    memberID: '"member_id":([1-9][0-9]*)'
    corrupt: '"(?:memberID:(\d+) +)?alarm:CORRUPT'
    # --write-out=fields is the only format that prints the key count when it is 0. The output contains no key names or values.
    read:
      argv: [/usr/local/bin/etcdctl, "--cacert={tls}/tls.crt", "--cert={tls}/tls.crt", "--key={tls}/tls.key", --endpoints=https://127.0.0.1:12379, --command-timeout=5m, get, "", --prefix, --count-only, --write-out=fields]
      timeout: 6m
      revision: '(?m)^"Revision" : (\d+)$'
      keys: '(?m)^"Count" : (\d+)$'
    save:
      argv: [/usr/local/bin/etcdctl, "--cacert={tls}/tls.crt", "--cert={tls}/tls.crt", "--key={tls}/tls.key", --endpoints=https://127.0.0.1:12379, snapshot, save, "{file}"]
      timeout: 2h
    # etcdserver/bootstrap.go, bootstrapWALFromSnapshot
    storedIndex:
      argv: ["{helper}", helper, bolt-number, "{dataDir}/member/snap/db", meta, consistent_index]
      timeout: 5m
    loggedIndex: '"msg":"forcing restart member".*?"(?:wal-)?commit-index":(\d+)'
    problems:
      removed all voters: the member was a learner, and etcd cannot start from a learner's data alone

# Hooks run in the database container without a shell, because the image has none. They connect to the local member.
hooks:
  # The cluster ID is derived from the initial member list and the cluster token. It is in the header of every response, including those
  # served without a quorum (api/etcdserverpb/rpc.proto).
  clusterID:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
    value: '"cluster_id":([1-9][0-9]*)'
    timeout: 15s

  memberIdentity:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://{host}:{port}", endpoint, status, --write-out=json]
    value: '("cluster_id":[1-9][0-9]*,"member_id":[1-9][0-9]*)'
    timeout: 15s

  # Reads are linearizable by default, and so need a quorum (etcd.io, "KV API guarantees").
  quorumRead:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", get, quorate]
    timeout: 5s

  # A member reports immediately that it has no leader (server/etcdserver/api/v3rpc/maintenance.go). A member that started after the quorum
  # was lost does not respond to clients until a leader is elected. Tested with v3.6.16.
  noQuorum:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
    alreadyDone: 'etcdserver: no leader'
    timeout: 10s

  # `endpoint status` and `member list --consistency=s` (etcdctl v3.6 or later) are served from the member's local state. A learner rejects
  # `member list`. A member that restarted without a quorum responds to neither command. Tested with v3.6.16 and v3.7.3.
  ownStatus:
    status:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json, --command-timeout=3s]
      timeout: 6s
    databaseID: Status.header.cluster_id
    member: Status.header.member_id
    leader: Status.leader
    revision: Status.header.revision
    learner: Status.isLearner
    members:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --consistency=s, --write-out=json, --command-timeout=3s]
      value: '"cluster_id":([1-9][0-9]*)'
      timeout: 6s

  # A member whose database file would exceed the quota raises NOSPACE, and all members reject writes until the alarm is disarmed. Every
  # member lists all alarms. The next write raises it again while any member's file is too large (etcd.io, "Maintenance"). With --cluster,
  # etcdctl queries the members sequentially, omits unreachable ones, and then exits with 1. Tested with v3.6.16 and v3.7.3.
  quota:
    show:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --cluster, --write-out=json, --command-timeout=2s]
      timeout: 15s
    inOwnStatus: true
    address: Endpoint
    size: Status.dbSize
    inUse: Status.dbSizeInUse
    quota: Status.dbSizeQuota
    errors: Status.errors
    alarm: alarm:NOSPACE
    revision: Status.header.revision
    # Disarms all alarms, including CORRUPT, and prints a line for each. etcdctl cannot disarm a single alarm
    # (ctlv3/command/alarm_command.go).
    disarm:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", alarm, disarm]
      timeout: 15s
    advice:
      alarm: NOSPACE
      field: spec.dataQuota
      baseField: --quota-backend-bytes (or ETCD_QUOTA_BACKEND_BYTES) in the manifests of spec.base
      delete: del --prefix PREFIX
      compact: compact --physical {revision}
      defragment: defrag --command-timeout=10m
      disarm: alarm disarm

  # etcdctl has no connectivity check, so an error that only a listening server can cause counts as success. Tested with v3.6.16 and v3.7.3.
  connectivity:
    argv: [/usr/local/bin/etcdctl, "--endpoints=https://{target}:{port}", --insecure-skip-tls-verify, --command-timeout=4s, get, quorate]
    # With TLS 1.3, a member rejects a client without a certificate after the handshake, so the next write may fail.
    alreadyDone: 'HTTP status code|handshake failed|reading server preface|write: (broken pipe|connection reset)'
    timeout: 10s

  writeAudit:
    write:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", put, "quorate/drill/{target}", "1"]
      timeout: 5s
    read:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", get, --prefix, --keys-only, quorate/drill/]
      value: '(?m)^quorate/drill/(\d+)\s*$'
      timeout: 15s
    remove:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", del, --prefix, quorate/drill/]
      timeout: 15s

  # A learner has no vote (etcd.io, "Learner"). The output omits isLearner if it is false.
  voters:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
    rows: members
    unless: isLearner
    optionalColumns: [isLearner]
    description: the member list
    timeout: 15s

  # A leader that shuts down also transfers leadership, but to the longest-connected member, which may be the next one to restart
  # (EtcdServer.Stop).
  leadershipTransfer:
    query:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
      timeout: 10s
      member: Status.header.member_id
      leader: Status.leader
      learner: Status.isLearner
      position: Status.raftAppliedIndex
      positionUnit: entries
    # A member rejects writes while more committed entries than this are unapplied (etcdserver/v3_server.go,
    # maxGapBetweenApplyAndCommitIndex).
    maxLag: 5000
    transfer:
      # move-leader takes a hexadecimal ID, but the JSON output has decimal IDs (etcdctl/ctlv3/command/move_leader_command.go).
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", move-leader, "{target:hex}"]
      timeout: 15s

  healthCheck:
    # etcd does not cache these results, so the interval only has to cover two election timeouts.
    interval: 5s
    tables:
      # A linearizable read and an alarm check on every member (ctlv3/command/ep_command.go). The checks run concurrently, so unreachable
      # members add 5 s in total.
      - name: endpoints
        argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, health, --cluster, --write-out=json]
        timeout: 30s
        format: json
        key: endpoint
        keyAfter: ://
        keyValue: "{host}:{port}"
        exact: true
        mustBeTrue: [health]
        messages: {health: is not healthy}
        reasonColumn: error
        # `endpoint health` checks the alarms only after its test read succeeds, and prints the alarm type once per affected member. Under
        # NOSPACE, members still restart, become ready and transfer leadership. Tested with v3.6.16 and v3.7.3.
        quotaAlarm: {column: error, pattern: '^Active Alarm\(s\):( NOSPACE)+ ?$', exempts: health, exitCode: 1}
      # Members are matched by name. A member that was added but has not started has no name. The output omits false fields, such as
      # isLearner.
      - name: members
        argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
        timeout: 30s
        format: json
        rows: members
        key: name
        keyValue: "{pod}.{cluster}"
        # User-supplied manifests may use any member names, so match on the client URL instead. Each member publishes it at startup.
        userBaseKey: {key: clientURLs, keyAfter: "://", keyValue: '{host}:{port}"]'}
        exact: true
        mustBeEmpty: [isLearner]
        optionalColumns: [isLearner]
        sameEverywhere: [ID, peerURLs, clientURLs]
        messages: {isLearner: is still a learner}
      # etcdctl queries the members sequentially. Each unreachable member adds 5 s and is omitted.
      - name: endpoint statuses
        argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --cluster, --write-out=json]
        timeout: 60s
        format: json
        key: Endpoint
        keyAfter: ://
        keyValue: "{host}:{port}"
        exact: true
        mustBeEmpty: [Status.errors, Status.isLearner]
        optionalColumns: [Status.errors, Status.isLearner]
        mustAgree: [Status.leader, Status.raftTerm, Status.header.cluster_id]
        quotaAlarm: {column: Status.errors, pattern: '^memberID:\d+ +alarm:NOSPACE ?$', exempts: Status.errors}
        messages:
          Status.errors: reports errors
          Status.isLearner: is still a learner
          Status.leader: the leader
          Status.raftTerm: the Raft term
          Status.header.cluster_id: the cluster ID
