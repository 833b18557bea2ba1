package stub

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

func TestAKSCustomConfigMap(t *testing.T) {
	t.Parallel()
	in := Input{
		Flavour: AKS, Entry: mustDelegationEntry(t, "10.96.0.53"),
		Main: Config{Object: "ConfigMap coredns", Data: map[string]string{CorefileKey: aksCorefile}},
		// .override keys extend the root zone's block.
		Custom: Config{
			Object: "ConfigMap coredns-custom",
			Data: map[string]string{
				"log.override": "log\nforward bank.db.example.com 1.1.1.1",
				"other.server": "example.org:53 {\n  whoami\n}\n",
			},
		},
	}
	edit := mustPlan(t, in)
	if edit.Key != "quorate-bank.server" || edit.Existed || !edit.Exists || !edit.HasChanges() || edit.State != Absent ||
		!strings.HasPrefix(edit.After, "# quorate:begin bank ") {
		t.Fatalf("%+v", edit)
	}
	before := maps.Clone(in.Custom.Data)
	in.Custom.Data[edit.Key] = edit.After
	if edit := mustPlan(t, in); edit.State != Present || edit.HasChanges() {
		t.Errorf("%+v", edit)
	}
	in.Remove = true
	if edit := mustPlan(t, in); edit.Exists || !edit.HasChanges() {
		t.Errorf("%+v", edit)
	}
	in.Remove, in.Custom.Data = false, before
	in.Custom.Data["other.server"] = "bank.db.example.com:53 {\n  whoami\n}\n"
	if edit := mustPlan(t, in); edit.State != Foreign || !strings.Contains(edit.Refusal.Error(), "coredns-custom other.server, line 1") {
		t.Errorf("%+v", edit)
	}
	in.Custom.Data = nil // the ConfigMap does not exist
	if edit := mustPlan(t, in); edit.State != Absent || !edit.HasChanges() {
		t.Errorf("%+v", edit)
	}
}

func TestEKSValuesChangeOnlyCorefile(t *testing.T) {
	t.Parallel()
	e := mustDelegationEntry(t, "10.96.0.53")
	want := mustPlan(t, corefileInput(kubeadmCorefile, e)).After
	encoded, err := json.Marshal(kubeadmCorefile)
	if err != nil {
		t.Fatal(err)
	}
	yamlFile := "# ours\nreplicaCount:   3 # three\n" + formatCorefileYAML(kubeadmCorefile) + "\nresources: {limits: {memory: 170Mi}}\n"
	for name, test := range map[string]struct{ text, head, tail string }{
		"empty": {"", `{"corefile": "`, "\"}\n"},
		"json": {
			`{"replicaCount":3, "corefile" : ` + string(encoded) + ` , "x":{"y": 1.50}}`, `{"replicaCount":3, "corefile" : "`,
			`" , "x":{"y": 1.50}}`,
		},
		"json without": {"{\n  \"replicaCount\": 3\n}\n", "{\n  \"replicaCount\": 3,\n  \"corefile\": \"", "\"\n}\n"},
		"yaml": {
			yamlFile, "# ours\nreplicaCount:   3 # three\ncorefile: |2\n  .:53 {\n", "\nresources: {limits: {memory: 170Mi}}\n",
		},
		"yaml without":    {"replicaCount: 3", "replicaCount: 3\ncorefile: |2\n  .:53 {\n", "  # quorate:end bank\n"},
		"yaml, in quotes": {"corefile: " + string(encoded) + "\nreplicaCount: 3\n", "corefile: |2\n  .:53 {\n", "\nreplicaCount: 3\n"},
	} {
		in := Input{
			Flavour: EKS, Entry: e, Main: Config{Object: "the values", Data: map[string]string{
				ValuesKey:   test.text,
				CorefileKey: kubeadmCorefile,
			}},
		}
		edit := mustPlan(t, in)
		got, _, err := corefileFromValues(edit.After)
		if err != nil || got != want || !strings.HasPrefix(edit.After, test.head) || !strings.HasSuffix(edit.After, test.tail) {
			t.Errorf("%s: %v\n%s", name, err, edit.After)
		}
		in.Main.Data[ValuesKey] = edit.After
		if again := mustPlan(t, in); again.State != Present || again.HasChanges() {
			t.Errorf("%s, again: %+v", name, again)
		}
		in.Remove = true
		if got, _, err := corefileFromValues(mustPlan(t, in).After); err != nil || got != kubeadmCorefile {
			t.Errorf("%s, removed: %v\n%s", name, err, got)
		}
	}
	live := Input{Flavour: EKS, Entry: e, Main: Config{Object: "the cluster", Data: map[string]string{CorefileKey: want}}}
	if edit := mustPlan(t, live); edit.State != Present || edit.HasChanges() {
		t.Errorf("an add-on that has the entry: %+v", edit)
	}
	if live.Remove = true; !mustPlan(t, live).HasChanges() {
		t.Error("the entry cannot be removed from a live add-on")
	}
	var output strings.Builder
	for _, text := range []string{"{", "corefile: 3\n", "[1]"} {
		in := Input{Flavour: EKS, Entry: e, Main: Config{Object: "the values", Data: map[string]string{ValuesKey: text}}}
		_, err := Plan(in)
		if err == nil {
			t.Errorf("%q: no error", text)
		}
		fmt.Fprintf(&output, "%q: %v\n", text, err)
	}
	golden.Assert(t, output.String(), "errors-eks.golden")
}

