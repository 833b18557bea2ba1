package preflight

import (
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"
)

func TestNetworkProbeFindings(t *testing.T) {
	t.Parallel()
	queries := []ProbeQuery{
		{QueryTCP, "10.2.0.4:26257", "two"},
		{QueryTCP, "10.2.0.4:8080", "two"},
		{QueryResolver, "kubernetes.default.svc", ""},
		{QueryDNSServer, "10.0.0.53:53/join-0.db.example.com", ""},
	}
	good := func() []ProbeResult {
		return []ProbeResult{
			{QueryTCP, "10.2.0.4:26257", 30 * time.Millisecond, "", ""},
			{QueryTCP, "10.2.0.4:8080", 31400 * time.Microsecond, "", ""},
			{QueryResolver, "kubernetes.default.svc", 0, "", ""},
			{QueryDNSServer, "10.0.0.53:53/join-0.db.example.com", 0, "", ""},
		}
	}
	var out strings.Builder
	for _, test := range []struct {
		name  string
		probe func() *ProbeReport
		want  []string
	}{
		{"not probed", func() *ProbeReport { return nil }, nil},
		{"all well", func() *ProbeReport { return NewProbeReport("one", "p", queries, good()) }, nil},
		{"a silent port", func() *ProbeReport {
			results := good()
			results[1].Error = "i/o timeout"
			return NewProbeReport("one", "p", queries, results)
		}, []string{"one/network failed"}},
		{
			"no answer of the probe", func() *ProbeReport { return NewProbeReport("one", "p", queries, good()[1:]) },
			[]string{"one/network failed"},
		},
		{"no cluster DNS", func() *ProbeReport {
			results := good()
			results[2].Error, results[3].Error = "no such host", "it answers REFUSED"
			return NewProbeReport("one", "p", queries, results)
		}, []string{"one/pod-dns failed", "one/pod-dns failed"}},
		{"no pod", func() *ProbeReport { return &ProbeReport{Problem: "no image", Hint: "x"} }, []string{"one/network failed"}},
		{
			"no bash", func() *ProbeReport { return &ProbeReport{Problem: "no bash", Hint: "x", IsInconclusive: true} },
			[]string{"one/network warning"},
		},
	} {
		clusters := newHealthyClusters()
		clusters[0].Probe = test.probe()
		found := RunChecks(Settings{ZoneLabels: true, Flat: true}, clusters)
		assertProblemFindings(t, &out, test.name, found, test.want)
		reported := slices.ContainsFunc(found, func(f Finding) bool { return f.Check == "network" && strings.Contains(f.Message, "31 ms") })
		if reported != (test.name == "all well" || test.name == "no cluster DNS") {
			t.Errorf("%s: round-trip time reported: %t; %+v", test.name, reported, found)
		}
	}
	golden.Assert(t, out.String(), "findings-network.golden")
}

// Other output of the image is ignored.
func TestProbeResultsRoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		one := rapid.Custom(func(t *rapid.T) ProbeResult {
			a := ProbeResult{
				Kind:   rapid.SampledFrom([]string{QueryTCP, QueryResolver, QueryDNSServer}).Draw(t, "kind"),
				Target: rapid.StringMatching(`[a-z0-9:\[\]./-]{1,30}`).Draw(t, "target"),
			}
			if rapid.Bool().Draw(t, "well") {
				a.RTT = time.Duration(rapid.Int64Range(0, 1<<40).Draw(t, "us")) * time.Microsecond
				a.Detail = rapid.StringMatching(`([a-z0-9:.+/=]{1,20}( [0-9.]{1,15})?)?`).Draw(t, "detail")
			} else {
				a.Error = strings.Join(strings.Fields(rapid.StringMatching(`[a-z: \t\n]{0,40}x`).Draw(t, "error")), " ")
			}
			return a
		})
		want := rapid.SliceOf(one).Draw(t, "answers")
		var text strings.Builder
		for _, a := range want {
			text.WriteString("a banner of the image\n" + a.Line())
		}
		if got := ParseProbeResults(text.String()); !slices.Equal(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

func FuzzReadAnswers(f *testing.F) {
	f.Add("tcp\t10.0.0.1:1\tok\t17\nname\tx\tfailed\tno\n")
	f.Add("tcp\t\tok\t-1\n\t\t\t\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, a := range ParseProbeResults(text) {
			if a.RTT < 0 || a.Error != "" && a.RTT != 0 {
				t.Errorf("%+v", a)
			}
		}
	})
}

// This runs the real script with bash.
func TestReplicaProbeCommand(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("getent"); err != nil {
		t.Skip("the script runs only in Linux images, and needs their getent, timeout and date")
	}
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = open.Close() }()
	conn, err := net.Dial("tcp", open.Addr().String()) // its local port refuses connections, and no other test can listen on it
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	queries := []ProbeQuery{
		{QueryTCP, open.Addr().String(), "two"},
		{QueryTCP, conn.LocalAddr().String(), "two"},
		{QueryResolver, "localhost", ""},
		{QueryResolver, "nosuch.invalid", ""},
	}
	argv := ReplicaProbeCommand(queries)
	out, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).Output()
	if err != nil {
		t.Fatal(err)
	}
	results := ParseProbeResults(string(out))
	if len(results) != len(queries) {
		t.Errorf("%d results for %d probes:\n%s", len(results), len(queries), out)
	}
	p := NewProbeReport("one", "p", queries, results)
	if ok := p.Paths[0]; ok.Error != "" || ok.RTT <= 0 {
		t.Errorf("open port: %+v\n%s", ok, out)
	}
	if refused := p.Paths[1]; !strings.Contains(refused.Error, "refused") {
		t.Errorf("closed port: %+v\n%s", refused, out)
	}
	if p.Names[0].Error != "" || p.Names[1].Error == "" {
		t.Errorf("names: %+v\n%s", p.Names, out)
	}
}
