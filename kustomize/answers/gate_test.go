package answers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
)

// statusHeader is from `cockroach node status --ranges --format=csv`, version 25.4.
const statusHeader = "id,address,sql_address,build,started_at,updated_at,locality,attrs,is_available,is_live," +
	"replicas_leaders,replicas_leaseholders,ranges,ranges_unavailable,ranges_underreplicated\n"

func statusRow(id, host, available, live, unavailable, underreplicated string) string {
	address := host + ".bank.example.com:26257"
	return id + "," + address + "," + address +
		`,v25.4.1,2026-01-01 10:00:00.000001 +0000 UTC,2026-01-01 11:00:00.000001 +0000 UTC,"region=us-east1,zone=us-east1-b",[],` +
		available + "," + live + ",20,20,60," + unavailable + "," + underreplicated + "\n"
}

func testProfile(t testing.TB, name string) kustomize.Profile {
	t.Helper()
	p, err := kustomize.LoadProfile(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// judged writes one problem per line.
func judged(said *strings.Builder, name string, p kustomize.Profile, hosts []string, answers ...Answer) {
	fmt.Fprintf(said, "%s:\n", name)
	problems := Judge(*p.Hooks.Gate, p.SeedPort, answers, hosts)
	for _, problem := range problems {
		fmt.Fprintf(said, "    %s\n", problem)
	}
	if len(problems) == 0 {
		said.WriteString("    the gate is open\n")
	}
}

func TestJudgeWithout(t *testing.T) {
	p := testProfile(t, "cockroachdb")
	here, away := []string{"bank-0.use1.bank.example.com"}, []string{"bank-0.usw1.bank.example.com"}
	for name, test := range map[string]struct {
		live, unavailable, under string
		absent                   []string
		open                     bool
	}{
		"lost":                              {"false", "0", "7", away, true},
		"lost, and its data too":            {"false", "2", "7", away, false},
		"lost, and nobody said so":          {"false", "0", "7", nil, false},
		"silent alone":                      {"true", "0", "0", away, true},
		"silent alone, and something lacks": {"true", "0", "7", away, false},
	} {
		output := statusHeader + statusRow("1", "bank-0.use1", "true", "true", test.unavailable, test.under) +
			statusRow("2", "bank-0.usw1", test.live, test.live, "0", "0")
		answers := []Answer{{Cluster: "use1", Outputs: []Output{{Stdout: output}}}}
		if problems := JudgeWithout(*p.Hooks.Gate, p.SeedPort, answers, here, test.absent); (len(problems) == 0) != test.open {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

func TestJudge(t *testing.T) {
	healthy := statusHeader + statusRow("1", "bank-0.use1", "true", "true", "0", "0") +
		statusRow("2", "bank-0.usw1", "true", "true", "0", "0")
	hosts := []string{"bank-0.use1.bank.example.com", "bank-0.usw1.bank.example.com"}
	dead := statusRow("1", "bank-0.use1", "false", "false", "3", "7")
	tests := []struct{ name, output string }{
		{"healthy", healthy},
		{"the other spelling", strings.ReplaceAll(healthy, "true", "t")},
		{"nothing", ""},
		{"not valid CSV", "a,b\n\""},
		{"an error text", "ERROR: cannot dial server.\n"},
		{"a row too short", healthy + "3,x\n"},
		{"a column gone", strings.Replace(healthy, "is_live", "is_alive", 1)},
		{"a member missing", statusHeader + statusRow("1", "bank-0.use1", "true", "true", "0", "0")},
		{"a member not live", strings.Replace(healthy, "true,true,20,20,60,0,0\n2", "true,false,20,20,60,0,0\n2", 1)},
		{"under-replicated elsewhere", strings.Replace(healthy, "60,0,0\n2", "60,0,4\n2", 1)},
		{"unavailable", strings.Replace(healthy, "60,0,0\n2", "60,2,4\n2", 1)},
		{"no metrics yet", strings.Replace(healthy, "60,0,0\n2", "60,NULL,NULL\n2", 1)},
		{"figures that cancel out", strings.Replace(strings.Replace(healthy, "60,0,0\n2", "60,0,1\n2", 1), "60,0,0\n", "60,0,-1\n", 1)},
		{"figures that wrap round", strings.ReplaceAll(healthy, "60,0,0\n", "60,0,9223372036854775807\n")},
		{"an old row of the same name", statusHeader + dead + strings.TrimPrefix(healthy, statusHeader)},
		{"a dead member of former days", healthy + statusRow("9", "bank-7.use1", "false", "false", "3", "NULL")},
		{"a stranger that lives", healthy + statusRow("9", "bank-7.use1", "true", "true", "0", "5")},
	}
	var said strings.Builder
	for _, test := range tests {
		answer := Answer{Cluster: "use1", Outputs: []Output{{Stdout: test.output}}}
		judged(&said, test.name, testProfile(t, "cockroachdb"), hosts, answer)
	}
	golden.Assert(t, said.String(), "gate-table.golden")
}

// The output of etcdctl 3.6 and 3.7 for two members.
const (
	etcdHealth = `[{"endpoint":"http://kv-0.eu.kv.example.com:2379","health":true,"took":"5.7ms"},` +
		`{"endpoint":"http://kv-0.no.kv.example.com:2379","health":true,"took":"6.1ms"}]` + "\n"
	etcdMembers = `{"header":{"cluster_id":8570459336700167655,"member_id":8645782499530242234,"raft_term":2},"members":[` +
		`{"ID":8645782499530242234,"name":"kv-0.eu","peerURLs":["http://kv-0.eu.kv.example.com:2380"],"clientURLs":["http://kv-0.eu.kv.example.com:2379"]},` +
		`{"ID":11539305337000706507,"name":"kv-0.no","peerURLs":["http://kv-0.no.kv.example.com:2380"],"clientURLs":["http://kv-0.no.kv.example.com:2379"]}]}` + "\n"
	etcdStatus = `[{"Endpoint":"http://kv-0.no.kv.example.com:2379","Status":{"header":{"cluster_id":8570459336700167655,"member_id":11539305337000706507,"revision":1,"raft_term":2},` +
		`"version":"3.6.16","leader":11539305337000706507,"raftIndex":11,"raftTerm":2,"raftAppliedIndex":11,"downgradeInfo":{}}},` +
		`{"Endpoint":"http://kv-0.eu.kv.example.com:2379","Status":{"header":{"cluster_id":8570459336700167655,"member_id":8645782499530242234,"revision":1,"raft_term":2},` +
		`"version":"3.6.16","leader":11539305337000706507,"raftIndex":11,"raftTerm":2,"raftAppliedIndex":11,"downgradeInfo":{}}}]` + "\n"
)

func etcdAnswer(cluster string) Answer {
	return Answer{Cluster: cluster, Outputs: []Output{{Stdout: etcdHealth}, {Stdout: etcdMembers}, {Stdout: etcdStatus}}}
}

func TestJudgeTables(t *testing.T) {
	const logLine = `{"level":"warn","msg":"retrying of unary invoker failed"}` + "\n"
	in := func(table int, old, replacement string) func(*Answer) {
		return func(a *Answer) {
			a.Outputs[table].Stdout = strings.ReplaceAll(a.Outputs[table].Stdout, old, replacement)
		}
	}
	learner := in(1, `]}`+"\n", `,{"ID":15214323042316511158,"peerURLs":["http://127.0.0.1:23809"],"isLearner":true}]}`)
	tests := []struct {
		name string
		edit func(*Answer)
	}{
		{"healthy", func(*Answer) {}},
		{
			"one is not healthy",
			in(0, `"health":true,"took":"6.1ms"`, `"health":false,"took":"5.0s","error":"context deadline exceeded"`),
		},
		{"one does not answer for itself", in(0, `"health":true,"took":"6.1ms"`, `"took":"6.1ms"`)},
		{"one is missing", in(2, "kv-0.no.kv.example.com:2379", "kv-0.xx.kv.example.com:2379")},
		{"a stranger", in(1, `"name":"kv-0.no"`, `"name":"kv-9.no"`)},
		{"one twice", in(1, `"name":"kv-0.no"`, `"name":"kv-0.eu"`)},
		{"a member without a name", learner},
		{"a learner", in(1, `"name":"kv-0.no"`, `"name":"kv-0.no","isLearner":true`)},
		{"no leader", in(2, `"leader":11539305337000706507,`, ``)},
		{"leader zero", in(2, `"leader":11539305337000706507,`, `"leader":0,`)},
		{"IDs that differ in the last digit of 64 bits", func(a *Answer) {
			a.Outputs[2].Stdout = strings.Replace(a.Outputs[2].Stdout, `"leader":11539305337000706507`, `"leader":11539305337000706508`, 1)
		}},
		{"terms differ", func(a *Answer) {
			a.Outputs[2].Stdout = strings.Replace(a.Outputs[2].Stdout, `"raftTerm":2`, `"raftTerm":3`, 1)
		}},
		{"errors", in(2, `"downgradeInfo":{}`, `"errors":["etcdserver: no leader"]`)},
		{"no list of errors", in(2, `"downgradeInfo":{}`, `"errors":[]`)},
		{"no JSON", in(1, `{"header"`, `header`)},
		{"two documents", in(1, "\n", `{}`)},
		{"another shape", in(1, `"members":[`, `"people":[`)},
		{"rows of another kind", in(0, etcdHealth, `[1]`)},
		{"nothing", in(0, etcdHealth, "")},
		{"fails, and says more", func(a *Answer) {
			in(0, `"health":true,"took":"6.1ms"`, `"health":false`)(a)
			a.Outputs[0].ExitCode, a.Outputs[0].Stderr = 1, logLine+"Error: unhealthy cluster\n"
		}},
		{"fails, with a table that is well", func(a *Answer) { a.Outputs[2].ExitCode = 1 }},
		{
			"fails without a table",
			func(a *Answer) {
				a.Outputs[1] = Output{ExitCode: 1, Stderr: logLine + "Error: context deadline exceeded"}
			},
		},
		{"could not be run", func(a *Answer) { a.Outputs[1] = Output{Failure: "exec in eu/kv-0: no route"} }},
		{"nobody to ask", func(a *Answer) { *a = Answer{Cluster: "eu", Problem: "no replica is ready"} }},
		{
			"the regions disagree",
			in(1, "11539305337000706507", "11539305337000706509"),
		},
		{"one region does not list it", in(1, `"name":"kv-0.no"`, `"name":"kv-0.x"`)},
	}
	p := testProfile(t, "etcd")
	hosts := []string{"kv-0.eu.kv.example.com", "kv-0.no.kv.example.com"}
	var said strings.Builder
	for _, test := range tests {
		eu := etcdAnswer("eu")
		test.edit(&eu)
		judged(&said, test.name, p, hosts, eu, etcdAnswer("no"))
	}
	golden.Assert(t, said.String(), "gate-tables.golden")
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
	ask := testProfile(t, "etcd").Hooks.Handover.Ask
	var said strings.Builder
	for _, test := range tests {
		self, leader, err := ReadLeader(ask, test.output)
		if self != test.self || leader != test.leader {
			t.Errorf("%s: got %q, %q, %v", test.name, self, leader, err)
		}
		fmt.Fprintf(&said, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, said.String(), "errors-leader.golden")
}

// FuzzJudge checks that no output passes the health check if an expected member has no row.
func FuzzJudge(f *testing.F) {
	f.Add(statusHeader+statusRow("1", "bank-0.use1", "true", "true", "0", "0"), 0)
	f.Add("address,is_live,is_available,ranges_unavailable,ranges_underreplicated\nx,true,true,0,0\n", 0)
	f.Add("\"\n", 0)
	f.Add(etcdHealth, 1)
	f.Add(etcdMembers, 1)
	f.Add(etcdStatus, 1)
	f.Add(`{"members":[{"name":"a","isLearner":[[]]},{"name":{}},{}]}`, 1)
	f.Add(`[{"Endpoint":null,"Status":[]}]`, 1)
	profiles := []kustomize.Profile{testProfile(f, "cockroachdb"), testProfile(f, "etcd")}
	f.Fuzz(func(t *testing.T, output string, n int) {
		p := profiles[uint(n)%2]
		const stranger = "nobody.none.example.com"
		answer := Answer{Cluster: "a"}
		for range p.Hooks.Gate.Tables {
			answer.Outputs = append(answer.Outputs, Output{Stdout: output})
		}
		got := Judge(*p.Hooks.Gate, p.SeedPort, []Answer{answer}, []string{stranger})
		if !strings.Contains(output, stranger) && len(got) == 0 {
			t.Errorf("the health check passes for %s on %q", stranger, output)
		}
		if again := Judge(*p.Hooks.Gate, p.SeedPort, []Answer{answer}, []string{stranger}); !slices.Equal(got, again) {
			t.Errorf("judged twice: %q and %q", got, again)
		}
	})
}
