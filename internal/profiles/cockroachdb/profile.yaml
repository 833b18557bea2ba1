# The CockroachDB profile. Its flags and manifests are in base/ and overlay/.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: cockroachdb
# The digest at commit 9edf4ca. Later additions are read-only commands or separate plan steps.
compatibleDigests: ["sha256:92f40cdaa7a585d86e0b0af5942be389b39ae60bc94b4873d0f1932db63b0e21"]
model: ranges
container: cockroachdb

# The named ports of the Services. RPC and SQL share one port.
ports:
  grpc: 26257
  http: 8080
seedPort: 26257

# The flags that set a replica's addresses, join list and locality.
fixedFlags: [--insecure, --listen-addr, --sql-addr, --http-addr, --http-port, --port, --host, --join, --advertise-host, --advertise-addr, --advertise-port, --locality, --locality-file]

# The default number of voters per range for each survival goal, as set by ALTER DATABASE … SURVIVE ZONE FAILURE (3) and SURVIVE REGION
# FAILURE (5).
defaultVoters:
  node: 3
  zone: 3
  region: 5

topology:
  image: cockroachdb/cockroach:v25.4.18
  userBase: true

# The values of {arguments} and {parameters} in the commands below, without and with TLS. Queries of crdb_internal connect to the system
# database, because defaultdb can be dropped (cockroachlabs.com, "SHOW DATABASES").
connections:
  plain:
    arguments: [--insecure]
    parameters: sslmode=disable
  secure:
    arguments: ["--certs-dir={certificates}"]
    parameters: sslmode=verify-full&sslrootcert={certificates}/ca.crt&sslcert={certificates}/client.root.crt&sslkey={certificates}/client.root.key

# CockroachDB fixes the file names (pkg/security/certnames) and the users: node for connections between replicas, root for commands.
certificates:
  directory: /cockroach/cockroach-certs
  trusted: ca.crt
  issued:
    - {file: node, user: node, organization: Cockroach, server: true, client: true}
    - {file: client.root, user: root, organization: Cockroach, client: true}
  # SIGHUP reloads the certificates. If a new one is invalid, the node keeps the previous one (pkg/security/certificate_manager.go).
  reload: [/bin/sh, -c, kill -HUP 1]
  # cockroachlabs.com, "Rotate Security Certificates"
  issuedBy: cockroach cert create-node NAMES --overwrite
  print: [cat]
  port: http

# Describes the command line in user-supplied manifests. An image may start cockroach through its entrypoint.
commandLine:
  title: CockroachDB
  start: '(^|[\s/])cockroach start( |$)|^start .*--join'
  insecure: --insecure
  certificates: --certs-dir
  advertised: [--advertise-host, --advertise-addr]
  hostname: true # pkg/base/addr_validation.go
  listens: [--port, --listen-addr, --sql-addr, --advertise-port]
  # cockroachlabs.com, "cockroach start" and "WAL Failover".
  checks:
    dataVolume: datadir
    workingDir: /cockroach # the vendor's manifests set no --store, and mount their volume at /cockroach/cockroach-data
    directories:
      - name: store
        flags: [--store, -s]
        required: true
        default: cockroach-data
        additive: true
        path: '(?:^|,)path=([^,]+)|^([^,=]+)(?:,|$)'
        inMemory: '(^|,)type=mem(,|$)'
        mountable: [logs, extern]
      - {name: WAL failover directory, flags: [--wal-failover], variable: COCKROACH_WAL_FAILOVER, additive: true, path: '(?:^|,)(?:prev_)?path=([^,]+)'}
  expansion:
    removeFlags: [--advertise-host, --advertise-addr, --advertise-sql-addr, --locality-advertise-addr, --join, --locality, --locality-file]
    addFlags: [--advertise-addr=$(QUORATE_HOST), --join=$(QUORATE_JOIN), --locality=$(QUORATE_LOCALITY)]
    localityFlag: --locality
    localityFileFlag: --locality-file
    # The self-signer of the Helm chart (cockroachdb/helm-charts, templates/cronjob-*-certSelfSigner.yaml). It is matched by its
    # arguments, because its image may be mirrored under any name.
    rotator: {command: '(^| )rotate( .*)? --(ca|node)( |$)', statefulSetEnv: STATEFULSET_NAME}