func kubeDNSInput(e Entry, data, annotations map[string]string) Input {
	return Input{Flavour: KubeDNS, Entry: e, Main: Config{Object: "ConfigMap kube-dns", Data: data, Annotations: annotations}}
}

func TestKubeDNSPreservesOtherStubDomains(t *testing.T) {
	t.Parallel()
	e := mustDelegationEntry(t, "10.96.0.53", "10.96.0.54")
	const ours = `"bank.db.example.com": ["10.96.0.53", "10.96.0.54"]`
	for before, after := range map[string]string{
		"":                                   "{" + ours + "}",
		"{}":                                 "{" + ours + "}",
		"{ }\n":                              "{" + ours + " }\n",
		`{"a.com":["1.2.3.4"]}`:              `{"a.com":["1.2.3.4"],` + ours + "}",
		"{\n  \"a.com\" : [\"1.2.3.4\"]\n}":  "{\n  \"a.com\" : [\"1.2.3.4\"],\n  " + ours + "\n}",
		"{\"a\":[\"1.1.1.1\"],\n \"b\":[] }": "{\"a\":[\"1.1.1.1\"],\n \"b\":[]," + ours + " }",
	} {
		data := map[string]string{}
		if before != "" {
			data[StubDomainsKey] = before
		}
		edit := mustPlan(t, kubeDNSInput(e, data, nil))
		if edit.After != after || edit.State != Absent || !edit.HasChanges() || edit.Refusal != nil {
			t.Errorf("%q: %+v", before, edit)
		}
		applied := kubeDNSInput(e, map[string]string{StubDomainsKey: edit.After},
			map[string]string{edit.Annotation.Key: edit.Annotation.After})
		if again := mustPlan(t, applied); again.State != Present || again.HasChanges() {
			t.Errorf("%q, again: %+v", before, again)
		}
		other := applied
		other.Entry = mustDelegationEntry(t, "10.96.0.99")
		if moved := mustPlan(t, other); moved.State != Outdated || !strings.Contains(moved.After, `["10.96.0.99"]`) {
			t.Errorf("%q, moved: %+v", before, moved)
		}
		applied.Remove = true
		if removed := mustPlan(t, applied); removed.After != before || removed.Exists != (before != "") || removed.Annotation.After != "" {
			t.Errorf("%q, removed: %+v", before, removed)
		}
	}
}

func TestKubeDNSFormatsNonDefaultPort(t *testing.T) {
	t.Parallel()
	edit := mustPlan(t, kubeDNSInput(mustDelegationEntry(t, "10.96.0.53:5353", "10.96.0.54", "fd00::53"), nil, nil))
	if want := `{"bank.db.example.com": ["10.96.0.53:5353", "10.96.0.54", "fd00::53"]}`; edit.After != want || edit.Refusal != nil {
		t.Errorf("got %s %v", edit.After, edit.Refusal)
	}
}

