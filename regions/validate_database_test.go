package regions_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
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
	_, problems := regions.Parse([]byte(text), "topology.yaml")
	return strings.Join(lists.SortedUnique(lists.Map(problems.Errors(), func(p regions.Problem) string { return p.Code })), " ")
}

func TestPostgresRefusesUnsafeParameters(t *testing.T) {
	t.Parallel()
	for want, entries := range map[string][]string{
		"": {
			"max_connections: 200", "synchronous_commit: remote_apply", "fsync: on", "pg_stat_statements.max: 100", `search_path: "a, b"`,
			"archive_timeout: 30", "archive_timeout: 5min",
		},
		"invalid-parameter": {
			"default_transaction_isolation: serializable", "ssl_ciphers: eNULL", "ssl_min_protocol_version: TLSv1",
			"synchronous_commit: local", "Synchronous_Commit: off", "synchronous_commit: remote_write", "synchronous_commit: x=on",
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
		"": {"hostssl shop +web,batch 10.0.0.0/8 cert", "hostssl all all ::/0 scram-sha-256 clientcert=verify-full"},
		"invalid-client-authentication": {
			"hostssl all all all trust", "host all all all md5", "hostnossl all all all md5", "local all all peer", "include /tmp/x",
			"hostssl shop,replication all all cert", "hostssl all all all cert map=members", "hostssl all @users all md5",
			`hostssl all all all "trust"`, "hostssl all all all trust # md5", "hostssl all all all md5\nhost all all all trust", "",
		},
	} {
		for _, rule := range rules {
			assert.Check(t, errorCodesOf(fmt.Sprintf("%s  clientAuthentication: [%q]\n", postgresTopology, rule)) == want, rule)
		}
	}
}

func TestProfileRestrictsTopology(t *testing.T) {
	t.Parallel()
	region := func(name string) string {
		return fmt.Sprintf("    - {name: r%s, clusters: [{name: %[1]s, replicas: 1, zones: [%[1]s1]}]}\n", name)
	}
	_, problems := regions.Parse([]byte(postgresTopology+region("d")), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0)
	assert.Assert(t, slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == "region-move-unfinished" }))
	for _, c := range []struct{ from, to, want string }{
		{"name: a, replicas: 1", "name: a, replicas: 2", regions.CodeUnsupportedLayout},
		{"zones: [c1]}", "zones: [c1]}, {name: d, replicas: 1, zones: [c2]}", regions.CodeUnsupportedLayout},
		{"    - {name: r3,", "#", regions.CodeUnsupportedLayout},
		{"  regions:\n", "  regions:\n" + region("d") + region("e"), regions.CodeUnsupportedLayout},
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

func TestStartupStateWithInitialState(t *testing.T) {
	t.Parallel()
	topology, _ := regions.Parse([]byte(postgresTopology), "topology.yaml")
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
		"s3-bucket: b": {"s3-key: k", "cipher-pass: p", "host: other", "retention-full: '1'", `s3-bucket: "a\nb"`},
	} {
		for _, to := range all {
			assert.Check(t, errorCodesOf(postgresTopology+strings.Replace(valid, from, to, 1)) == "invalid-archive", to)
		}
	}
	_, problems := regions.Parse([]byte(postgresTopology), "topology.yaml")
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
