# The profile for PostgreSQL 17 under Patroni 4, with an etcd sidecar in each pod. The members are those of etcd, and the leader is the
# primary. The commands need the pod layout and the scripts that `quorate render` writes for this profile, so base a copy on that output.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: postgres
# Of 7c8976ed, 1fcec4ee and ae066ec9.
compatibleDigests: ["sha256:dbc2bde3848d0f1a60d14acc01fdc86ef1bf66b3376b68451d0180a4534cf3ee", "sha256:e3adeceb1b808eb837fa529a31b4c2febf9937fedc18ad0ea2e4b470f05c3122", "sha256:036e3f90237af8aa3e5e111d370185368b0bcbb9b43cfd1a89fabfca17d41623"]

# A commit needs the primary and one standby, and a failover needs two etcd members: two of three pods in either case.
model: quorum-group
container: postgres
ports:
  client: 5432
  patroni: 8008
  peer: 2380
seedPort: 5432

topology:
  image: registry.example.com/postgres-patroni:17
  replicas: 3
  nonRoot: true
  revision: 2 # a topology may name 1 or 2, which do not differ
  podDefaults:
    - setting: profileRevision
      marker: '"path":"/health","port":"patroni"'
      reason: standbys stay ready without a primary, the server drops dead clients, and archiving, backups and restores are parallel

layout:
  regions: 3
  replicasPerRegion: 1
  reason: Patroni keeps one synchronous standby, which must be in another region than the primary and must survive with a majority of etcd

memberName:
  format: "{pod}.{cluster}"
  maxBytes: 63
  reason: PostgreSQL truncates application_name, so the member never becomes a synchronous standby, and commits can wait indefinitely

images:
  - warn: (?i)(^|[/:_-])(alpine|busybox|distroless|wolfi)[^/]*$|^(cgr\.dev|dhi\.io)/|(^|/)chainguard/
    reason: the pods need bash and Debian's layout, /usr/lib/postgresql. Build the image from docs/examples/postgres/Dockerfile
  - warn: ^((index\.)?docker\.io/)?postgres([:@]|$)|(^|/)(library/postgres|bitnami\w*/postgresql[\w-]*|cloudnative-pg/post\w+|postgis/postgis|pgvector/pgvector)([:@]|$)
    reason: it has no Patroni. Build the image from docs/examples/postgres/Dockerfile

dataPaths:
  postgres: [/data]
  etcd: [/etcd]

sidecars:
  - name: etcd
    image: registry.example.com/etcd:v3.6.16
    images:
      - warn: (^|/)bitnami\w*/etcd([:@]|$)
        reason: the pods run /usr/local/bin/etcd, but Bitnami installs it in /opt/bitnami. Use the etcd project's image
    storageSize: 1Gi
    # A starved etcd makes the primary demote itself.
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
    # Earlier versions lack --peer-skip-client-san-verification. The etcd profile has the sources of the upgrade path.
    minVersion: v3.6
    upgradePath:
      stops: [v3.6.11, v3.7]
      knownTo: v3.8

generatedSecrets: [QUORATE_API_SECRET]

# One certificate serves PostgreSQL, Patroni and etcd. Its name differs in every deployment, so that they can share an issuer.
certificates:
  required: true
  directory: /etc/quorate/certificates
  trusted: ca.crt
  trustedAtStart: true # etcd
  readableBy: group
  issued:
    - {file: member, user: "member.{zone}", server: true, client: true, names: ["member.{zone}"]}
  port: patroni # PostgreSQL's protocol does not start with a TLS handshake
  reload: [python3, /scripts/admin.py, reload]
  print: [cat]

fixedVariables: [QUORATE_POD, QUORATE_CLUSTER, QUORATE_DNS_ZONE, QUORATE_MEMBER_STATE, QUORATE_API_SECRET, PATRONI_RESTAPI_USERNAME, PATRONI_RESTAPI_PASSWORD]

commandLine:
  title: PostgreSQL
  checks:
    dataVolume: datadir
    # A new database is prepared in pgdata.new, and renamed. etcd does the same with its WAL.
    unmountable:
      postgres: [/data/pgdata, /data/pgdata.new, /data/recovered, /data/rewind-wal]
      etcd: [/etcd/data/member/wal]

