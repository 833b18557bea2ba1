package dboutput

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
)

// nodeStatusHeader is from `cockroach node status --ranges --format=csv`, version 25.4.
const nodeStatusHeader = "id,address,sql_address,build,started_at,updated_at,locality,attrs,is_available,is_live," +
	"replicas_leaders,replicas_leaseholders,ranges,ranges_unavailable,ranges_underreplicated\n"

func nodeStatusRow(id, host, available, live, unavailable, underreplicated string) string {
	address := host + ".bank.example.com:26257"
	return id + "," + address + "," + address +
		`,v25.4.1,2026-01-01 10:00:00.000001 +0000 UTC,2026-01-01 11:00:00.000001 +0000 UTC,"region=us-east1,zone=us-east1-b",[],` +
		available + "," + live + ",20,20,60," + unavailable + "," + underreplicated + "\n"
}

func mustLoadProfile(t testing.TB, name string) profiles.Profile {
	t.Helper()
	p, err := kustomize.LoadProfile(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// writeHealthReport writes one problem per line.
func writeHealthReport(output *strings.Builder, name string, p profiles.Profile, hosts []string, answers ...HealthResponse) {
	fmt.Fprintf(output, "%s:\n", name)
	problems := EvaluateHealth(*p.Hooks.HealthCheck, p.SeedPort, answers, hosts)
	for _, problem := range problems {
		fmt.Fprintf(output, "    %s\n", problem)
	}
	if len(problems) == 0 {
		output.WriteString("    the gate is open\n")
	}
}

func TestHealthCheckIgnoresUnavailableClusters(t *testing.T) {
	p := mustLoadProfile(t, "cockroachdb")
	reachable, unreachable := []string{"bank-0.use1.bank.example.com"}, []string{"bank-0.usw1.bank.example.com"}
	for name, test := range map[string]struct {
		live, unavailable, under string
		excluded                 []string
		healthy                  bool
	}{
		"lost":                              {"false", "0", "7", unreachable, true},
		"lost, and its data too":            {"false", "2", "7", unreachable, false},
		"lost but not declared lost":        {"false", "0", "7", nil, false},
		"silent alone":                      {"true", "0", "0", unreachable, true},
		"silent alone, and something lacks": {"true", "0", "7", unreachable, false},
	} {
		output := nodeStatusHeader + nodeStatusRow("1", "bank-0.use1", "true", "true", test.unavailable, test.under) +
			nodeStatusRow("2", "bank-0.usw1", test.live, test.live, "0", "0")
		answers := []HealthResponse{{Cluster: "use1", Outputs: []Output{{Stdout: output}}}}
		if problems := EvaluateHealthExcluding(*p.Hooks.HealthCheck, p.SeedPort, answers, reachable,
			test.excluded); (len(problems) == 0) != test.healthy {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

func TestCockroachDBHealthCheck(t *testing.T) {
	healthy := nodeStatusHeader + nodeStatusRow("1", "bank-0.use1", "true", "true", "0", "0") +
		nodeStatusRow("2", "bank-0.usw1", "true", "true", "0", "0")
	hosts := []string{"bank-0.use1.bank.example.com", "bank-0.usw1.bank.example.com"}
	dead := nodeStatusRow("1", "bank-0.use1", "false", "false", "3", "7")
	tests := []struct{ name, output string }{
		{"healthy", healthy},
		{"the other spelling", strings.ReplaceAll(healthy, "true", "t")},
		{"nothing", ""},
		{"not valid CSV", "a,b\n\""},
		{"an error text", "ERROR: cannot dial server.\n"},
		{"a row too short", healthy + "3,x\n"},
		{"a column gone", strings.Replace(healthy, "is_live", "is_alive", 1)},
		{"a member missing", nodeStatusHeader + nodeStatusRow("1", "bank-0.use1", "true", "true", "0", "0")},
		{"a member not live", strings.Replace(healthy, "true,true,20,20,60,0,0\n2", "true,false,20,20,60,0,0\n2", 1)},
		{"under-replicated elsewhere", strings.Replace(healthy, "60,0,0\n2", "60,0,4\n2", 1)},
		{"unavailable", strings.Replace(healthy, "60,0,0\n2", "60,2,4\n2", 1)},
		{"no metrics yet", strings.Replace(healthy, "60,0,0\n2", "60,NULL,NULL\n2", 1)},
		{"figures that cancel out", strings.Replace(strings.Replace(healthy, "60,0,0\n2", "60,0,1\n2", 1), "60,0,0\n", "60,0,-1\n", 1)},
		{"figures that wrap round", strings.ReplaceAll(healthy, "60,0,0\n", "60,0,9223372036854775807\n")},
		{"an old row of the same name", nodeStatusHeader + dead + strings.TrimPrefix(healthy, nodeStatusHeader)},
		{"a dead member of former days", healthy + nodeStatusRow("9", "bank-7.use1", "false", "false", "3", "NULL")},
		{"a stranger that lives", healthy + nodeStatusRow("9", "bank-7.use1", "true", "true", "0", "5")},
	}
	var output strings.Builder
	for _, test := range tests {
		answer := HealthResponse{Cluster: "use1", Outputs: []Output{{Stdout: test.output}}}
		writeHealthReport(&output, test.name, mustLoadProfile(t, "cockroachdb"), hosts, answer)
	}
	golden.Assert(t, output.String(), "gate-table.golden")
}

// The output of etcdctl 3.6 and 3.7 for two members.
const (
	etcdHealthJSON = `[{"endpoint":"http://kv-0.eu.kv.example.com:2379","health":true,"took":"5.7ms"},` +
		`{"endpoint":"http://kv-0.no.kv.example.com:2379","health":true,"took":"6.1ms"}]` + "\n"
	etcdMembersJSON = `{"header":{"cluster_id":8570459336700167655,"member_id":8645782499530242234,"raft_term":2},"members":[` +
		`{"ID":8645782499530242234,"name":"kv-0.eu","peerURLs":["http://kv-0.eu.kv.example.com:2380"],"clientURLs":["http://kv-0.eu.kv.example.com:2379"]},` +
		`{"ID":11539305337000706507,"name":"kv-0.no","peerURLs":["http://kv-0.no.kv.example.com:2380"],"clientURLs":["http://kv-0.no.kv.example.com:2379"]}]}` + "\n"
	etcdStatusJSON = `[{"Endpoint":"http://kv-0.no.kv.example.com:2379","Status":{"header":{"cluster_id":8570459336700167655,"member_id":11539305337000706507,"revision":1,"raft_term":2},` +
		`"version":"3.6.16","leader":11539305337000706507,"raftIndex":11,"raftTerm":2,"raftAppliedIndex":11,"downgradeInfo":{}}},` +
		`{"Endpoint":"http://kv-0.eu.kv.example.com:2379","Status":{"header":{"cluster_id":8570459336700167655,"member_id":8645782499530242234,"revision":1,"raft_term":2},` +
		`"version":"3.6.16","leader":11539305337000706507,"raftIndex":11,"raftTerm":2,"raftAppliedIndex":11,"downgradeInfo":{}}}]` + "\n"
)

func healthyEtcdResponse(cluster string) HealthResponse {
	return HealthResponse{Cluster: cluster, Outputs: []Output{
		{Stdout: etcdHealthJSON},
		{Stdout: etcdMembersJSON},
		{Stdout: etcdStatusJSON},
	}}
}

func TestEtcdHealthCheck(t *testing.T) {
	const logLine = `{"level":"warn","msg":"retrying of unary invoker failed"}` + "\n"
	replaceIn := func(table int, old, replacement string) func(*HealthResponse) {
		return func(a *HealthResponse) {
			a.Outputs[table].Stdout = strings.ReplaceAll(a.Outputs[table].Stdout, old, replacement)
		}
	}
	learner := replaceIn(1, `]}`+"\n", `,{"ID":15214323042316511158,"peerURLs":["http://127.0.0.1:23809"],"isLearner":true}]}`)
	tests := []struct {
		name string
		edit func(*HealthResponse)
	}{
		{"healthy", func(*HealthResponse) {}},
		{
			"one is not healthy",
			replaceIn(0, `"health":true,"took":"6.1ms"`, `"health":false,"took":"5.0s","error":"context deadline exceeded"`),
		},
		{"one does not answer for itself", replaceIn(0, `"health":true,"took":"6.1ms"`, `"took":"6.1ms"`)},
		{"one is missing", replaceIn(2, "kv-0.no.kv.example.com:2379", "kv-0.xx.kv.example.com:2379")},
		{"a stranger", replaceIn(1, `"name":"kv-0.no"`, `"name":"kv-9.no"`)},
		{"one twice", replaceIn(1, `"name":"kv-0.no"`, `"name":"kv-0.eu"`)},
		{"a member without a name", learner},
		{"a learner", replaceIn(1, `"name":"kv-0.no"`, `"name":"kv-0.no","isLearner":true`)},
		{"no leader", replaceIn(2, `"leader":11539305337000706507,`, ``)},
		{"leader zero", replaceIn(2, `"leader":11539305337000706507,`, `"leader":0,`)},
		{"IDs that differ in the last digit of 64 bits", func(a *HealthResponse) {
			a.Outputs[2].Stdout = strings.Replace(a.Outputs[2].Stdout, `"leader":11539305337000706507`, `"leader":11539305337000706508`, 1)
		}},
		{"terms differ", func(a *HealthResponse) {
			a.Outputs[2].Stdout = strings.Replace(a.Outputs[2].Stdout, `"raftTerm":2`, `"raftTerm":3`, 1)
		}},
		{"errors", replaceIn(2, `"downgradeInfo":{}`, `"errors":["etcdserver: no leader"]`)},
		{"no list of errors", replaceIn(2, `"downgradeInfo":{}`, `"errors":[]`)},
		{"no JSON", replaceIn(1, `{"header"`, `header`)},
		{"two documents", replaceIn(1, "\n", `{}`)},
		{"another shape", replaceIn(1, `"members":[`, `"people":[`)},
		{"rows of another kind", replaceIn(0, etcdHealthJSON, `[1]`)},
		{"nothing", replaceIn(0, etcdHealthJSON, "")},
		{"fails, and says more", func(a *HealthResponse) {
			replaceIn(0, `"health":true,"took":"6.1ms"`, `"health":false`)(a)
			a.Outputs[0].ExitCode, a.Outputs[0].Stderr = 1, logLine+"Error: unhealthy cluster\n"
		}},
		{"fails, with a table that is well", func(a *HealthResponse) { a.Outputs[2].ExitCode = 1 }},
		{
			"fails without a table",
			func(a *HealthResponse) {
				a.Outputs[1] = Output{ExitCode: 1, Stderr: logLine + "Error: context deadline exceeded"}
			},
		},
		{"could not be run", func(a *HealthResponse) { a.Outputs[1] = Output{Failure: "exec in eu/kv-0: no route"} }},
		{"nobody to ask", func(a *HealthResponse) { *a = HealthResponse{Cluster: "eu", Problem: "no replica is ready"} }},
		{
			"the regions disagree",
			replaceIn(1, "11539305337000706507", "11539305337000706509"),
		},
		{"one region does not list it", replaceIn(1, `"name":"kv-0.no"`, `"name":"kv-0.x"`)},
	}
	p := mustLoadProfile(t, "etcd")
	hosts := []string{"kv-0.eu.kv.example.com", "kv-0.no.kv.example.com"}
	var output strings.Builder
	for _, test := range tests {
		eu := healthyEtcdResponse("eu")
		test.edit(&eu)
		writeHealthReport(&output, test.name, p, hosts, eu, healthyEtcdResponse("no"))
	}
	golden.Assert(t, output.String(), "gate-tables.golden")
}

func TestReadLeader(t *testing.T) {
	const status = `[{"Endpoint":"http://127.0.0.1:2379","Status":{"header":{"member_id":11539305337000706507},"leader":11539305337000706507,"raftTerm":2}}]`
	tests := []struct{ name, output, self, leader string }{
		{"leads", status, "11539305337000706507", "11539305337000706507"},
		{
			"follows", strings.Replace(status, `"leader":11539305337000706507`, `"leader":11539305337000706508`, 1), "11539305337000706507",
			"11539305337000706508",
		},
		{"knows of none", strings.Replace(status, `"leader":11539305337000706507,`, ``, 1), "11539305337000706507", ""},
		{"leader zero", strings.Replace(status, `"leader":11539305337000706507`, `"leader":0`, 1), "11539305337000706507", ""},
		{"no member", strings.Replace(status, `"member_id":11539305337000706507`, ``, 1), "", ""},
		{"member zero", strings.Replace(status, `"member_id":11539305337000706507`, `"member_id":0`, 1), "", ""},
		{"two rows", strings.TrimSuffix(status, "]") + "," + strings.TrimPrefix(status, "["), "", ""},
		{"nothing", "", "", ""},
		{"a word of error", "Error: context deadline exceeded", "", ""},
	}
	ask := mustLoadProfile(t, "etcd").Hooks.LeadershipTransfer.Query
	var output strings.Builder
	for _, test := range tests {
		self, leader, err := ReadLeader(ask, test.output)
		if self != test.self || leader != test.leader {
			t.Errorf("%s: got %q, %q, %v", test.name, self, leader, err)
		}
		fmt.Fprintf(&output, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, output.String(), "errors-leader.golden")
}

// FuzzJudge checks that no output passes the health check if an expected member has no row.
func FuzzJudge(f *testing.F) {
	f.Add(nodeStatusHeader+nodeStatusRow("1", "bank-0.use1", "true", "true", "0", "0"), 0)
	f.Add("address,is_live,is_available,ranges_unavailable,ranges_underreplicated\nx,true,true,0,0\n", 0)
	f.Add("\"\n", 0)
	f.Add(etcdHealthJSON, 1)
	f.Add(etcdMembersJSON, 1)
	f.Add(etcdStatusJSON, 1)
	f.Add(`{"members":[{"name":"a","isLearner":[[]]},{"name":{}},{}]}`, 1)
	f.Add(`[{"Endpoint":null,"Status":[]}]`, 1)
	profiles := []profiles.Profile{mustLoadProfile(f, "cockroachdb"), mustLoadProfile(f, "etcd")}
	f.Fuzz(func(t *testing.T, output string, n int) {
		p := profiles[uint(n)%2]
		const missingHost = "nobody.none.example.com"
		answer := HealthResponse{Cluster: "a"}
		for range p.Hooks.HealthCheck.Tables {
			answer.Outputs = append(answer.Outputs, Output{Stdout: output})
		}
		got := EvaluateHealth(*p.Hooks.HealthCheck, p.SeedPort, []HealthResponse{answer}, []string{missingHost})
		if !strings.Contains(output, missingHost) && len(got) == 0 {
			t.Errorf("the health check passes for %s on %q", missingHost, output)
		}
		if again := EvaluateHealth(*p.Hooks.HealthCheck, p.SeedPort, []HealthResponse{answer}, []string{missingHost}); !slices.Equal(got,
			again) {
			t.Errorf("judged twice: %q and %q", got, again)
		}
	})
}
