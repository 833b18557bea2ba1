package stub

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// corefileCorpus returns inputs for the fuzz and property tests.
func corefileCorpus() []string {
	return []string{
		"", kubeadmCorefile, aksCorefile, strings.ReplaceAll(kubeadmCorefile, "\n", "\r\n"), strings.TrimSuffix(kubeadmCorefile, "\n"),
		byteOrderMark + kubeadmCorefile,
		"# a comment\n", "example.org {\n  file \"db zone\" {\n    x \"a \\\" }\" # c\n  }\n}\n",
		"(s) {\n  log\n}\nexample.net:5353 dns://x {\n  import s # x\n}", "import a/*\nimport b\n", "{$X}:53 {\n  whoami\n}\n",
		"a.org,\nb.org {\n  whoami\n}\n# quorate:begin shop 12\n# quorate:end shop\n", ". {\n  log\n}\n#quorate:begin\n", "x\r",
		".:53 {\n}\n  # quorate:begin bank 0", "a , b, \"\" c {\n}\n", "a#b c {\n}\n", ". {\r\n errors\r\n}",
	}
}

// assertInsertRemoveRoundTrip checks that insertion is idempotent and that removal restores the original bytes.
func assertInsertRemoveRoundTrip(t interface{ Fatalf(string, ...any) }, text string, e, other Entry) {
	edit, err := Plan(corefileInput(text, e))
	if err != nil || edit.Refusal != nil || edit.State != Absent {
		return
	}
	again, err := Plan(corefileInput(edit.After, e))
	if err != nil || again.State != Present || again.HasChanges() || again.After != edit.After {
		t.Fatalf("inserted twice: %v %s\n%q", err, again.State, edit.After)
	}
	both, err := Plan(corefileInput(edit.After, other))
	if err != nil || both.Refusal != nil {
		return // the second zone has a conflict
	}
	for _, order := range [][]Entry{{e, other}, {other, e}} {
		current := both.After
		for _, entry := range order {
			in := corefileInput(current, entry)
			in.Remove = true
			removed, err := Plan(in)
			if err != nil || removed.Refusal != nil {
				t.Fatalf("%v %v\n%q", err, removed.Refusal, current)
			}
			current = removed.After
		}
		if current != text {
			t.Fatalf("removed:\n%q\nwas:\n%q", current, text)
		}
	}
}

func shopEntry(t testing.TB) Entry {
	e := mustDelegationEntry(t, "10.96.0.77")
	e.Deployment, e.Zone = "shop", "shop.example.com."
	e.Domains[0].Names = []string{e.Zone}
	return e
}

func TestInsertThenRemoveRestoresCorefile(t *testing.T) {
	t.Parallel()
	e, other := mustDelegationEntry(t, "10.96.0.53"), shopEntry(t)
	for _, text := range corefileCorpus() {
		assertInsertRemoveRoundTrip(t, text, e, other)
	}
	if edit := mustPlan(t, corefileInput(strings.ReplaceAll(kubeadmCorefile, "\n", "\r\n"), e)); strings.Count(edit.After,
		"\n") != strings.Count(edit.After, "\r\n") {
		t.Errorf("line ends are mixed:\n%q", edit.After)
	}
	rapid.Check(t, func(rt *rapid.T) {
		pieces := rapid.SliceOfN(rapid.SampledFrom(append(corefileCorpus(), "\n", "\r\n", " ", "#", "}", "{", "\"")), 0, 6).Draw(rt,
			"pieces")
		assertInsertRemoveRoundTrip(rt, strings.Join(pieces, ""), e, other)
	})
}

func FuzzCorefile(f *testing.F) {
	for _, text := range corefileCorpus() {
		f.Add(text)
	}
	e, other := mustDelegationEntry(f, "10.96.0.53"), shopEntry(f)
	f.Fuzz(func(t *testing.T, text string) {
		assertInsertRemoveRoundTrip(t, text, e, other)
	})
}

func FuzzStubDomains(f *testing.F) {
	for _, text := range []string{
		"", "{}", `{"a":["1.1.1.1"]}`, "{\n \"a\" : [ ] ,\"b\":[{}]\n}\n", `{"\u0061":1}`, `{"a":{"b":[1,2,"}"]}}`,
	} {
		f.Add(text)
	}
	e := mustDelegationEntry(f, "10.96.0.53")
	f.Fuzz(func(t *testing.T, text string) {
		edit, err := Plan(kubeDNSInput(e, map[string]string{StubDomainsKey: text}, nil))
		if err != nil || edit.Refusal != nil {
			return
		}
		applied := kubeDNSInput(e, map[string]string{StubDomainsKey: edit.After},
			map[string]string{edit.Annotation.Key: edit.Annotation.After})
		if again := mustPlan(t, applied); again.State != Present || again.HasChanges() {
			t.Fatalf("%q: %+v", text, again)
		}
		applied.Remove = true
		if removed := mustPlan(t, applied); removed.Exists && removed.After != text || !removed.Exists && strings.TrimSpace(text) != "" {
			t.Fatalf("%q came back as %q", text, removed.After)
		}
	})
}

func FuzzValues(f *testing.F) {
	for _, text := range []string{"", "{}", "a: 1\ncorefile: |\n  . {\n  }\nb: 2\n", `{"corefile":". {\n}\n"}`, "corefile: 'x'\n"} {
		f.Add(text, kubeadmCorefile)
	}
	f.Fuzz(func(t *testing.T, text, corefile string) {
		out, err := setCorefileInValues(text, corefile)
		if err != nil {
			return
		}
		if got, given, err := corefileFromValues(out); err != nil || !given || got != corefile {
			t.Fatalf("%v %q", err, out)
		}
	})
}
