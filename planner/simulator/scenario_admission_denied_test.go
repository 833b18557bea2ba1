package simulator

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// denyAfterPlanning adds an admission policy that the plan's pre-checks did not see, and returns the function that removes it.
func (f *testSimulator) denyAfterPlanning(rule admissionRule) (allow func()) {
	f.mutateLocked(func() { f.deniedRequests = map[admissionRule]bool{rule: true} })
	return func() { f.mutateLocked(func() { clear(f.deniedRequests) }) }
}

// If a policy denies retaining a PV or deleting its PVC, the command that the error names works while the policy is still in force.
func TestHintWorksAfterDeniedPVRetention(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	rules := []admissionRule{{"east", "patch", "persistentvolumes"}, {"east", "delete", "persistentvolumeclaims"}}
	for _, rule := range sampling.Subset(t, 1, rules) {
		t.Run("scale-down/"+rule.verb, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(w.withReplicas(3, 2, 1), "install")
				c := f.prepareApply(w, "denied")
				allow := f.denyAfterPlanning(rule)
				assert.Assert(t, strings.HasSuffix(f.mustFailAndGetHint(c.withoutReplanning()), "run `quorate apply --keep-pvc-names`"))
				in := f.observeInput(w, "finish")
				in.KeepPVCNames = true
				f.mustRun(f.prepareWithEvidence(in, "finish", planner.Build))
				f.assertConverged(w)
				allow()
				f.mustRun(f.prepareVolumesDelete("delete", f.unusedVolumeNames()...))
				volumes, _ := f.countPVs()
				assert.Equal(t, volumes, 5)
			})
		})
		t.Run("replace/"+rule.verb, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(w, "install")
				c := f.prepareReplace(w, replicaIn("east", 1), "denied")
				f.denyAfterPlanning(rule)
				assert.Assert(t, strings.HasPrefix(f.mustFailAndGetHint(c.withoutReplanning()),
					"to cancel the replacement, run `quorate apply`"))
				f.mustApply(w, "cancel")
				f.assertMembersConverged(w, 0)
			})
		})
		t.Run("replace-etcd/"+rule.verb, func(t *testing.T) { // its member is removed first, so it cannot be cancelled
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(fiveMemberEtcd(), "install")
				c := f.prepareReplace(fiveMemberEtcd(), replicaIn("east", 1), "denied")
				allow := f.denyAfterPlanning(rule)
				next := f.mustFailAndGetHint(c.withoutReplanning())
				assert.Assert(t, strings.HasSuffix(next, "`quorate replace east/bank-1`") && !strings.Contains(next, "quorate apply"), next)
				allow()
				f.mustRun(f.prepareReplace(fiveMemberEtcd(), replicaIn("east", 1), "finish"))
				f.assertMembersConverged(fiveMemberEtcd(), 1)
			})
		})
	}
}

// A quota that denies the retained PVC does not block a replacement whose original PVC is already deleted.
func TestReplaceSucceedsWhenQuotaDeniesRetainedPVC(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveNodeCockroach()
		f.mustApply(w, "install")
		c := f.prepareReplace(w, replicaIn("east", 1), "replace")
		f.denyAfterPlanning(admissionRule{"east", "create", "persistentvolumeclaims"})
		f.mustRun(c)
		f.assertMembersConverged(w, 0)
		listed := f.listRetainedVolumes(w)
		assert.Assert(t, len(listed) == 1 && listed[0].Unbound, "%+v", listed)
		f.mustRun(f.prepareVolumesDelete("delete", listed[0].Name()))
		volumes, _ := f.countPVs()
		assert.Equal(t, volumes, 5)
	})
}

// A cluster removal or a destroy whose deletes are denied is undone by the `quorate apply` that its error names.
func TestHintWorksAfterDeniedDeletion(t *testing.T) {
	t.Parallel()
	w := withFourthRegion(fiveNodeCockroach(), 1).withEdit(func(t *regions.Topology) { t.Spec.Rollout.Order = nil })
	for _, resource := range []string{"statefulsets", "services"} {
		for name, begin := range map[string]func(*testSimulator) *preparedRun{
			"cluster-removal": func(f *testSimulator) *preparedRun { return f.prepareApply(fiveNodeCockroach(), "denied") },
			"destroy":         func(f *testSimulator) *preparedRun { return f.prepareDestroy(w, "denied", true) },
		} {
			t.Run(name+"/"+resource, func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					f.mustApply(w, "install")
					c := begin(f)
					f.denyAfterPlanning(admissionRule{"south", "delete", resource})
					assert.Assert(t, strings.HasSuffix(f.mustFailAndGetHint(c.withoutReplanning()), "`quorate apply`"))
					f.mustRun(f.prepareApply(w, "undo"))
					f.assertMembersConverged(w, -1)
				})
			})
		}
	}
}
