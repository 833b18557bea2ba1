package fleet

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// denyAfterPlanning adds an admission policy that the plan's pre-checks did not see, and returns the function that removes it.
func (f *fleet) denyAfterPlanning(rule admissionRule) (allow func()) {
	f.do(func() { f.deniedRequests = map[admissionRule]bool{rule: true} })
	return func() { f.do(func() { clear(f.deniedRequests) }) }
}

// If a policy denies retaining a PV or deleting its PVC, the command that the error names works while the policy is still in force.
func TestAdviceAfterDeniedRetention(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	for _, rule := range []admissionRule{{"east", "patch", "persistentvolumes"}, {"east", "delete", "persistentvolumeclaims"}} {
		t.Run("scale-down/"+rule.verb, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(w.with(3, 2, 1), "install")
				c := f.prepare(w, "denied")
				allow := f.denyAfterPlanning(rule)
				assert.Assert(t, strings.HasSuffix(f.failsWith(c), "run `quorate apply --keep-pvc-names`"))
				in := f.input(w, "finish")
				in.LeaveClaims = true
				f.do(func() { in = withPrechecks(f.Fleet, in, planner.Build) })
				f.must(f.command(in, planner.Build(in), "finish"))
				f.settled(w)
				allow()
				f.must(f.discards("delete", f.aside()...))
				volumes, _ := f.disks()
				assert.Equal(t, volumes, 5)
			})
		})
		t.Run("replace/"+rule.verb, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(w, "install")
				c := f.replace(w, bankIn("east", 1), "denied")
				f.denyAfterPlanning(rule)
				assert.Assert(t, strings.HasPrefix(f.failsWith(c), "to cancel the replacement, run `quorate apply`"))
				f.mustApply(w, "cancel")
				f.regrouped(w, 0)
			})
		})
		t.Run("replace-etcd/"+rule.verb, func(t *testing.T) { // its member is removed first, so it cannot be cancelled
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(fiveMembers(), "install")
				c := f.replace(fiveMembers(), bankIn("east", 1), "denied")
				allow := f.denyAfterPlanning(rule)
				next := f.failsWith(c)
				assert.Assert(t, strings.HasSuffix(next, "`quorate replace east/bank-1`") && !strings.Contains(next, "quorate apply"), next)
				allow()
				f.must(f.replace(fiveMembers(), bankIn("east", 1), "finish"))
				f.regrouped(fiveMembers(), 1)
			})
		})
	}
}

// A quota that denies the retained PVC does not block a replacement whose original PVC is already deleted.
func TestQuotaDeniesKeptClaim(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := fiveNodes()
		f.mustApply(w, "install")
		c := f.replace(w, bankIn("east", 1), "replace")
		f.denyAfterPlanning(admissionRule{"east", "create", "persistentvolumeclaims"})
		f.must(c)
		f.regrouped(w, 0)
		listed := f.retained(w)
		assert.Assert(t, len(listed) == 1 && listed[0].Unbound, "%+v", listed)
		f.must(f.discards("delete", listed[0].Name()))
		volumes, _ := f.disks()
		assert.Equal(t, volumes, 5)
	})
}

// A cluster removal or a destroy whose deletes are denied is undone by the `quorate apply` that its error names.
func TestAdviceAfterDeniedDeletion(t *testing.T) {
	t.Parallel()
	w := withSouth(fiveNodes(), 1).and(func(t *regions.Topology) { t.Spec.Rollout.Order = nil })
	for _, resource := range []string{"statefulsets", "services"} {
		for name, begin := range map[string]func(*fleet) *command{
			"cluster-removal": func(f *fleet) *command { return f.prepare(fiveNodes(), "denied") },
			"destroy":         func(f *fleet) *command { return f.destroy(w, "denied", true) },
		} {
			t.Run(name+"/"+resource, func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					f.mustApply(w, "install")
					c := begin(f)
					f.denyAfterPlanning(admissionRule{"south", "delete", resource})
					assert.Assert(t, strings.HasSuffix(f.failsWith(c), "`quorate apply`"))
					f.must(f.prepare(w, "undo"))
					f.regrouped(w, -1)
				})
			})
		}
	}
}
