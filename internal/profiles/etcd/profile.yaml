# What etcd 3.6 and 3.7 need. Flags and manifests are in base/ and overlay/; paths in
# comments are those of the etcd repository.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: etcd
# As of commit 9edf4ca. What has come since only reads, or is a step of its own.
compatibleDigests: ["sha256:9f4d880af768646023e8d67e73085aa19953b381af5a62d4fff52362d9228064"]
# One group in which every replica votes: three survive the loss of one, five of two.
model: quorum-group
container: etcd

ports:
  client: 2379
  peer: 2380
  metrics: 2381
seedPort: 2379

topology:
  dataChecks: true
  userBase: true
  # etcd warns of more than 8 GiB as it starts (server/storage/quota.go). A defragmentation writes a second file beside the first, and so
  # does a snapshot from the leader; the write-ahead log has five files of 64 MB, and some more between two snapshots.
  dataQuota: {flag: --quota-backend-bytes, default: 2Gi, suggested: 8Gi, copies: 2, overhead: 512Mi}

# What the commands below say in place of {arguments} and {scheme}, without certificates and with them. {advertised} is the scheme of the
# URLs by which members are known.
connections:
  plain:
    scheme: http
  secure:
    scheme: https
    arguments: ["--cacert={certificates}/ca.crt", "--cert={certificates}/client.root.crt", "--key={certificates}/client.root.key"]

# One certificate serves members and clients. No client's certificate has the name member.<zone>, so that only members are let in as members.
# Both are read at every handshake, whom to trust only as a member starts (client/pkg/transport/listener.go).
certificates:
  directory: /etc/etcd/certificates
  trusted: ca.crt
  trustedAtStart: true
  # One address can serve clients of both schemes (embed/etcd.go, configureClientListeners), and members that have certificates reach
  # others at http and at https.
  optional: true
  issued:
    - {file: member, user: member, server: true, client: true, names: ["member.{zone}"]}
    - {file: client.root, user: root, client: true}
  port: client

# The flags by which a member is found, finds the others, and is known to them.
fixedFlags: [--name, --data-dir, --initial-cluster, --initial-cluster-state, --initial-cluster-token, --initial-advertise-peer-urls, --advertise-client-urls, --listen-peer-urls, --listen-client-urls, --listen-metrics-urls]
fixedVariables: [ETCD_INITIAL_CLUSTER, ETCD_INITIAL_CLUSTER_STATE]

# Static bootstrap (etcd.io, "Clustering Guide"): every member starts with the list of
# all of them, and none begins before a majority has started. There is no command
# that initialises the database.
members:
  initialListFlag: --initial-cluster=
  listEntry: "{pod}.{cluster}={advertised}://{host}:2380"
  # A member publishes its client URLs through the log, so it has none before it has run and caught up (etcdserver/server.go, publishV3).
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
  # Members must have been connected for five seconds before their list changes (etcdserver/server.go, HealthInterval), and a learner must
  # have caught up before it votes.
  retryPattern: unhealthy cluster|not enough started members|in sync with leader|no leader|leader changed|timed out|deadline exceeded
  # A new member follows as a learner until it has caught up, so that it does not
  # count toward the quorum before it can vote (etcd.io, "Learner").
  preAdd:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, add, "{pod}.{cluster}", --learner, "--peer-urls={advertised}://{host}:2380"]
    # The first is also said of a member whose disk is lost: only the list tells which. The other one is said within the same second, of
    # which the ID is made.
    alreadyDone: Peer URLs already exists|member ID already exist
    timeout: 30s
  # Runs in the leader: a follower forwards it without the user of the client certificate (etcdserver/cluster_util.go, promoteMemberHTTP).
  postAdd:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, promote, "{target:hex}"]
    # The answer for a learner that has not caught up yet begins with the same words (api/v3rpc/rpctypes/error.go).
    alreadyDone: '(?m)can only promote a learner member("|\s*$)'
    timeout: 30s
  preRemove:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, remove, "{target:hex}"]
    alreadyDone: member not found
    timeout: 30s
  recovery:
    # Earlier releases answer `member add` with "unhealthy cluster" unless every voter is connected (etcd-io/etcd#21640).
    addWithQuorumSince: [v3.5.30, v3.6.11, v3.7.0-beta.0]
    # Alarms are read through the Raft log, so this needs a quorum in every version; `member list` only does since v3.5.
    alarms:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", alarm, list]
      timeout: 15s
    # While it is active, all members reject writes and fail /readyz, even after the corrupt one is removed (etcd.io, "Data Corruption").
    # Without a majority of equal hashes the member ID is 0, which is not printed (etcdserver/corrupt.go).
    corrupt: '^(?:memberID:(\d+) +)?alarm:CORRUPT'
    disarm:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", alarm, disarm]
      timeout: 15s
    advice:
      alarm: CORRUPT
      remove: member remove {target:hex}
      disarm: alarm disarm
      compare: endpoint hashkv --cluster
  # Once a member has data its flags no longer say where the others find it (etcd.io, "Runtime reconfiguration"). As long as they look for
  # one member at its former URL, everything goes on; two such members do not find each other.
  address:
    query:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
      timeout: 15s
    rows: members
    key: name
    keyValue: "{pod}.{cluster}"
    member: ID
    column: peerURLs
    # Before v3.6.12 a new address gives a learner its vote (etcd-io/etcd#21736).
    unless: isLearner
    value: '["{advertised}://{host}:2380"]'
    change:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, update, "{target:hex}", "--peer-urls={advertised}://{host}:2380"]
      timeout: 15s

