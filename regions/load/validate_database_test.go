package load_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const postgresTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: postgres
  image: example.com/postgres:17.1
  sidecars: {etcd: {image: "example.com/etcd:v3.6.16"}}
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}}
  dns: {zone: shop.example.com}
  regions:
    - {name: r1, clusters: [{name: a, replicas: 1, zones: [a1]}]}
    - {name: r2, clusters: [{name: b, replicas: 1, zones: [b1]}]}
    - {name: r3, clusters: [{name: c, replicas: 1, zones: [c1]}]}
`

func errorCodesOf(text string) string {
	_, problems := load.Parse([]byte(text), "topology.yaml")
	return strings.Join(lists.SortedUnique(lists.Map(problems.Errors(), func(p regions.Problem) string { return p.Code })), " ")
}

func TestPostgresRefusesUnsafeParameters(t *testing.T) {
	t.Parallel()
	for want, entries := range map[string][]string{
		"": {
			"max_connections: 200", "synchronous_commit: remote_apply", "fsync: on", "pg_stat_statements.max: 100", `search_path: "a, b"`,
			"archive_timeout: 30", "archive_timeout: 5min", "archive_timeout: 5 min", "archive_timeout: 60000ms", "archive_timeout: 0.5min",
			"synchronous_commit: TRUE", "synchronous_commit: 1", "fsync: Yes", "data_sync_retry: False", "zero_damaged_pages: n",
			"wal_level: hot_standby", "log_file_mode: 0600", "random_page_cost: 1.10", "credcheck.password_min_length: 14",
			"credcheck.password_contain: abc", "app.tenant_key: tenant_id", "app.require_token: on", "fsync: null",
		},
		"invalid-parameter": {
			"default_transaction_isolation: serializable", "ssl_ciphers: eNULL", "ssl_min_protocol_version: TLSv1",
			"synchronous_commit: local", "Synchronous_Commit: off", "synchronous_commit: remote_write", "synchronous_commit: x=on",
			"synchronous_commit: 0", "synchronous_commit: No", "fsync: of", "fsync: 0", "data_sync_retry: t", "wal_level: LOGICAL",
			"archive_timeout: 00", "archive_timeout: 0x0", "archive_timeout: 0.4", "archive_timeout: 1e-3", "archive_timeout: 0 min",
			"app.jwt_secret: 123456", "app.api_key: x", "app.dsn: host=a password=b", "ssl_min_protocol_version: TLSv1.2x",
			"fsync: false", "archive_timeout: 0", "archive_timeout: 100ms",
			"synchronous_standby_names: ''", "wal_level: minimal", "hba_file: /tmp/hba", "ssl: off", "archive_command: x",
			"include: /tmp/x",
			"app.secret_key: x", `work_mem: "1MB\nfsync=off"`, "work_mem: 1MB, Work_Mem: 2MB", "'a b': 1", "a: " + strings.Repeat("x",
				9000),
		},
	} {
		for _, entry := range entries {
			assert.Check(t, errorCodesOf(postgresTopology+"  parameters: {"+entry+"}\n") == want, "%.60s", entry)
		}
	}
}

func TestPostgresRefusesUnsafeAuthentication(t *testing.T) {
	t.Parallel()
	for want, rules := range map[string][]string{
		"": {
			"hostssl shop +web,batch 10.0.0.0/8 cert", "hostssl all all ::/0 scram-sha-256 clientcert=verify-full",
			`hostssl "a b", c ana@example.com all "cert" # trust`, "hostssl\tall\t/^app_.*$\t10.0.0.0 255.0.0.0\tmd5",
		},
		"invalid-client-authentication": {
			"hostssl all all all trust", "host all all all md5", "hostnossl all all all md5", "local all all peer", "include /tmp/x",
			"hostssl shop,replication all all cert", "hostssl all all all cert map=members", "hostssl all @users all md5",
			`hostssl all all all trust "md5"`, `hostssl all "all all md5 #" all trust`, `hostssl all all all md5 # \`, "# a comment",
			"hostssl shop, replication all all cert", "hostssl all a, @b all md5", "hostssl a b all md5 clientcert=1",
			"hostssl all all#x all md5",
			`hostssl all all all "trust"`, "hostssl all all all trust # md5", "hostssl all all all md5\nhost all all all trust", "",
		},
	} {
		for _, rule := range rules {
			assert.Check(t, errorCodesOf(fmt.Sprintf("%s  clientAuthentication: [%q]\n", postgresTopology, rule)) == want, rule)
		}
	}
}

func TestDoubtfulValuesStayValid(t *testing.T) {
	t.Parallel()
	const archive = "archive: {secret: s, retentionDays: 1, repository: {storage-port: 9000, "
	for field, want := range map[string]bool{
		`parameters: {search_path: "'sales, public'"}`: true, `parameters: {timezone: "'UTC'"}`: true,
		`parameters: {search_path: "sales, 'public'"}`: true, `parameters: {search_path: '"sales, public"'}`: true,
		`parameters: {search_path: "a, b;"}`: true, `parameters: {search_path: DEFAULT}`: true, `parameters: {a.password_ro: 1234abc}`: true,
		`parameters: {search_path: '\"$user\", public'}`: true, `parameters: {search_path: "{a,b}"}`: true, `parameters: {app.key_name: something}`: true,
		`parameters: {search_path: '"$user", public'}`: false, `parameters: {search_path: ""}`: false, `parameters: {a.key_size: 8kB}`: false,
		`parameters: {log_line_prefix: "%m '%u' # "}`:               false,
		archive + "type: s3, path: /, s3-bucket: b, s3-region: r}}": true, archive + "type: gcs, path: /db/, gcs-bucket: b}}": false,
		archive + "type: azure, path: /db, azure-account: a, azure-container: null}}": true,
	} {
		_, problems := load.Parse([]byte(postgresTopology+"  "+field+"\n"), "topology.yaml")
		isDoubtful := slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == "doubtful-value" })
		assert.Check(t, len(problems.Errors()) == 0 && isDoubtful == want, "%s: %v", field, problems)
	}
}

func TestParametersAreReadAsWritten(t *testing.T) {
	t.Parallel()
	topology, _ := load.Parse([]byte(postgresTopology+`  parameters: {a: &none null, b: ~, c: , d: *none, e: "", f: 0600, g: False, `+
		`h: "null"}`), "topology.yaml")
	assert.DeepEqual(t, topology.Spec.Parameters, map[string]string{"e": "", "f": "0600", "g": "False", "h": "null"})
}

func TestValueThatNeedsQuotes(t *testing.T) {
	t.Parallel()
	line := strings.Count(postgresTopology, "\n") + 3
	for _, field := range []string{
		"parameters:\n    a: 1\n    search_path: \"$user\", public", "parameters:\n    a: 1\n    log_line_prefix: %m [%p] ",
		"parameters:\n    a: 1\n    log_line_prefix: time: %m", "parameters:\n    a: 1\n    log_line_prefix: [%p] %m",
		"parameters:\n    a: 1\n    search_path: 'a', 'b'", "parameters:\n    a: 1\n    search_path: [a, b]",
		"clientAuthentication:\n  - hostssl all all all md5\n  - \"hostssl\" all all all md5",
	} {
		_, problems := load.Parse([]byte(postgresTopology+"  "+field+"\n"), "topology.yaml")
		first := problems.Errors()[0]
		assert.Check(t, first.Line == line && strings.Contains(first.Hint, "single quotes"), "%s: %+v", field, first)
	}
}

func TestSizeLimitNamesTheLargerField(t *testing.T) {
	t.Parallel()
	rules := strings.Repeat("hostssl shop application_role_number_1 10.0.0.0/8 scram-sha-256, ", 150)
	_, problems := load.Parse([]byte(postgresTopology+"  clientAuthentication: ["+rules+"]\n"), "topology.yaml")
	assert.Equal(t, problems.Errors()[0].Path, "spec.clientAuthentication")
}

func TestProfileRestrictsTopology(t *testing.T) {
	t.Parallel()
	region := func(name string) string {
		return fmt.Sprintf("    - {name: r%s, clusters: [{name: %[1]s, replicas: 1, zones: [%[1]s1]}]}\n", name)
	}
	_, problems := load.Parse([]byte(postgresTopology+region("d")), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0)
	assert.Assert(t, slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == "region-move-unfinished" }))
	for _, c := range []struct{ from, to, want string }{
		{"name: a, replicas: 1", "name: a, replicas: 2", load.CodeUnsupportedLayout},
		{"zones: [c1]}", "zones: [c1]}, {name: d, replicas: 1, zones: [c2]}", load.CodeUnsupportedLayout},
		{"    - {name: r3,", "#", load.CodeUnsupportedLayout},
		{"  regions:\n", "  regions:\n" + region("d") + region("e"), load.CodeUnsupportedLayout},
		{"zone: shop.", "zone: " + strings.Repeat("a", 46) + ".", "invalid-dns-zone"},
		{"v3.6.16", "v3.5.21", "unsupported-version"},
		{"{etcd:", "{etdc:", "not-for-profile"},
		{"  dns:", "  tls: {mode: disabled}\n  dns:", "tls-required"},
		{"profile: postgres", "profile: etcd\n  parameters: {a: b}", "not-for-profile"},
	} {
		got := errorCodesOf(strings.Replace(postgresTopology, c.from, c.to, 1))
		assert.Check(t, strings.Contains(got, c.want), "%s: %s", c.to, got)
	}
}

func TestUnsupportedLayoutIsTheOnlyError(t *testing.T) {
	t.Parallel()
	text := strings.NewReplacer("name: a, replicas: 1", "name: a, replicas: 2", "  dns:", "  survive: {voters: 3}\n  dns:")
	assert.Equal(t, errorCodesOf(text.Replace(postgresTopology)), load.CodeUnsupportedLayout)
}

func TestStartupStateWithInitialState(t *testing.T) {
	t.Parallel()
	topology, _ := load.Parse([]byte(postgresTopology), "topology.yaml")
	stored := map[string]string{
		"format_version": "1.1", "state": "closed", "initial_state": "existing", "list": "", "joiner": "", "generation": "", "replicas": "",
	}
	assert.DeepEqual(t, new(topology.ClosedMemberList()).ConfigMapData(), stored)
	assert.DeepEqual(t, *regions.ParseMemberList(stored, ""), topology.ClosedMemberList())
	assert.Equal(t, topology.WithInitialState(regions.BootstrappingState(nil, nil)).InitialState, "new")
}

func TestArchiveIsValidated(t *testing.T) {
	t.Parallel()
	const valid = "  archive: {secret: s3, retentionDays: 7, repository: {type: s3, path: /shop, s3-bucket: b}}\n"
	assert.Equal(t, errorCodesOf(postgresTopology+valid), "")
	for from, all := range map[string][]string{
		"secret: s3":   {"secret: ''", "secret: ../x"},
		"Days: 7":      {"Days: 0"},
		"path: /shop":  {"path: shop", "path: /shop/../other", "s3-region: r"},
		"type: s3":     {"type: tape"},
		"s3-bucket: b": {"storage-verify-tls: false", "s3-key: k", "cipher-pass: p", "host: other", "retention-full: '1'", `s3-bucket: "a\nb"`},
	} {
		for _, to := range all {
			assert.Check(t, errorCodesOf(postgresTopology+strings.Replace(valid, from, to, 1)) == "invalid-archive", to)
		}
	}
	_, problems := load.Parse([]byte(postgresTopology), "topology.yaml")
	assert.Assert(t, slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == "no-archive" }))
}

func TestProfileRevisionAndArchiveProcesses(t *testing.T) {
	t.Parallel()
	const archive = "archive: {secret: s, retentionDays: 1, repository: {type: s3, path: /db}, processes: "
	for field, want := range map[string]string{
		"profileRevision: 1": "", "profileRevision: 2": "", "profileRevision: 3": "invalid-profile-revision",
		"profileRevision: -1": "invalid-profile-revision", archive + "64}": "", archive + "65}": "invalid-archive",
	} {
		assert.Check(t, errorCodesOf(postgresTopology+"  "+field+"\n") == want, field)
	}
	etcd := strings.NewReplacer("profile: postgres", "profile: etcd", "sidecars: {etcd: {image: \"example.com/etcd:v3.6.16\"}}",
		"profileRevision: 2").Replace(postgresTopology)
	assert.Equal(t, errorCodesOf(etcd), "not-for-profile")
}

func TestFailoverTimeoutAndSynchronousStandbys(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{
		"failoverTimeout: 20s": "", "failoverTimeout: 5m": "", "failoverTimeout: 19s": "invalid-duration",
		"failoverTimeout: 301s": "invalid-duration", "failoverTimeout: 20.5s": "invalid-duration",
		"failoverTimeout: soon": "invalid-duration", "synchronousStandbys: 1": "", "synchronousStandbys: 2": "",
		"synchronousStandbys: 0": "invalid-synchronous-standbys", "logicalReplication: enabled": "",
		"logicalReplication: always": "unknown-value",
		"synchronousStandbys: 3":     "invalid-synchronous-standbys", "synchronousStandbys: -1": "invalid-synchronous-standbys",
	} {
		assert.Check(t, errorCodesOf(postgresTopology+"  "+field+"\n") == want, field)
		etcd := strings.NewReplacer("profile: postgres", "profile: etcd", `sidecars: {etcd: {image: "example.com/etcd:v3.6.16"}}`, field)
		assert.Check(t, want != "" || errorCodesOf(etcd.Replace(postgresTopology)) == "not-for-profile", field)
	}
}

func TestProxyThreads(t *testing.T) {
	t.Parallel()
	const invalid = "invalid-proxy-threads"
	for threads, want := range map[string]string{"1": "", "16": "", "0": invalid, "-1": invalid, "17": invalid} {
		assert.Check(t, errorCodesOf(postgresTopology+"  endpoints: {image: haproxy:3.2, threads: "+threads+"}\n") == want, threads)
	}
}

func TestEndpointsValidation(t *testing.T) {
	t.Parallel()
	with := func(image, rule string) string {
		return postgresTopology + "  endpoints: {image: \"" + image + "\"}\n  clientAuthentication: ['" + rule + "']\n"
	}
	const image, rule = "example.com:3000/haproxy:3.2", "hostssl all all all cert"
	for want, texts := range map[string][]string{
		"": {
			with(image, rule), with("haproxy:3.10.1", rule), with("haproxy:lts", rule),
			with(image, "hostssl\tshop, \"a b\"\t+web\tall\tcert"),
		},
		"invalid-client-authentication": {
			with(image, "hostssl all all 10.0.0.0/8 cert"), with(image, "hostssl all all samenet md5"), with(image, `hostssl all all "all" md5`),
			with(image, "hostssl all all .example.com reject"), with(image, "hostssl all all 10.0.0.0 255.0.0.0 md5"),
			with(image, "hostssl all all ::/0 reject"), with(image, "hostssl all all 0.0.0.0/0 md5"),
			with(image, "hostssl all, all all 10.1.0.0/16 cert"), with(image, `hostssl "a all all " all ::1/128 cert`),
		},
		"unsupported-version": {with("haproxy:3.0", rule), with("haproxy:2.8.1-bookworm", rule), with("haproxy:3.2-alpine", rule)},
		"missing-image":       {with("", rule)},
		"endpoint-namespaces": {strings.Replace(with(image, rule), "{name: b,", "{name: b, namespace: other,", 1)},
	} {
		for _, text := range texts {
			assert.Check(t, errorCodesOf(text) == want, "%s: %s", errorCodesOf(text), text[len(postgresTopology):])
		}
	}
	other := strings.Replace(postgresTopology, "profile: postgres", "profile: etcd", 1)
	other = strings.Replace(other, "sidecars: {etcd: {image: \"example.com/etcd:v3.6.16\"}}", "endpoints: {image: haproxy}", 1)
	assert.Equal(t, errorCodesOf(other), "not-for-profile")
}

func TestDeclaredDatabasesAndRoles(t *testing.T) {
	t.Parallel()
	for want, entries := range map[string][]string{
		"": {
			`roles: [{name: "o'd D", memberOf: [pg_monitor], connectionLimit: -1, passwordSecret: mine, database: postgres}]`,
			"roles: [{name: a}, {name: A}]\n  databases: [{name: a, owner: A, extensions: [uuid-ossp]}]",
			`tls: {mode: builtin, hostNames: [db.example.org, "*.db.example.org"]}`,
		},
		"invalid-account": {
			"roles: [{name: postgres}]", "roles: [{name: pg_x}]", "roles: [{name: replicator_0123abcd}]", "roles: [{name: a}, {name: a}]",
			`roles: [{name: "a\nb"}]`, "roles: [{name: " + strings.Repeat("a", 64) + "}]", "roles: [{name: a, memberOf: [postgres]}]",
			"roles: [{name: a, memberOf: [pg_execute_server_program]}]", "roles: [{name: a, memberOf: [a]}]",
			"roles: [{name: a, connectionLimit: -2}]", "roles: [{name: a, passwordSecret: shop-role-a}]",
			"databases: [{name: a, owner: a}]",
			"roles: [{name: a}]\n  databases: [{name: template1, owner: a}]",
		},
		"unknown-field":   {"roles: [{name: a, superuser: true}]", "roles: [{name: a, password: b}]"},
		"invalid-name":    {"tls: {mode: builtin, hostNames: [\"db:5432\"]}", "tls: {mode: builtin, hostNames: [192.0.2]}"},
		"not-for-profile": {"tls: {mode: secret, hostNames: [db.example.org]}"},
	} {
		for _, entry := range entries {
			assert.Check(t, errorCodesOf(postgresTopology+"  "+entry+"\n") == want, entry)
		}
	}
}