# The stops are the Regular releases, which cannot be skipped. Since v24.2, every second release is an Innovation release, which can
# (cockroachlabs.com, "Upgrade CockroachDB self-hosted", "Compatible versions", and "CockroachDB Releases").
upgrade:
  path:
    stops: [v19.1, v19.2, v20.1, v20.2, v21.1, v21.2, v22.1, v22.2, v23.1, v23.2, v24.1, v24.3, v25.2, v25.4, v26.2]
    knownTo: v26.4
  # By default, a major-version upgrade is finalized once every node runs the new version. After that, a rollback requires restoring a
  # backup (cockroachlabs.com, "Upgrade CockroachDB self-hosted"). The setting accepts only the current cluster version
  # (pkg/clusterversion/setting.go).
  finalization:
    setting: cluster.preserve_downgrade_option
    version:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING version"]
      value: '(?m)^"?(\d+\.\d+)"?\s*$'
      timeout: 30s
    pinned:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING cluster.preserve_downgrade_option"]
      value: '(?m)^"?(\d+\.\d+)"?\s*$'
      timeout: 30s
    pin:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=SET CLUSTER SETTING cluster.preserve_downgrade_option = '{target}'"]
      timeout: 30s
    unpin:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=RESET CLUSTER SETTING cluster.preserve_downgrade_option"]
      timeout: 30s
    # If cluster.auto_upgrade.enabled (v23.2 and later) is false, each upgrade is finalized with a SQL statement. That statement fails while
    # preserve_downgrade_option is set (cockroachlabs.com, "Upgrade CockroachDB self-hosted", "Disable auto-finalization" and "Finalize a
    # major-version upgrade manually").
    manual:
      show:
        argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING cluster.auto_upgrade.enabled"]
        value: '(?m)^"?(f|false)"?\s*$'
        timeout: 30s
      finalize:
        argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=SET CLUSTER SETTING version = '{target}'"]
        timeout: 10m
    # "Finalization can take as long as the longest-running schema change" (ibid.).
    maxDuration: 6h
    blocked: a dead node that was never decommissioned, a missing licence (v24.3 and later), or disabled telemetry with an Enterprise Free or Trial licence
    blockers:
      # One row for every node that is not decommissioned; is_live is the last column (pkg/cli/node.go).
      - argv: [cockroach, node, status, --format=csv, "{arguments}", "--host={host}:{port}"]
        value: '(?m)^(\d+),.*,false\s*$'
        message: CockroachDB node {value} is not live; if it will not recover, run `cockroach node decommission {value}` first
        host: '(?m)^{value},([^,:]+):'
        description: for dead nodes that were never decommissioned
        blocking: true
        timeout: 30s
      # The result is 0 without a licence, and at most 0 after it expires (pkg/server/license). Since v24.3, such a database cannot finalize
      # an upgrade, and is limited to five concurrent transactions after seven days (cockroachlabs.com, "Licensing FAQs").
      - argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT ceil(value / 86400)::INT AS days FROM crdb_internal.node_metrics WHERE name = 'seconds_until_enterprise_license_expiry'"]
        value: '(?m)^(0|-\d+)\s*$'
        message: the database has no valid licence; without a licence, v24.3 and later cannot finalize an upgrade and throttle concurrent transactions
        description: whether the database has a valid licence
        blocking: true
        timeout: 30s
      - argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT ceil(value / 86400)::INT AS days FROM crdb_internal.node_metrics WHERE name = 'seconds_until_enterprise_license_expiry'"]
        value: '(?m)^([1-9]|[12]\d)\s*$'
        message: the licence expires in {value} days
        timeout: 30s
      - argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING cluster.auto_upgrade.enabled"]
        alreadyDone: unknown (cluster )?setting
        value: '(?m)^"?(f|false)"?\s*$'
        message: cluster.auto_upgrade.enabled is false, so this run does not finalize the upgrade; you can roll back to the previous version until you run `quorate finalize`
        description: whether auto-finalization is enabled
        timeout: 30s
      # No SQL statement reports the licence type (cockroachlabs.com, "Upgrade CockroachDB self-hosted", "License limitations").
      - argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING diagnostics.reporting.enabled"]
        value: '(?m)^"?(f|false)"?\s*$'
        message: telemetry is disabled, which blocks finalization with an Enterprise Free or Trial licence; if you use such a licence, run `SET CLUSTER SETTING diagnostics.reporting.enabled = true`
        description: whether telemetry is enabled, which an Enterprise Free or Trial licence requires
        timeout: 30s