connections:
  secure:
    arguments: ["--endpoints=unix:///run/etcd/grpc.sock"]

client:
  runOn: leader
  argv: [psql, --no-psqlrc, --username=postgres, --set=ON_ERROR_STOP=1]
  shell: true
  statement: --command=
  discardsUnreadInput: true
  loaders:
    - name: an archive from pg_dump
      pattern: ^(PGDMP\x01|toc\.dat\x00)
      argv: [pg_restore, --username=postgres, --dbname=postgres, --exit-on-error]
  connectionString: postgresql://{endpoints}/postgres?target_session_attrs=read-write&sslmode=verify-full&connect_timeout=5

endpoints:
  image: registry.example.com/haproxy:3.2
  images:
    - refuse: :([12]\.\d+|3\.0)([.@-][^/]*)?$
      reason: the proxies need HAProxy 3.1 or newer
    - refuse: :[^/]*alpine[^/]*$
      reason: the proxies need bash. Use the variant that is based on Debian
    # Names outside the official repository are only evidence, so these rules warn.
    - warn: (?i)(^|[/:_-])(alpine|busybox|distroless|wolfi|scratch|musl)([^/]*$|/)|^(cgr\.dev|dhi\.io)/|(^|/)chainguard/
      reason: the proxies need bash, but the name suggests a minimal image, such as Alpine. Use a variant that is based on Debian
    - warn: (?i)(:([a-z][a-z0-9]*-)*v?|haproxy-?)([12]\.\d+|3\.0)([.:@_-][^/]*)?$
      reason: the proxies need HAProxy 3.1 or newer
    - warn: (?i)(^|/)(pgbouncer|pgpool|pgcat|nginx|envoy|kubernetes-ingress|haproxy-ingress)([:@]|$)
      reason: the proxies need a plain image of HAProxy, with bash
  port: 5432
  configuration: haproxy.cfg
  status:
    argv: [bash, /etc/proxy/run.sh, status]
    timeout: 10s
  # Earlier scripts have no such command.
  probe:
    argv: [sh, -c, '[ -e /scripts/endpoint_probe.py ] || exit 127; exec python3 /scripts/admin.py probe-endpoint "$0"', "{request}"]
  connectionString: postgresql://{endpoints}/postgres?target_session_attrs=read-write&sslmode=verify-full&connect_timeout=5
  clientAuthentication:
    - refuse: ^
      unless: '^\s*hostssl(\s+([^\s",]|"[^"]*")+(,\s*([^\s",]|"[^"]*")+)*){2}\s+all\s'
      reason: PostgreSQL sees the address of a proxy instead of the client's. Use the address all, and restrict clients with spec.networkPolicy

scripts:
  configMapSuffix: -scripts
  checksums:
    argv: [sh, -c, "cd /scripts/..data && sha256sum -- *"]
    timeout: 15s
  selfTest:
    argv: [python3, /scripts/admin.py, self-test]
    timeout: 1m