# etcd.io, "Upgrading etcd": the cluster's version follows its oldest member. Tried with
# v3.6.16 and v3.7.3: while one member is of the former minor version all others can go
# back; after that a member of the former one ends with `version "3.7.0" is not
# supported`, unless `etcdctl downgrade enable` was run first.
#
# One minor version at a time (etcd.io, "Upgrading etcd clusters and applications"). To v3.6 only from v3.5.26 on, or members that
# were removed long ago come back (etcd.io, "Avoiding Zombie Cluster Members When Upgrading to etcd v3.6"); to v3.7 only from
# v3.6.11 on ("Upgrade etcd from v3.6 to v3.7").
upgrade:
  path:
    stops: [v3.0, v3.1, v3.2, v3.3, v3.4, v3.5.26, v3.6.11, v3.7]
    knownTo: v3.8
  # It follows the oldest member, and `etcdctl downgrade enable` lowers it. Tried with v3.7.3.
  version:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
    value: '"storageVersion":"(\d+\.\d+)\.'
    timeout: 15s
  downgradeAdvice: "to downgrade, first run `quorate backup create FILE`, and then `quorate client -- downgrade enable` with the previous minor version"
  minorUpgradeAdvice: take a snapshot first with `quorate backup create FILE`. The upgrade can be rolled back while at least one member still runs the previous version; after that, the previous version refuses to start unless you run `etcdctl downgrade enable`

