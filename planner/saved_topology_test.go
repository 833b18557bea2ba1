package planner_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// withSecret returns a topology with a patch that writes a password into a Secret.
func withSecret(t *testing.T, password string) *regions.Topology {
	t.Helper()
	return deployment(t, "cockroachdb", three, promised,
		"patches:", `  - {target: {kind: Secret}, patch: "- {op: add, path: /stringData/password, value: `+password+`}"}`,
		`  - {target: {kind: StatefulSet}, patch: "- {op: add, path: /spec/template/spec/priorityClassName, value: urgent}"}`)
}

// A password in a patch affects neither the saved plan nor its digest. A plan that an earlier version saved with the password still runs,
// and its drift messages do not reveal the password.
func TestSavedTopologyKeepsSecrets(t *testing.T) {
	t.Parallel()
	w := installed(t, withSecret(t, "hunter2"))
	w.image = "B"
	in := w.input()
	saved := planner.Save(planner.Build(in), in)
	file, err := planner.EncodeSaved(saved)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(file), "hunter2") || !strings.Contains(string(file), "urgent") {
		t.Errorf("the password is in the saved plan, or other patches are not:\n%s", file)
	}
	former := strings.Replace(string(file), regions.HiddenValue, "hunter2", 1)
	for name, text := range map[string]string{"now": string(file), "formerly": reseal(former)} {
		s, err := planner.DecodeSaved([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		w.clone().goOnWith(s, "nothing ("+name+")")
		w.topology = withSecret(t, "hunter3")
		if other := w.build(); other.Digest != saved.Digest {
			t.Errorf("%s: the digest depends on the password", name)
		}
		w.topology.Spec.Patches[0].Target.Name = "other"
		_, moved := planner.Continue(s, w.input())
		if !isMoved(moved, "topology", "") {
			t.Errorf("%s: a changed patch target is not detected: %v", name, moved)
		}
		for _, m := range moved {
			if strings.Contains(m.Message, "hunter") {
				t.Errorf("%s: %s", name, m.Message)
			}
		}
		w.topology = withSecret(t, "hunter2")
	}
}
