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

func TestNetworkVerdicts(t *testing.T) {
	t.Parallel()
	asked := []Question{
		{AskTCP, "10.2.0.4:26257", "two"},
		{AskTCP, "10.2.0.4:8080", "two"},
		{AskName, "kubernetes.default.svc", ""},
		{AskAuthority, "10.0.0.53:53/join-0.db.example.com", ""},
	}
	good := func() []Answer {
		return []Answer{
			{AskTCP, "10.2.0.4:26257", 30 * time.Millisecond, ""},
			{AskTCP, "10.2.0.4:8080", 31400 * time.Microsecond, ""},
			{AskName, "kubernetes.default.svc", 0, ""},
			{AskAuthority, "10.0.0.53:53/join-0.db.example.com", 0, ""},
		}
	}
	var said strings.Builder
	for _, test := range []struct {
		name  string
		probe func() *Probe
		want  []string
	}{
		{"not probed", func() *Probe { return nil }, nil},
		{"all well", func() *Probe { return Learned("one", "p", asked, good()) }, nil},
		{"a silent port", func() *Probe {
			answers := good()
			answers[1].Error = "i/o timeout"
			return Learned("one", "p", asked, answers)
		}, []string{"one/network failed"}},
		{"no answer of the probe", func() *Probe { return Learned("one", "p", asked, good()[1:]) }, []string{"one/network failed"}},
		{"no cluster DNS", func() *Probe {
			answers := good()
			answers[2].Error, answers[3].Error = "no such host", "it answers REFUSED"
			return Learned("one", "p", asked, answers)
		}, []string{"one/pod-dns failed", "one/pod-dns failed"}},
		{"no pod", func() *Probe { return &Probe{Problem: "no image", Mend: "x"} }, []string{"one/network failed"}},
		{"no bash", func() *Probe { return &Probe{Problem: "no bash", Mend: "x", Doubt: true} }, []string{"one/network warning"}},
	} {
		sites := sound()
		sites[0].Probe = test.probe()
		found := Judge(Settings{ZoneLabels: true, Flat: true}, sites)
		compare(t, &said, test.name, found, test.want)
		told := slices.ContainsFunc(found, func(f Finding) bool { return f.Check == "network" && strings.Contains(f.Message, "31 ms") })
		if told != (test.name == "all well" || test.name == "no cluster DNS") {
			t.Errorf("%s: round-trip time reported: %t; %+v", test.name, told, found)
		}
	}
	golden.Assert(t, said.String(), "findings-network.golden")
}

// Other output of the image is ignored.
func TestAnswersSurviveTheirLines(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		one := rapid.Custom(func(t *rapid.T) Answer {
			a := Answer{
				Kind:   rapid.SampledFrom([]string{AskTCP, AskName, AskAuthority}).Draw(t, "kind"),
				Target: rapid.StringMatching(`[a-z0-9:\[\]./-]{1,30}`).Draw(t, "target"),
			}
			if rapid.Bool().Draw(t, "well") {
				a.RTT = time.Duration(rapid.Int64Range(0, 1<<40).Draw(t, "us")) * time.Microsecond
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
		if got := ReadAnswers(text.String()); !slices.Equal(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

func FuzzReadAnswers(f *testing.F) {
	f.Add("tcp\t10.0.0.1:1\tok\t17\nname\tx\tfailed\tno\n")
	f.Add("tcp\t\tok\t-1\n\t\t\t\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, a := range ReadAnswers(text) {
			if a.RTT < 0 || a.Error != "" && a.RTT != 0 {
				t.Errorf("%+v", a)
			}
		}
	})
}

// This runs the real script with bash.
func TestReplicaCommand(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Fatal("this test needs bash, as `make` does")
	}
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = closed.Close()
	defer func() { _ = open.Close() }()
	asked := []Question{
		{AskTCP, open.Addr().String(), "two"},
		{AskTCP, closed.Addr().String(), "two"},
		{AskName, "localhost", ""},
		{AskName, "nosuch.invalid", ""},
	}
	argv := ReplicaCommand(asked)
	out, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).Output()
	if err != nil {
		t.Fatal(err)
	}
	answers := ReadAnswers(string(out))
	if len(answers) != len(asked) {
		t.Errorf("%d results for %d probes:\n%s", len(answers), len(asked), out)
	}
	p := Learned("one", "p", asked, answers)
	if ok := p.Paths[0]; ok.Error != "" || ok.RTT <= 0 || ok.RTT > time.Second {
		t.Errorf("open port: %+v\n%s", ok, out)
	}
	if refused := p.Paths[1]; !strings.Contains(refused.Error, "refused") {
		t.Errorf("closed port: %+v\n%s", refused, out)
	}
	if p.Names[0].Error != "" || p.Names[1].Error == "" {
		t.Errorf("names: %+v\n%s", p.Names, out)
	}
}
