package kustomize

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

func TestLoadProfile(t *testing.T) {
	p, err := LoadProfile("cockroachdb")
	if err != nil {
		t.Fatal(err)
	}
	if p.Model != regions.ModelRanges || p.Container != "cockroachdb" || p.SeedPort != 26257 || p.Ports["http"] != 8080 ||
		!p.HasBuiltinManifests() {
		t.Errorf("unexpected profile %+v", p)
	}
	if p.DefaultVoters[regions.FailureRegion] != 5 || p.DefaultVoters[regions.FailureZone] != 3 {
		t.Errorf("unexpected voters %v", p.DefaultVoters)
	}
	g, err := LoadProfile("generic")
	if err != nil {
		t.Fatal(err)
	}
	if g.Model != regions.ModelNone || g.HasBuiltinManifests() || g.Hooks != (profiles.Hooks{Connectivity: g.Hooks.Connectivity}) {
		t.Errorf("unexpected profile %+v", g)
	}
	if _, err := LoadProfile("cassandra"); err == nil || !strings.Contains(err.Error(), "cockroachdb, etcd, generic") {
		t.Errorf("unexpected error %v", err)
	}
	for _, name := range []string{"", ".", "..", "cockroachdb/base"} {
		if _, err := LoadProfile(name); err == nil {
			t.Errorf("profile %q was loaded", name)
		}
	}
}

func TestCockroachHooks(t *testing.T) {
	p, err := LoadProfile("cockroachdb")
	if err != nil {
		t.Fatal(err)
	}
	const host = "bank-0.use1.bank.db.example.com."
	tests := map[string]struct {
		got  []string
		want string
	}{
		"init": {p.Hooks.Init.Command(host, p.SeedPort), "cockroach|init|--insecure|--host=bank-0.use1.bank.db.example.com:26257"},
		"id": {p.Hooks.ClusterID.Command(host, p.SeedPort), "cockroach|sql|" +
			"--url=postgresql://root@bank-0.use1.bank.db.example.com:26257/system?sslmode=disable&" +
			"options=-callow_unsafe_internals%3Dtrue|--format=csv|" +
			"--execute=SELECT crdb_internal.cluster_id()"},
		"gate": {
			p.Hooks.HealthCheck.Tables[0].Command(host, p.SeedPort),
			"cockroach|node|status|--ranges|--format=csv|--insecure|--host=bank-0.use1.bank.db.example.com:26257",
		},
	}
	for name, test := range tests {
		if got := strings.Join(test.got, "|"); got != test.want {
			t.Errorf("%s is %s, want %s", name, got, test.want)
		}
	}
	gate := p.Hooks.HealthCheck
	if got := gate.Tables[0].ExpectedKey(host, p.SeedPort); got != "bank-0.use1.bank.db.example.com:26257" {
		t.Errorf("the gate looks for %s", got)
	}
	// The metrics refresh every 10 s, so a full refresh must fit between two checks.
	if d := gate.IntervalDuration(); d <= 20*time.Second {
		t.Errorf("the gate's interval is %s", d)
	}
	if p.Hooks.Init.IsAlreadyDone("Cluster successfully initialized\n") {
		t.Error("a first init counts as already done")
	}
	if !p.Hooks.Init.IsAlreadyDone("ERROR: cluster has already been initialized\nFailed running \"init\"\n") {
		t.Error("a second init is not recognised")
	}
	id, err := p.Hooks.ClusterID.Extract("crdb_internal.cluster_id\n1aa3f0e8-6f5c-4a0e-9d0f-3a2b1c4d5e6f\n")
	if err != nil || id != "1aa3f0e8-6f5c-4a0e-9d0f-3a2b1c4d5e6f" {
		t.Errorf("got %q, %v", id, err)
	}
	for _, output := range []string{"", "ERROR: cannot dial server.\n", "crdb_internal.cluster_id\nNULL\n"} {
		if id, err := p.Hooks.ClusterID.Extract(output); err == nil {
			t.Errorf("%q gave %q", output, id)
		}
	}
}

func TestInvalidProfilesAreRejected(t *testing.T) {
	const head = "name: x\nmodel: none\nseedPort: 1\n"
	gate := func(more string) string {
		return head + "hooks: {healthCheck: {interval: 1s, tables: [{name: n, argv: [a], timeout: 1s, key: k, keyValue: '{host}', " + more +
			"}]}}\n"
	}
	handover := func(move string) string {
		return head + "hooks: {leadershipTransfer: {query: {argv: [a], timeout: 1s, member: a, leader: b}, transfer: {argv: " +
			move + ", timeout: 1s}}}\n"
	}
	tests := []struct{ name, yaml string }{
		{"unknown field", head + "sharks: 3\n"},
		{"no name", "model: none\n"},
		{"no model", "name: x\n"},
		{"empty argv", head + "hooks: {init: {timeout: 1s}}\n"},
		{"placeholder", head + "hooks: {init: {argv: [a, '{hots}'], timeout: 1s}}\n"},
		{"port, no seed", "name: x\nmodel: none\nhooks: {init: {argv: [a, '{port}'], timeout: 1s}}\n"},
		{"timeout", head + "hooks: {init: {argv: [a], timeout: soon}}\n"},
		{"expression", head + "hooks: {init: {argv: [a], timeout: 1s, alreadyDone: '('}}\n"},
		{"value, no group", head + "hooks: {clusterID: {argv: [a], timeout: 1s, value: a}}\n"},
		{"no value", head + "hooks: {clusterID: {argv: [a], timeout: 1s}}\n"},
		{"gate format", gate("format: xml, mustBeTrue: [a]")},
		{"blind table", gate("format: csv")},
		{"no tables", head + "hooks: {healthCheck: {interval: 1s}}\n"},
		{"gate interval", strings.Replace(gate("format: csv, exact: true"), "interval: 1s", "interval: 0s", 1)},
		{"table's key", strings.Replace(gate("format: csv"), "keyValue: '{host}'", "exact: true", 1)},
		{"rows of a CSV", gate("format: csv, exact: true, rows: a")},
		{"idle words", gate("format: json, exact: true, messages: {b: is odd}")},
		{"old gate", head + "hooks: {healthCheck: {argv: [a], interval: 1s}}\n"},
		{"handover blank", handover("[a, '{target:oct}']")},
		{"handover ask", strings.Replace(handover("[a, '{target}']"), "leader: b", "leader: ''", 1)},
		{"target in init", head + "hooks: {init: {argv: [a, '{target}'], timeout: 1s}}\n"},
		{"preAdd", head + "members: {preAdd: {argv: [], timeout: 1s}}\n"},
		{"listedIn", head + "members: {initialListFlag: 'a,b'}\n"},
	}
	var output strings.Builder
	for _, test := range tests {
		_, err := (&profiles.Source{Definition: []byte(test.yaml)}).Load("p", profiles.ConnectionOptions{})
		fmt.Fprintf(&output, "%s: %s\n", test.name, strings.TrimSpace(fmt.Sprint(err)))
	}
	golden.Assert(t, output.String(), "errors-profiles.golden")
}