# The command line of a member that others installed.
commandLine:
  title: etcd
  start: '(^|exec |/)etcd( -|$)'
  # Every flag has a variable (server/etcdmain/help.go).
  advertised: [--initial-advertise-peer-urls]
  advertisedIn: [ETCD_INITIAL_ADVERTISE_PEER_URLS]
  variablePrefix: ETCD_
  urls: {--initial-advertise-peer-urls: peer, --advertise-client-urls: client, --listen-peer-urls: peer, --listen-client-urls: client}
  clientAddress: ETCDCTL_ENDPOINTS
  # With it, flags and variables are ignored (server/etcdmain/config.go).
  configFile: --config-file
  changesMembers: '\bmember\s+(add|remove|update)\b'
  checks:
    dataVolume: datadir
    directories:
      - {name: data directory, flags: [--data-dir], required: true, default: "{--name=default}.etcd", contains: [member/snap, member/wal]}
      - {name: WAL directory, flags: [--wal-dir]}
    # Tried with v3.7.3: restarting one of three members with this flag shut down the other two.
    destructiveFlags:
      --force-new-cluster: makes the first member that restarts remove all other members, which then shut down
    unsafeFlags:
      --unsafe-no-fsync: disables fsync, so a node failure loses acknowledged writes and can corrupt the member
    exitsOnFlagAndVariable: true # pkg/flags/flag.go, verifyEnv
    # server/embed/config.go, AddFlags
    integerFlags: [--quota-backend-bytes, --max-request-bytes, --max-txn-ops, --heartbeat-interval, --election-timeout, --snapshot-count, --snapshot-catchup-entries, --max-snapshots, --max-wals, --max-learners, --backend-batch-limit, --compaction-batch-limit, --auth-token-ttl, --bootstrap-defrag-threshold-megabytes]
    durationFlags: [--backend-batch-interval, --grpc-keepalive-min-time, --grpc-keepalive-interval, --grpc-keepalive-timeout, --corrupt-check-time, --compact-hash-check-time, --compaction-sleep-interval, --watch-progress-notify-interval, --warning-apply-duration, --warning-unary-request-duration]
    topologyFields: {--quota-backend-bytes: spec.dataQuota}
  # own/spread.yaml sets all of it by variables, and etcd exits if a flag is there too (pkg/flags/flag.go, verifyEnv).
  expansion:
    removeFlags: [--name, --initial-advertise-peer-urls, --advertise-client-urls, --listen-peer-urls, --listen-client-urls, --initial-cluster, --initial-cluster-state, --discovery, --discovery-srv]
    # ETCDCTL_ENDPOINTS has the former name, and without it etcdctl asks its own member.
    variables: [ETCDCTL_ENDPOINTS, ETCD_NAME, ETCD_INITIAL_ADVERTISE_PEER_URLS, ETCD_ADVERTISE_CLIENT_URLS, ETCD_LISTEN_PEER_URLS, ETCD_LISTEN_CLIENT_URLS, ETCD_INITIAL_CLUSTER, ETCD_INITIAL_CLUSTER_STATE, ETCD_DISCOVERY, ETCD_DISCOVERY_SRV]
    # Without it the data is in a directory that is named as the member (server/etcdmain/etcd.go).
    requiredFlags: [--data-dir]
    # As in base/statefulset.yaml.
    unlessSet: [--heartbeat-interval=250, --election-timeout=2500]
  tls:
    # A member is a client of itself (embed/serve.go, registerGateway), so its own certificate mostly does for one.
    client:
      - {ca: ETCDCTL_CACERT, cert: ETCDCTL_CERT, key: ETCDCTL_KEY}
      - {ca: --trusted-ca-file, cert: --client-cert-file, key: --client-key-file}
      - {ca: --trusted-ca-file, cert: --cert-file, key: --key-file}
    listeners:
      client: {ca: --trusted-ca-file, cert: --cert-file, key: --key-file}
      peer: {ca: --peer-trusted-ca-file, cert: --peer-cert-file, key: --peer-key-file}
    others: [--client-cert-auth, --peer-client-cert-auth, --auto-tls, --peer-auto-tls]
    # A wildcard counts only for the name that a reverse lookup of the caller's address gives, and no cluster knows those of another one;
    # any other name counts if it leads to that address (client/pkg/transport/listener_tls.go, checkCertSAN).
    peerAuth:
      port: peer
      auto: --peer-auto-tls
      cert: --peer-client-cert-file
      anyAddress: [--peer-skip-client-san-verification, --experimental-peer-skip-client-san-verification]
      users: --peer-cert-allowed-cn
      names: --peer-cert-allowed-hostname
    # Before, --peer-skip-client-san-verification has another name.
    since: v3.6
    probes: add --listen-metrics-urls=http://0.0.0.0:2381 to the container, and probe /readyz and /livez on that port

# What `quorate client` runs (etcd.io, "Interacting with etcd").
client:
  argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}"]
  example: put greeting hello

# etcdctl exits if a flag has a variable too (pkg/flags/flag.go, verifyEnv), and the manifest on etcd.io sets ETCDCTL_ENDPOINTS.
envFlagConflict:
  pattern: 'conflicting environment variable.*"environment-variable":"ETCDCTL_(\w+)"'
  address: --endpoints
  localAddress: "://127.0.0.1:"
  # The one command that takes an address in another way. It logs in there, and then ends over the two prefixes, before it copies anything
  # (ctlv3/command/make_mirror_command.go). Tried with v3.6.16 and v3.7.3. Should a later one go on, no key has that --prefix.
  probe:
    argv: [/usr/local/bin/etcdctl, "{arguments}", make-mirror, "--dest-{arguments}", "--dest-user=quorate:none", --dest-prefix=quorate, --no-dest-prefix, --prefix=quorate/nothing/, "{scheme}://{host}:{port}"]
    alreadyDone: 'etcdserver: authentication (is not enabled|failed)'
    timeout: 15s