configuration:
  compare:
    argv: [python3, /scripts/admin.py, compare, "{configuration}"]
    timeout: 1m
  apply:
    argv: [python3, /scripts/admin.py, configure, "{configuration}"]
    timeout: 1m
  restart:
    argv: [python3, /scripts/admin.py, restart]
    timeout: 10m
  failoverSeconds: {min: 20, max: 300, recommended: 20, setting: patroni.ttl} # Patroni raises a lower ttl to 20
  maxSynchronousStandbys: 2
  logicalReplication: true
  accounts:
    run:
      argv: [python3, /scripts/admin.py, accounts]
      timeout: 5m
    roleNames:
      - refuse: ^(pg_.*|postgres|public|none|certificate_users|(replicator|rewinder|quorate)(_[0-9a-f]{8}|_restorer)?)$
        reason: PostgreSQL or quorate reserves it
    databaseNames:
      - refuse: ^(postgres|template[01])$
        reason: PostgreSQL reserves it
    # The script also checks indirect memberships.
    memberships:
      - refuse: ^(postgres|pg_(read|write)_server_files|pg_execute_server_program|(replicator|rewinder|quorate)(_[0-9a-f]{8}|_restorer)?)$
        reason: its members can become superusers
      - refuse: ^(public|none|pg_database_owner)$
        reason: it cannot have members
      - warn: ^pg_
        unless: ^pg_(checkpoint|create_subscription|maintain|monitor|read_all_(data|settings|stats)|signal_(autovacuum_worker|backend)|stat_scan_tables|use_reserved_connections|write_all_data)$
        reason: PostgreSQL 18 has no such predefined role
    initialRoles: "^(certificate_users|pg_(checkpoint|create_subscription|maintain|monitor|read_all_(data|settings|stats)|\
      signal_(autovacuum_worker|backend)|stat_scan_tables|use_reserved_connections|write_all_data))$"
    defaultDatabase: postgres
    # The drivers take a read-only session for a standby. libpq can tell them apart with `primary`, but only from version 14.
    readWrite: {libpq: read-write, jdbc: primary}
    readOnly: {libpq: primary, jdbc: preferPrimary}
    secret:
      host: "{hosts}"
      port: "{port}"
      read-only-port: "{port:read-only}"
      dbname: "{database}"
      user: "{user}"
      uri: postgresql://{url:user}:{url:password}@{endpoints}/{url:database}?sslmode=verify-full&sslrootcert=/etc/database/ca.crt&target_session_attrs={libpq}&connect_timeout=5&keepalives_idle=5&keepalives_interval=5&tcp_user_timeout=10000
      jdbc-uri: jdbc:postgresql://{endpoints}/{url:database}?user={url:user}&password={url:password}&sslmode=verify-full&sslrootcert=/etc/database/ca.crt&targetServerType={jdbc}&connectTimeout=5&socketTimeout=30
  sized:
    - {name: shared_buffers, memoryPercent: 25, unit: MB}
    - {name: effective_cache_size, memoryPercent: 75, unit: MB}
    - {name: maintenance_work_mem, memoryPercent: 5, minMiB: 16, maxMiB: 1024, unit: MB}
    # Crash recovery replays up to max_wal_size.
    - {name: max_wal_size, storagePercent: 10, minMiB: 96, maxMiB: 8192, unit: MB}
    - {name: min_wal_size, storagePercent: 2, minMiB: 48, maxMiB: 2048, unit: MB}
  # Each rule sees NAME=VALUE, and lists every spelling that the server reads as a safe value.
  parameters:
    - refuse: (?i)^synchronous_commit=
      unless: (?i)^\w+=(on|true|yes|1|remote_apply)$
      reason: it must be on or remote_apply. Otherwise, a commit is acknowledged before a standby has stored it
    - refuse: (?i)^(fsync|full_page_writes|wal_log_hints|hot_standby)=
      unless: (?i)^\w+=(on|1|t|tr|tru|true|y|ye|yes)$
      reason: crash recovery and failover need it to be on
    - refuse: (?i)^quorate_commit\.
      reason: a cancelled commit could then succeed before a standby has stored it
    - refuse: (?i)^default_transaction_isolation=serializable
      reason: a standby could then not answer Patroni's queries. Set it for your application with ALTER ROLE
    - refuse: (?i)^(data_sync_retry|ignore_checksum_failure|ignore_invalid_pages|zero_damaged_pages|allow_system_table_mods|allow_alter_system)=
      unless: (?i)^\w+=(off?|0|f|fa|fal|fals|false|no?)$
      reason: it must be off. Otherwise, it can lose or corrupt data, or bypass these checks
    - refuse: (?i)^wal_level=logical$
      reason: set spec.logicalReplication instead, which also makes it safe across a failover
    - refuse: (?i)^wal_level=
      unless: (?i)^\w+=(replica|hot_standby|archive)$
      reason: the standbys need it to be replica
    - refuse: (?i)^wal_keep_segments=
      reason: PostgreSQL 13 has replaced it with wal_keep_size, at 16MB per segment
    - refuse: (?i)^(synchronous_standby_names|primary_\w+|recovery_(target\w*|min_apply_delay|end_command)|restore_command|wal_receiver_(status_interval|create_temp_slot))=
      reason: Patroni manages replication
    - refuse: (?i)^archive_timeout=
      unless: (?i)^\w+= *\+?((0x0*[1-9a-f][0-9a-f]*|0*[1-9]\d*(\.\d*)?(e\+?\d)?) *(s|min|h|d)?|0?\.[1-9]\d* *(min|h|d)|[1-9]\d{3,} *ms|[1-9]\d{6,} *us) *$
      reason: it must be at least one second. Otherwise, an idle server does not archive its latest commits
    - refuse: (?i)^(archive_\w+|listen_addresses|port|cluster_name|unix_socket_\w+|data_directory|\w+_file|include\w*|ssl\w*)=
      unless: (?i)^(ssl_min_protocol_version=TLSv1\.[23]$|archive_timeout=)
      reason: the profile manages files, sockets, TLS and archiving, except archive_timeout and an ssl_min_protocol_version of TLSv1.2 or TLSv1.3
    - refuse: (?i)^[^=]*\.[^=]*(password|secret|token|(secret|api|private|access|encryption|signing|jwt|master)_?key(_id|_base)?)=|=.*password\s*=
      unless: (?i)^[^=]*=(on|off|true|false|yes|no|\d{0,2})$
      reason: every client of Patroni's API can read the parameters. Set a secret with ALTER ROLE or ALTER DATABASE
    - warn: (?i)^[^=]*\.[^=]*(password|secret|token|key)[^=]*=
      unless: (?i)^[^=]*=(on|off|true|false|yes|no|\d{0,5} ?([kmgt]?b|[um]?s|min|h|d)?)$
      reason: if this is a secret, set it with ALTER ROLE or ALTER DATABASE, because every client of Patroni's API can read the parameters
    - warn: (?i)^[^=]*= *'|^search_path=.*'
      reason: the single quotes become part of the value. Remove them, because only postgresql.conf and SET need them
    - warn: (?i)^(search_path|temp_tablespaces|\w+_preload_libraries)= *"[^"]*,[^"]*" *$
      reason: the double quotes make the list one name. Remove them
    - warn: (?i)^(search_path|temp_tablespaces|\w+_preload_libraries)=([^"]*[#;]|.*[\\{}“”‘’]| *(default|null|none) *$)
      reason: the server reads all of the value as a list of names. Remove any comment, escape or other syntax, or omit the parameter for its default
  clientAuthentication:
    - refuse: ^
      unless: ^\s*hostssl\s
      reason: every rule must start with hostssl, so that clients use TLS. List the rules of an included file here, and use YAML's comments
    - refuse: (?i)^\s*hostssl\s+([^\s,]*,\s*)*replication[,\s]
      reason: only the members may replicate
    - refuse: \\$
      reason: a backslash continues the line. Write each rule as one entry
    - refuse: ^[^"#]*[\s,]@
      reason: the pods have no files for @. List the names, or grant a role to the users and write +ROLE
    - refuse: ^[^#]*\smap=
      reason: user name maps are not supported. Name the role like the certificate's common name, or like its subject with clientname=DN
    - refuse: ^[^#]*\sclientcert="?(0|1|no-verify)\b
      reason: since PostgreSQL 14, clientcert must be verify-ca or verify-full
    # A name is a sequence of quoted and unquoted parts. The plan also checks the method that the server reads.
    - refuse: ^
      unless: '^\s*hostssl(\s+([^\s",#@]|"[^"]*")([^\s",#]|"[^"]*")*(,\s*([^\s",#@]|"[^"]*")([^\s",#]|"[^"]*")*)*){2}\s+([\w.:/-]+|"[\w.:/-]+"|[\da-fA-F.:]+\s+[\da-fA-F.:]+)\s+"?(scram-sha-256|md5|cert|reject)"?(\s+client(cert|name)="?[\w-]+"?)*\s*(#.*)?$'
      reason: >-
        write `hostssl DATABASES USERS ADDRESS METHOD`. The method must be scram-sha-256, md5, cert or reject, and the only options are
        clientcert and clientname

archive:
  run:
    argv: [python3, /scripts/admin.py, archive, "{request}"]
    timeout: 2m
  check:
    argv: [python3, /scripts/admin.py, check-repository, "{request}"]
    timeout: 3m
  copy:
    argv: [/usr/bin/python3, /scripts/admin.py, copy-volume, "{source}", "{dataDir}"]
    timeout: 20h
  dataDirectory: /data
  example: "{type: s3, path: /db, s3-bucket: BUCKET, s3-region: REGION, s3-endpoint: HOST}"
  required: [type, path]
  expected:
    type=s3: [s3-bucket, s3-endpoint, s3-region]
    type=gcs: [gcs-bucket]
    type=azure: [azure-account, azure-container]
    type=sftp: [sftp-host, sftp-host-user, sftp-host-key-hash-type]
  # Each rule sees NAME=VALUE, without pgBackRest's prefix repo1-.
  repository:
    - refuse: ^(s3-(key|key-secret|token|sse-customer-key)|azure-key|gcs-key|cipher-pass|sftp-private-key-passphrase)=
      reason: it is a secret. Put it into the Secret of spec.archive.secret, under the same name
    - refuse: ^path=
      unless: ^path=(/|(/\w[\w.-]*)+/?)$
      reason: it must start with a slash, and have only letters, digits, dots, hyphens and underscores between slashes
    - refuse: ^(storage-verify-tls|s3-verify-tls|s3-requester-pays)=
      unless: =[yn]$
      reason: pgBackRest accepts only y or n
    - refuse: ^type=
      unless: ^type=(s3|gcs|azure|sftp|posix|cifs)$
      reason: it must be s3, gcs, azure, sftp, posix or cifs
    - refuse: ^
      unless: ^(type|path|(s3|gcs|azure|sftp|storage)-[a-z0-9-]+)=
      reason: the options are type, path, and those of pgBackRest that start with repo-s3-, repo-gcs-, repo-azure-, repo-sftp- or repo-storage-, without repo-

import:
  run:
    argv: [python3, /scripts/admin.py, import-database, "{request}"]
    timeout: 2m

upgrade:
  imageCheck:
    versionInTag: '^(?:pg)?(1[4-9]|2[0-4])(?:[._-]|$)' # not a year, such as 27.01
    current:
      argv: [cat, /data/pgdata/PG_VERSION]
      value: '^(\d+)'
      timeout: 15s
    run:
      argv:
        - sh
        - -c
        - |
          fail() { echo "$1" >&2; exit 1; }
          patroni=$(patroni --version 2> /dev/null) || fail "it has no Patroni. Build the image from docs/examples/postgres/Dockerfile"
          python3 -c 'import psycopg2, patroni.dcs.etcd' 2> /dev/null ||
            fail "its python3 cannot load Patroni 4 with python3-etcd and python3-psycopg2"
          printf '4.0.7\n%s\n' "${patroni#* }" | sort -CV || fail "it has $patroni, but failsafe mode with etcd needs 4.0.7 or newer"
          major=$(/usr/lib/postgresql/*/bin/postgres --version | sed 's/[^0-9]*\([0-9]*\).*/\1/')
          [ "${major:-0}" -ge 17 ] || fail "it needs exactly one PostgreSQL server in /usr/lib/postgresql, of version 17 or newer"
          [ "${1:-$major}" = "$major" ] ||
            fail "it has PostgreSQL $major, but the data is from PostgreSQL $1. For a major upgrade, run: quorate explain guides/postgres-major-upgrade"
          case $2 in *'"archive":{'*) pgbackrest version > /dev/null 2>&1 || fail "it has no pgBackRest, which spec.archive needs" ;; esac
          ! {bootstrap} || [ -e "/usr/lib/postgresql/$major/lib/quorate_commit.so" ] ||
            fail "it lacks the module quorate_commit, so a cancelled commit could be lost. Build one under a new tag: docker build --push --tag IMAGE docs/examples/postgres"
          cd /dev/shm || exit
          for name in backends catch_up clients eligibility fitness logical patches peers primary read_slots repository rewinds standbys waits; do
            printf %s "$3" > $name.py; shift
          done
          python3 -Bc 'import patches; patches.check()'
        - check
        - "{target}"
        - "{configuration}"
      timeout: 1m
    scripts: [backends.py, catch_up.py, clients.py, eligibility.py, fitness.py, logical.py, patches.py, peers.py, primary.py, read_slots.py, repository.py, rewinds.py, standbys.py, waits.py]

# These are the commands of the etcd profile, which explains them.
members:
  startupState: true
  initialStateVariable: true
  listEntry: "{pod}.{cluster}=https://{host}:2380"
  list:
    container: etcd
    argv: [/usr/local/bin/etcdctl, "{arguments}", member, list, --write-out=json]
    timeout: 15s
    format: json
    rows: members
    member: ID
    address: peerURLs
    started: clientURLs
    learner: isLearner
    optionalColumns: [clientURLs, isLearner]
  retryPattern: unhealthy cluster|not enough started members|in sync with leader|no leader|leader changed|timed out|deadline exceeded|primary yet|unreachable
  preAdd:
    container: etcd
    argv: [/usr/local/bin/etcdctl, "{arguments}", member, add, "{pod}.{cluster}", --learner, "--peer-urls=https://{host}:2380"]
    alreadyDone: Peer URLs already exists|member ID already exist
    timeout: 30s
  # Patroni cannot use a learner, so pg_basebackup starts only after postAdd.
  caughtUp:
    container: etcd
    argv: [/usr/local/bin/etcdctl, "{arguments}", endpoint, status]
    timeout: 15s
  postAdd:
    container: etcd
    argv: [/usr/local/bin/etcdctl, "{arguments}", member, promote, "{target:hex}"]
    alreadyDone: '(?m)can only promote a learner member("|\s*$)'
    timeout: 30s
  preRemove:
    argv: [python3, /scripts/admin.py, remove-member, "{target}"]
    alreadyDone: member not found
    timeout: 30s

hooks:
  init:
    argv: [python3, /scripts/admin.py, initialise, "{configuration}"]
    timeout: 5m

  # A restored copy keeps the system identifier, so the ID is the generation.
  clusterID:
    argv: [python3, /scripts/admin.py, database-id]
    value: '(\S+)'
    timeout: 15s

  backup:
    argv: [python3, /scripts/admin.py, last-backup]
    value: '(\S+)'
    timeout: 30s

  memberIdentity:
    argv: [python3, /scripts/admin.py, identify, "{host}"]
    value: '(\d+/\S+)'
    timeout: 15s

  startupProgress:
    argv: [python3, /scripts/admin.py, progress]
    value: 'progress (\d+)'
    timeout: 30s

  # `patronictl list` shows a dead standby as streaming, so the check queries every member and the primary.
  healthCheck:
    interval: 5s
    tables:
      - name: members
        runOn: everyReplica
        argv: [python3, /scripts/admin.py, member]
        timeout: 15s
        format: json
        rows: .
        exactlyOne: {role: primary}
        mustAgree: [database_system_identifier]
        mustBeEmpty: &problems [etcd_unhealthy, paused, stopped, weakened, unlocked, unreachable, no_failover_candidate, not_streaming, replay_lagging]
        optionalColumns: *problems
        reasonColumn: reason
        messages:
          database_system_identifier: the system identifier
          etcd_unhealthy: has no working etcd
          paused: has a paused Patroni, which does not fail over
          stopped: has no working PostgreSQL server
          weakened: has settings that can lose commits
          unlocked: is a primary without the leader key
          unreachable: is a primary that applications may not reach
          no_failover_candidate: has no working synchronous standby
          not_streaming: does not stream WAL from the primary
          replay_lagging: is behind in replaying WAL
      - name: replication
        runOn: leader
        argv:
          - psql
          - --no-psqlrc
          - --username=postgres
          - --csv
          - >-
            --command=select application_name as name, state, pg_current_wal_flush_lsn() - coalesce(flush_lsn, '0/0') as lag,
            bool_or(sync_state in ('sync', 'quorum')) over () as synchronous
            from pg_stat_replication where usename ~ '^replicator_' and application_name !~ '^(pg_basebackup$|read:)'
        timeout: 15s
        format: csv
        key: name
        emptyPattern: ^name, # rowCount decides
        keyValue: "{pod}.{cluster}"
        partial: true
        rowCount: replicas-1
        mustBeOneOf: {state: [streaming]}
        mustBeAtMost: {lag: 67108864}
        mustBeTrue: [synchronous]
        messages:
          synchronous: is connected, but no standby is synchronous yet

  leadershipTransfer:
    query:
      argv:
        - psql
        - --no-psqlrc
        - --username=postgres
        - --csv
        - >-
          --command=select pg_is_in_recovery() as standby,
          case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_flush_lsn() end - '0/0' as position
      timeout: 15s
      format: csv
      memberValue: "{pod}.{cluster}"
      isLeader: {standby: f}
      position: position
      positionUnit: bytes
    maxLag: 67108864
    transfer:
      argv: [python3, /scripts/admin.py, switchover, "{target}"]
      timeout: 2m
    takeOver:
      fencesLeader: true
      check:
        argv:
          - sh
          - -c
          - |
            [ -e /scripts/leadership.py ] || { echo 'its scripts are too old. Run `quorate apply`, then `quorate restart`' >&2; exit 1; }
            exec python3 /scripts/admin.py check-take-over
        timeout: 20s
      run:
        argv: [python3, /scripts/admin.py, take-over]
        timeout: 2m

  # Earlier scripts have no such command.
  diagnosis:
    argv: [sh, -c, "[ ! -e /scripts/diagnosis.py ] || exec python3 /scripts/admin.py diagnose"]
    timeout: 15s

  quorumRead:
    argv: [python3, /scripts/admin.py, quorum-read]
    timeout: 10s

  noQuorum:
    argv: [python3, /scripts/admin.py, no-quorum]
    alreadyDone: no primary
    timeout: 10s

  # These use the Unix sockets, so they work while the certificates have expired.
  voting:
    sidecar: etcd
    quorumRead:
      container: etcd
      argv: [/usr/local/bin/etcdctl, "{arguments}", --command-timeout=4s, get, quorate]
      timeout: 8s
    noQuorum:
      container: etcd
      argv: [/usr/local/bin/etcdctl, "{arguments}", --command-timeout=4s, endpoint, status, --write-out=json]
      alreadyDone: 'etcdserver: no leader'
      timeout: 8s

  # pg_ctl exits with 3 if no server runs, and with 4 if there is no data directory.
  acknowledgements:
    argv:
      - sh
      - -c
      - |
        /usr/lib/postgresql/*/bin/pg_ctl status --pgdata=/data/pgdata > /dev/null 2>&1
        case $? in 3 | 4) exec echo detached ;; esac
        exec psql --no-psqlrc --username=postgres --tuples-only --no-align --set=ON_ERROR_STOP=1 --command="$0" --command="$1"
      - >-
        select case when not pg_is_in_recovery() then 'leader' when exists (select from pg_stat_wal_receiver) then 'follower'
        else 'detached' end
      - >-
        select application_name || case when pg_current_wal_flush_lsn() - case current_setting('synchronous_commit')
        when 'remote_apply' then replay_lsn else flush_lsn end <= 67108864 then '' else ' lagging' end
        from pg_stat_replication where state = 'streaming' and not pg_is_in_recovery() and usename ~ '^replicator_'
        and application_name !~ '^read:'
    timeout: 10s

  connectivity:
    argv: [timeout, "4", bash, -c, 'exec 3<>"/dev/tcp/$0/$1"', "{target}", "{port}"]
    timeout: 10s

  writeAudit:
    prepare:
      argv: [python3, /scripts/admin.py, commit, "create table if not exists quorate.drill (n bigint check (pg_has_role('quorate', 'usage')))"]
      timeout: 10s
    write:
      argv: [python3, /scripts/admin.py, commit, "insert into quorate.drill values ({target})"]
      timeout: 10s
    read:
      argv: [python3, /scripts/admin.py, commit, "select distinct n from quorate.drill"]
      value: '(?m)^(\d+)$'
      timeout: 10s
    remove:
      argv: [python3, /scripts/admin.py, commit, "drop table if exists quorate.drill"]
      timeout: 10s
