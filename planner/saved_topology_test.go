package planner_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// topologyWithSecretPatch returns a topology with a patch that writes a password into a Secret.
func topologyWithSecretPatch(t *testing.T, password string) *regions.Topology {
	t.Helper()
	return mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal,
		"patches:", `  - {target: {kind: Secret}, patch: "- {op: add, path: /stringData/password, value: `+password+`}"}`,
		`  - {target: {kind: StatefulSet}, patch: "- {op: add, path: /spec/template/spec/priorityClassName, value: urgent}"}`)
}

// A password in a patch affects neither the saved plan nor its digest. A plan that an earlier version saved with the password still runs,
// and its drift messages do not reveal the password.
func TestSavedPlanRedactsSecretPatches(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, topologyWithSecretPatch(t, "hunter2"))
	w.image = "B"
	in := w.buildInput()
	saved := planner.Save(planner.Build(in), in)
	file, err := planner.EncodeSaved(saved)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(file), "hunter2") || !strings.Contains(string(file), "urgent") {
		t.Errorf("the password is in the saved plan, or other patches are not:\n%s", file)
	}
	previous := strings.Replace(string(file), regions.RedactedValue, "hunter2", 1)
	for name, text := range map[string]string{"now": string(file), "formerly": recomputeChecksum(previous)} {
		s, err := planner.DecodeSaved([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		w.clone().resumeSavedPlan(s, "nothing ("+name+")")
		w.topology = topologyWithSecretPatch(t, "hunter3")
		if other := w.buildPlan(); other.Digest != saved.Digest {
			t.Errorf("%s: the digest depends on the password", name)
		}
		w.topology.Spec.Patches[0].Target.Name = "other"
		_, drift := planner.ReplanSaved(s, w.buildInput())
		if !hasDrift(drift, "topology", "") {
			t.Errorf("%s: a changed patch target is not detected: %v", name, drift)
		}
		for _, m := range drift {
			if strings.Contains(m.Message, "hunter") {
				t.Errorf("%s: %s", name, m.Message)
			}
		}
		w.topology = topologyWithSecretPatch(t, "hunter2")
	}
}