# etcd.io, "Disaster recovery". These commands run in a helper pod. Tried with v3.6.16 and v3.7.3.
snapshots:
  # The bbolt file, followed by its SHA-256 digest (etcdutl/snapshot/v3_snapshot.go, hasChecksum).
  checksum: {format: sha256-trailer, blockSize: 512}
  save:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://{host}:{port}", snapshot, save, "{file}"]
    timeout: 2h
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
        - --max-learners=100
        # No lease expires within 2.5 election timeouts of the election (lease/lessor.go), which leaves time to start the snapshot.
        - --heartbeat-interval=500
        - --election-timeout=5000
      timeout: 1h
    # Even with --force-new-cluster, etcd dials its previous peers until it has applied their removal. Peer connections use the proxy
    # (client/pkg/transport/transport.go), and nothing listens on this port.
    env: ["HTTP_PROXY=http://127.0.0.1:1", "HTTPS_PROXY=http://127.0.0.1:1"]
    user: root
    status:
      argv: [/usr/local/bin/etcdctl, "--cacert={tls}/tls.crt", "--cert={tls}/tls.crt", "--key={tls}/tls.key", --endpoints=https://127.0.0.1:12379, endpoint, status, --write-out=json]
      timeout: 30s
    databaseID: '"cluster_id":([1-9][0-9]*)'
    memberID: '"member_id":([1-9][0-9]*)'
    corrupt: '"(?:memberID:(\d+) +)?alarm:CORRUPT'
    # Only this output format prints a count of 0, and it has no keys or values.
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

# argv only, run inside the database's container: the image has no shell. The address
# is the member's own, so that what one member says is its own view.
hooks:
  # The ID that the members computed from their list and the token. Every member says it
  # in the header of every answer, with a quorum or without (api/etcdserverpb/rpc.proto).
  clusterID:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
    value: '"cluster_id":([1-9][0-9]*)'
    timeout: 15s

  memberIdentity:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://{host}:{port}", endpoint, status, --write-out=json]
    value: '("cluster_id":[1-9][0-9]*,"member_id":[1-9][0-9]*)'
    timeout: 15s

  # Reads are linearizable unless they ask for less, and those need most members (etcd.io, "KV API guarantees").
  quorumRead:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", get, quorate]
    timeout: 5s

  # A member tells at once that it knows no leader (server/etcdserver/api/v3rpc/maintenance.go). One that has started since does not answer its
  # clients at all before there is one. Tried with v3.6.16.
  noQuorum:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
    alreadyDone: 'etcdserver: no leader'
    timeout: 10s

  # Both commands are served from the member's local state. A learner rejects the second one, and etcdctl has --consistency for it only
  # since v3.6. A member that restarted without a quorum responds to neither. Tried with v3.6.16 and v3.7.3.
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

  # A member whose file would outgrow its quota raises the alarm, and all members refuse writes until it is disarmed. Each lists the
  # alarms of all. The next write raises it again while any member's file is too large (etcd.io, "Maintenance"). Members are asked one
  # after the other; one that does not answer is left out, and the exit code is 1. Tried with v3.6.16 and v3.7.3.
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
    # It disarms all alarms, CORRUPT too, and prints a line for each; etcdctl cannot name one (ctlv3/command/alarm_command.go).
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

  # etcdctl has no other word for a connection: it tells how the other side has put it off. Tried with v3.6.16 and v3.7.3.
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

  # A learner has no vote (etcd.io, "Learner"); false is left out.
  voters:
    argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
    rows: members
    unless: isLearner
    optionalColumns: [isLearner]
    description: the member list
    timeout: 15s

  # A leader that is merely stopped hands leadership over too, but to whichever member has
  # been connected longest, be it the next to be restarted (EtcdServer.Stop).
  leadershipTransfer:
    query:
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", endpoint, status, --write-out=json]
      timeout: 10s
      member: Status.header.member_id
      leader: Status.leader
    transfer:
      # It takes hexadecimal IDs, while JSON has decimal ones (etcdctl/ctlv3/command/move_leader_command.go).
      argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", move-leader, "{target:hex}"]
      timeout: 15s

  healthCheck:
    # What it shows is as of now; two elections fit in between.
    interval: 5s
    tables:
      # A linearizable read through every member, and its alarms (ctlv3/command/ep_command.go).
      # A member that does not answer takes 5 s, all of them together.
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
        # Alarms are asked for only after the read has succeeded, and each member that raised one adds a word. Under NOSPACE members
        # restart, get ready and hand leadership over as ever. Tried with v3.6.16 and v3.7.3.
        quotaAlarm: {column: error, pattern: '^Active Alarm\(s\):( NOSPACE)+ ?$', exempts: health, exitCode: 1}
      # Members by name. One that was added and has not started has none, and neither
      # isLearner nor any other field that is false is written.
      - name: members
        argv: [/usr/local/bin/etcdctl, "{arguments}", "--endpoints={scheme}://127.0.0.1:{port}", member, list, --write-out=json]
        timeout: 30s
        format: json
        rows: members
        key: name
        keyValue: "{pod}.{cluster}"
        # Others give their members any names. A member publishes this itself as it starts, so it changes with its pod.
        userBaseKey: {key: clientURLs, keyAfter: "://", keyValue: '{host}:{port}"]'}
        exact: true
        mustBeEmpty: [isLearner]
        optionalColumns: [isLearner]
        sameEverywhere: [ID, peerURLs, clientURLs]
        messages: {isLearner: is still a learner}
      # Asked one after the other: one that does not answer takes 5 s and is left out.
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