func TestKubeDNSRefusals(t *testing.T) {
	t.Parallel()
	e := mustDelegationEntry(t, "10.96.0.53")
	chain, err := ForwardingChainEntry(bankChainInput(), "use1")
	if err != nil {
		t.Fatal(err)
	}
	first := mustPlan(t, kubeDNSInput(e, map[string]string{StubDomainsKey: "{}"}, nil))
	annotations := map[string]string{first.Annotation.Key: first.Annotation.After}
	var output strings.Builder
	for _, test := range []struct {
		name    string
		in      Input
		state   State
		refused bool
	}{
		{"foreign", kubeDNSInput(e, map[string]string{StubDomainsKey: "{\n\"bank.db.example.com\": [\"9.9.9.9\"]}"}, nil), Foreign, true},
		{"below", kubeDNSInput(e, map[string]string{StubDomainsKey: `{"use1.bank.db.example.com": ["9.9.9.9"]}`}, nil), Foreign, true},
		{
			"edited", kubeDNSInput(e, map[string]string{StubDomainsKey: strings.Replace(first.After, "53", "99", 1)}, annotations),
			Edited, true,
		},
		{"gone", kubeDNSInput(e, map[string]string{StubDomainsKey: "{}"}, annotations), Absent, false},
		{"chain", kubeDNSInput(chain, nil, nil), Absent, true},
		{"port", kubeDNSInput(mustDelegationEntry(t, "10.96.0.53:5353"), nil, nil), Absent, false},
		{"port of an IPv6 address", kubeDNSInput(mustDelegationEntry(t, "[fd00::53]:5353"), nil, nil), Absent, true},
	} {
		edit := mustPlan(t, test.in)
		if edit.State != test.state || (edit.Refusal != nil) != test.refused {
			t.Errorf("%s: %s %v", test.name, edit.State, edit.Refusal)
		}
		if edit.Refusal != nil {
			fmt.Fprintf(&output, "%s: %v\n", test.name, edit.Refusal)
		}
	}
	for _, text := range []string{"{", "[]", `{"a":1,"a":2}`, "{} x"} {
		_, err := Plan(kubeDNSInput(e, map[string]string{StubDomainsKey: text}, nil))
		if err == nil {
			t.Errorf("%q: no error", text)
		}
		fmt.Fprintf(&output, "%q: %v\n", text, err)
	}
	golden.Assert(t, output.String(), "errors-kube-dns.golden")
}

func TestEKSValuesPreserveFormatting(t *testing.T) {
	t.Parallel()
	const block = "  .:53 {\n    errors\n  }\n"
	in := Input{Flavour: EKS, Entry: mustDelegationEntry(t, "10.96.0.53"), Main: Config{Object: "the values", Data: map[string]string{}}}
	for _, text := range []string{
		"# ours\nreplicaCount: 3\ncorefile: | # ours, too\n" + block + "\n# three\nresources: {}\n",
		"corefile: |+\n" + block + "\n\nreplicaCount: 3\n", "corefile: |-\n" + block + "\n\n",
		"corefile: |4\n    .:53 {\n      errors\n    }",
		"replicaCount: 3\r\ncorefile: |\r\n  .:53 {\r\n\r\n  }\r\nresources: {}\r\n",
	} {
		in.Main.Data[ValuesKey], in.Remove = text, false
		with := mustPlan(t, in).After
		in.Main.Data[ValuesKey], in.Remove = with, true
		removed := mustPlan(t, in)
		if removed.After != text || !strings.Contains(with, "bank.db.example.com") {
			t.Errorf("%q became %q and then %q", text, with, removed.After)
		}
		if len(removed.Notes) != 1 { // a note that the corefile key remains
			t.Errorf("notes: %q", removed.Notes)
		}
	}
	in.Main.Data[ValuesKey], in.Remove = "corefile: \".:53 {\\n}\\n\" # ours\n", false
	if edit, err := Plan(in); err == nil {
		t.Errorf("a comment is lost: %q", edit.After)
	}
}

func TestRestartNeededWithoutReloadPlugin(t *testing.T) {
	for plugin, restart := range map[string]bool{"    reload\n": false, "    reload 30s 10s\n": false, "    reload 0s\n": true, "": true} {
		entry, err := DelegationEntry(bankTopology(), []netip.AddrPort{mustParseServer("10.0.0.53")})
		if err != nil {
			t.Fatal(err)
		}
		main := Config{Object: "coredns", Data: map[string]string{CorefileKey: strings.Replace(kubeadmCorefile, "    reload\n", plugin, 1)}}
		for _, remove := range []bool{false, true} {
			edit, err := Plan(Input{Flavour: Corefile, Entry: entry, Main: main, Remove: remove})
			if err != nil || edit.Restart != restart {
				t.Errorf("%q, remove %t: %t, %v", plugin, remove, edit.Restart, err)
			}
		}
	}
}