# A new node joins automatically. A decommissioning node first transfers its range replicas to other nodes, and is not ready during the
# transfer (cockroachlabs.com, "Node Shutdown", "Remove nodes", and "cockroach node").
members:
  # Reads the gossip tables, as `node status --decommission` does (pkg/cli/node.go), and also kv_node_status. Gossip drops the address of a
  # node that has been unreachable for two hours (pkg/gossip, NodeDescriptorTTL). kv_node_status keeps it until the node is decommissioned,
  # but needs a quorum.
  list:
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT l.node_id AS id, coalesce(g.address, s.address) AS address, coalesce(g.is_live, false) AS is_live, g.ranges AS gossiped_replicas, l.membership FROM crdb_internal.gossip_liveness AS l LEFT JOIN crdb_internal.gossip_nodes AS g ON g.node_id = l.node_id LEFT JOIN crdb_internal.kv_node_status AS s ON s.node_id = l.node_id ORDER BY l.node_id"]
    timeout: 30s
    format: csv
    member: id
    address: address
    live: is_live
    dataCopies: gossiped_replicas
    state: membership
    removing: decommissioning
    removed: decommissioned
  # Checks that every range can be moved to another node, marks the nodes as decommissioning, and returns without waiting. Once they have no
  # range replicas left, the same command drains them and marks them as decommissioned (pkg/cli/node.go, runDecommissionNodeImpl).
  preRemove:
    argv: [cockroach, node, decommission, "{target}", --wait=none, --format=csv, "{arguments}", "--host={host}:{port}"]
    timeout: 10m
  # A node that is down reports no range replicas, so use the third column, which counts them in the range descriptors
  # (cockroachdb/docs#4435).
  remaining: '(?m)^\d+,(?:true|false),(\d+),'
  removeTogether: true
  # The decommissioning pre-flight checks require v23.1 (cockroachlabs.com, "cockroach node", and "Node Shutdown", "Remove nodes").
  checks:
    dryRun: --dry-run
    timeout: 2m
    skip: --checks=skip
    blocked: ranges blocking decommission|Cannot decommission nodes
    unsupported: 'unknown flag: --(dry-run|checks)'
    hint: remove fewer replicas or add others first, or change the zone configurations that need these nodes (`SHOW ZONE CONFIGURATIONS`); before removing a region, run `ALTER DATABASE … DROP REGION` for every database that uses it
  # is_draining is the last column. A node that has started draining may need a restart after it is recommissioned ("cockroach node").
  draining:
    argv: [cockroach, node, status, --decommission, --format=csv, "{arguments}", "--host={host}:{port}"]
    value: '(?m)^(\d+),.*,true\s*$'
    timeout: 30s
  # --disable-cluster-name-verification requires some value for --cluster-name (cockroachlabs.com, "cockroach start", "cockroach init" and
  # "cockroach node").
  clusterName:
    flag: --cluster-name
    commands: '^cockroach (init|node (decommission|recommission|drain)) '
    unresolved: [--cluster-name=unknown, --disable-cluster-name-verification]
  cancelRemoval:
    argv: [cockroach, node, recommission, "{target}", "{arguments}", "--host={host}:{port}"]
    timeout: 60s
  # The pre-flight checks also fail while the only possible target store is marked as suspect, which lasts for a while after a restart
  # (pkg/kv/kvserver/allocator/allocatorimpl).
  retryPattern: cannot dial server|failed to connect to the node|connection lost|deadline exceeded|stores are currently throttled

# The command that `quorate sql` runs (cockroachlabs.com, "cockroach sql").
client:
  argv: [cockroach, sql, "{arguments}", "--host={host}:{port}"]
  shell: true
  statement: --execute=

# Hooks run in the database container without a shell, because an image may not have one. The image's PATH includes the directory of
# `cockroach` (build/deploy/Dockerfile).
hooks:
  init:
    argv: [cockroach, init, "{arguments}", "--host={host}:{port}"]
    # The error from a second init, which counts as success.
    alreadyDone: cluster has already been initialized
    timeout: 60s

  clusterID:
    # Since v26.1, this function requires the session variable allow_unsafe_internals. It is passed in the URL, because older servers ignore
    # an unknown variable there (pkg/sql/pgwire/server.go, loadParameter), but reject it in a SET statement.
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT crdb_internal.cluster_id()"]
    value: '(?m)^"?([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})"?\s*$'
    timeout: 30s

  # node_id() returns the ID of the node that the client connected to.
  memberIdentity:
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT crdb_internal.cluster_id(), crdb_internal.node_id()"]
    value: '(?m)^([0-9a-f-]{36},\d+)\s*$'
    timeout: 30s

  healthCheck:
    tables:
      # One row for every node that is not decommissioned (pkg/cli/node.go). A node without store metrics has NULL in the ranges_* columns,
      # which must not be read as 0. A dead node keeps its row, with its last reported values (crdb_internal.kv_store_status).
      - name: nodes
        argv: [cockroach, node, status, --ranges, --format=csv, "{arguments}", "--host={host}:{port}"]
        timeout: 30s
        format: csv
        key: address
        keyValue: "{host}:{port}"
        mustBeTrue: [is_live, is_available]
        mustBeZero: [ranges_unavailable, ranges_underreplicated]
        # Counts ranges with fewer live voters than configured (kvserver/replica_metrics.go). After the loss of a region, it is non-zero
        # until the ranges are re-replicated.
        countsMissing: [ranges_underreplicated]
    # The range metrics are recomputed every 10 s, so two health checks must be more than two such periods apart. cockroach-operator also
    # waits 22 s (pkg/healthchecker/healthchecker.go).
    interval: 22s

  # Reads the settings table (pkg/sql/show_cluster_setting.go), whose range needs a quorum like any other.
  quorumRead:
    argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING version"]
    timeout: 5s

  # The same query with a server-side timeout, so that the node reports the failure. After the range has had no quorum for a minute, the
  # circuit breaker fails the query immediately (pkg/kv/kvserver/replica_circuit_breaker.go).
  noQuorum:
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-cstatement_timeout%3D3s", --format=csv, "--execute=SHOW CLUSTER SETTING version"]
    alreadyDone: canceled due to statement timeout|replica unavailable|lost quorum
    timeout: 10s

  # After server.time_until_store_dead (5 minutes), a dead store's ranges are re-replicated to stores that are less than 95% full
  # (pkg/kv/kvserver/allocator/allocatorimpl, maxDiskUtilizationThreshold; columns: pkg/sql/crdb_internal.go).
  diskUsage:
    show:
      argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT g.address, s.capacity, s.available, s.used, n.metrics->>'sys.cpu.combined.percent-normalized' AS busy FROM crdb_internal.kv_store_status AS s JOIN crdb_internal.gossip_nodes AS g USING (node_id) JOIN crdb_internal.kv_node_status AS n USING (node_id)"]
      timeout: 15s
    address: address
    capacity: capacity
    available: available
    used: used
    maxFill: 0.95
    # CPU usage should not stay above 80% (cockroachlabs.com, "Common Issues to Monitor").
    cpu: busy
    maxCPU: 0.8

  # Uses the /dev/tcp redirection of bash (Bash Reference Manual, "Redirections").
  connectivity:
    argv: [timeout, "4", bash, -c, 'exec 3<>"/dev/tcp/$0/$1"', "{target}", "{port}"]
    timeout: 10s

  # A new cluster has the database defaultdb. If it has been dropped, the drill reports that it could not write.
  writeAudit:
    prepare:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=CREATE TABLE IF NOT EXISTS defaultdb.public.quorate_drill (n INT8 PRIMARY KEY)"]
      timeout: 30s
    write:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=UPSERT INTO defaultdb.public.quorate_drill VALUES ({target})"]
      timeout: 5s
    read:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SELECT n FROM defaultdb.public.quorate_drill"]
      value: '(?m)^(\d+)\s*$'
      timeout: 30s
    remove:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=DROP TABLE IF EXISTS defaultdb.public.quorate_drill"]
      timeout: 30s

  # SHOW JOBS omits jobs that finished more than 12 hours ago. This table keeps them for jobs.retention_time, 14 days by default
  # (cockroachlabs.com, "SHOW JOBS"; pkg/sql/crdb_internal.go).
  backup:
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT floor(extract(epoch FROM max(finished)))::INT AS ended FROM crdb_internal.jobs WHERE job_type = 'BACKUP' AND status = 'succeeded'"]
    value: '(?m)^(\d+)\s*$'
    timeout: 30s

  # Zone configurations (cockroachlabs.com, "Replication Controls"). In a new cluster, RANGE default has three voters, regardless of the
  # topology's `survive` field (pkg/config/zonepb/zone.go, DefaultZoneConfig). num_voters takes precedence over num_replicas, and unset
  # fields are inherited from the parent configuration.
  replication:
    setting: num_replicas of RANGE default
    show:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --database=system, --format=csv, "--execute=SHOW ZONE CONFIGURATIONS"]
      timeout: 30s
    name: target
    rule: raw_config_sql
    voters: ['num_voters = (\d+)', 'num_replicas = (\d+)']
    # Matches constraints in list form, as SURVIVE ZONE FAILURE sets them, but not per-region voter counts (pkg/sql/region_util.go).
    oneRegion: '(?m)^\s*(voter_)?constraints = ''\[[^\]]*\+region='
    internal: '^(RANGE (meta|liveness|system|timeseries|tenants)|DATABASE system)$|^TABLE system\.| (INDEX|TABLE) system\.|^INDEX system\.'
    # cockroachlabs.com, "Replication Controls", "Replication zone levels". A name that needs it is in double quotes.
    parents:
      - {match: '^PARTITION (?:(?:"[^"]*")+|\S+) OF (.+)$', parent: '${1}'}
      - {match: '^INDEX ((?:"[^"]*"|[^"@])+)@', parent: 'TABLE ${1}'}
      - {match: '^TABLE ((?:"[^"]*"|[^".])+)\.', parent: 'DATABASE ${1}'}
    # A value is a list for all replicas, [+region=a, -zone=b], or has replica counts, {+region=a: 2, "+region=b,+ssd": 1} (ibid.,
    # "Replication constraints"). The locality tiers are those of overlay/statefulset.yaml.
    constraints:
      fields:
        - '\bconstraints\s*=\s*(?:e?''((?:[^''\\]|\\.|'''')*)'')?'
        - '\bvoter_constraints\s*=\s*(?:e?''((?:[^''\\]|\\.|'''')*)'')?'
      all: '^\[(.*)\]$|^\{\}$'
      counted: '[{,]\s*[\\"'']*([^{}\\"'':]+)[\\"'']*:\s*(\d+)\}?'
      term: '^"?(?:\+|(-))(?:region=([^"]+)|zone=([^"]+))"?$'
    default: RANGE default
    initialVoters: 3
    set:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=ALTER RANGE default CONFIGURE ZONE USING num_replicas = {target}"]
      timeout: 30s

  # Counts the ranges that have at least half of their voters in one region, or a voter in an unknown region. replica_localities has one
  # entry per entry of replicas, which lists the stores of voters and non-voters. The entry is NULL for a node that is no longer known
  # (pkg/sql, crdb_internal.ranges_no_leases; voting_replicas requires v21.1, cockroachdb/cockroach#61962). The region is the first locality
  # tier (own/spread.yaml).
  placement:
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT count(DISTINCT range_id) AS ranges FROM (SELECT range_id FROM (SELECT range_id, voting_replicas, unnest(replicas) AS store_id, unnest(replica_localities) AS tiers FROM crdb_internal.ranges_no_leases) AS r WHERE store_id = ANY (voting_replicas) GROUP BY range_id, split_part(tiers, ',', 1) HAVING 2 * count(*) >= max(array_length(voting_replicas, 1)) OR bool_or(coalesce(tiers, '') NOT LIKE 'region=%')) AS g"]
    value: '(?m)^(\d+)\s*$'
    timeout: 30s
    # The system ranges have five voters once there are five nodes (pkg/config/zonepb/zone.go, DefaultSystemZoneConfig).
    internal: 5

  # Lists one range for each combination of localities, because ranges that differ only within a zone allow the same batches. No table shows
  # which followers lag, so a live node counts as current once the health check has passed.
  groups:
    argv: [cockroach, sql, "--url=postgresql://root@{host}:{port}/system?{parameters}&options=-callow_unsafe_internals%3Dtrue", --format=csv, "--execute=SELECT DISTINCT ON (localities) range_id AS name, voters, '' AS lagging FROM (SELECT range_id, string_agg(coalesce(s.node_id::TEXT, 'unknown'), ' ') AS voters, string_agg(coalesce(tiers, 'unknown'), ' ' ORDER BY tiers) AS localities FROM (SELECT range_id, voting_replicas, unnest(replicas) AS store_id, unnest(replica_localities) AS tiers FROM crdb_internal.ranges_no_leases) AS r LEFT JOIN crdb_internal.kv_store_status AS s USING (store_id) WHERE store_id = ANY (voting_replicas) GROUP BY range_id) AS g"]
    timeout: 30s

settings:
  # A terminating pod receives new connections until all nodes and load balancers have updated their endpoints. By default, the database
  # refuses them immediately. With this setting, it reports that it is not ready and keeps serving for ten seconds (cockroachlabs.com, "Node
  # Shutdown"). Newer releases name the setting server.shutdown.initial_wait, and still accept this name.
  - name: server.shutdown.drain_wait
    before: 0s
    after: 10s
    show:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", --format=csv, "--execute=SHOW CLUSTER SETTING server.shutdown.drain_wait"]
      value: '(?m)^(00:00:00|0s)\s*$'
      timeout: 30s
    set:
      argv: [cockroach, sql, "{arguments}", "--host={host}:{port}", "--execute=SET CLUSTER SETTING server.shutdown.drain_wait = '10s'"]
      timeout: 30s
