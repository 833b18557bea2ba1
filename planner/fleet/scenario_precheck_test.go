package fleet

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const writeDenied = "write-denied"

// denyRequests replaces all admission policies with one in the given cluster. Each rule is a verb and a resource.
func (f *fleet) denyRequests(cluster string, rules ...string) {
	f.do(func() {
		clear(f.deniedRequests)
		for _, rule := range rules {
			verb, resource, _ := strings.Cut(rule, " ")
			f.deniedRequests[admissionRule{cluster, verb, resource}] = true
		}
	})
}

// prechecked prepares a command as the CLI does, with dry runs of its destructive writes.
func (f *fleet) prechecked(w wanted, id string, build func(planner.Input) *planner.Plan) *command {
	f.t.Helper()
	in := f.input(w, id)
	f.do(func() { in = withPrechecks(f.Fleet, in, build) })
	return f.command(in, build(in), id)
}

func (f *fleet) declaringLost(w wanted, id regions.ReplicaID, run string) *command {
	f.t.Helper()
	in := f.input(w, run)
	in.DeclaredLost = id
	in, plan := f.Replace(in, id)
	return f.command(in, plan, run)
}

// setReady makes replicas fail or pass their readiness probe, with their volumes intact.
func (f *fleet) setReady(ready bool, ids ...regions.ReplicaID) {
	f.do(func() {
		for _, id := range ids {
			f.clusters[id.Cluster].pods[id.Pod()].ready = ready
			f.clusters[id.Cluster].touch()
		}
		f.lastForeignChange = f.now()
	})
	time.Sleep(time.Minute)
}

func TestAdmissionIsCheckedBeforeTheFirstIrreversibleStep(t *testing.T) {
	seven, five, east := sevenNodes(), fiveNodes(), bankIn("east", 1)
	refusedBy := func(from wanted, cluster string, prepare func(*fleet) *command, rules ...string) func(*fleet) {
		return func(f *fleet) {
			f.opts.sized = true
			f.mustApply(from, "install")
			for _, rule := range rules {
				f.denyRequests(cluster, rule)
				f.isRefused(prepare(f), writeDenied)
			}
			f.denyRequests(cluster, "create secrets")
			f.must(prepare(f))
		}
	}
	apply := func(w wanted) func(*fleet) *command { return func(f *fleet) *command { return f.prepare(w, "apply") } }
	destroy := func(f *fleet) *command {
		return f.prechecked(five, "destroy", func(in planner.Input) *planner.Plan { return planner.BuildDestroy(in, true) })
	}
	const deletePVC, patchPV, deleteSet = "delete persistentvolumeclaims", "patch persistentvolumes", "delete statefulsets"
	scenarios(t, map[string]func(*fleet){
		"scale-down":      refusedBy(seven, "north", apply(five), deletePVC, patchPV, "patch statefulsets"),
		"cluster removal": refusedBy(withSouth(five, 1), "south", apply(five), deletePVC, deleteSet, "delete services"),
		"expansion":       refusedBy(five, "north", apply(five.sized("2Gi")), deleteSet, "create statefulsets"),
		"destroy":         refusedBy(five, "north", destroy, deleteSet, deletePVC, "delete services"),
		"replace": refusedBy(five, "east", func(f *fleet) *command { return f.replace(five, east, "replace") },
			deletePVC, patchPV, "delete pods", "create persistentvolumeclaims", "create pods"),
		"destroy with a retained volume": func(f *fleet) {
			f.mustApply(seven, "install")
			f.mustApply(five, "scale-down")
			f.denyRequests("north", patchPV)
			f.isRefused(destroy(f), writeDenied)
		},
		"replace, skipping the controller's writes": func(f *fleet) {
			f.mustApply(five, "install")
			f.denyRequests("east", "create pods")
			in := f.input(five, "skip")
			in.SkipControllerChecks = true
			_, plan := f.Replace(in, east)
			assert.Check(f.t, len(plan.Refusals) == 0, "%v", plan.Refusals)
		},
	})
}

// --keep-pvc-names finishes a scale-down whose PVC deletions are denied, whether the policy was added before or during the run.
func TestLeaveClaimsUnderAnAdmissionPolicy(t *testing.T) {
	leavesClaims := func(late bool) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(sevenNodes(), "install")
			c := f.prepare(fiveNodes(), "planned before the policy")
			f.denyRequests("east", "delete persistentvolumeclaims")
			if late {
				assert.Check(f.t, strings.Contains(f.nextStepOf(c), "--keep-pvc-names"))
			}
			f.isRefused(f.prepare(fiveNodes(), "refused"), writeDenied)
			f.must(f.leavingClaims(fiveNodes(), "leave"))
			f.regrouped(fiveNodes(), 2)
			f.look(func() {
				assert.Check(f.t, len(f.clusters["east"].record.Left) == 1 && len(f.clusters["north"].record.Left) == 0)
			})
		}
	}
	scenarios(t, map[string]func(*fleet){"before": leavesClaims(false), "during": leavesClaims(true)})
}

func TestQuotaIsCheckedBeforeTheFirstIrreversibleStep(t *testing.T) {
	const gib = 1 << 30
	five, east := fiveNodes(), bankIn("east", 1) // east has two PVCs of 1Gi
	installed := func(w wanted, scenario func(*fleet)) func(*fleet) {
		return func(f *fleet) { f.opts.sized = true; f.mustApply(w, "install"); scenario(f) }
	}
	limit := func(f *fleet, bytes, claims int64) {
		f.do(func() { f.clusters["east"].admission.quota, f.claimLimits["east"] = bytes, claims })
	}
	scenarios(t, map[string]func(*fleet){
		"replace": installed(five, func(f *fleet) {
			limit(f, 3*gib-1, 0)
			f.isRefused(f.replace(five, east, "size"), "no-room")
			limit(f, 0, 2)
			f.isRefused(f.replace(five, east, "count"), "no-room")
			limit(f, 3*gib, 3)
			f.must(f.replace(five, east, "fits"))
			f.regrouped(five, 1)
		}),
		"a lost volume needs no quota": installed(five, func(f *fleet) {
			limit(f, 2*gib, 2)
			f.losesVolume(east)
			f.must(f.replace(five, east, "fits"))
		}),
		"a retained PVC requests the capacity of its PV": installed(sevenNodes(), func(f *fleet) {
			limit(f, 3*gib, 3)
			assert.Check(f.t, len(f.prepare(five, "fits").plan.Refusals) == 0)
			f.do(func() { c := f.clusters["east"]; c.claims[c.claimName(bankIn("east", 2))].capacity = "20Gi"; c.touch() })
			f.isRefused(f.prepare(five, "larger"), "no-room")
		}),
		"replicas that are added after a removal": installed(sevenNodes().with(2, 2, 3), func(f *fleet) {
			limit(f, 0, 2)
			f.isRefused(f.prepare(sevenNodes(), "moved"), "no-room")
		}),
	})
}

// One replica of each region is down, so some ranges have no quorum although the database still lists its nodes.
func TestReplaceWithoutQuorum(t *testing.T) {
	w, east := want(imageOne), bankIn("east", 2)
	others := []regions.ReplicaID{bankIn("west", 2), bankIn("north", 2)}
	eastIsDown := func(scenario func(*fleet)) func(*fleet) {
		return func(f *fleet) { f.mustApply(w, "install"); f.setReady(false, east); scenario(f) }
	}
	discarded := func(f *fleet) (retired bool) {
		f.look(func() { retired = len(f.clusters["east"].keptClaims) > 0 })
		return retired
	}
	scenarios(t, map[string]func(*fleet){
		"an intact volume is refused unless declared lost": eastIsDown(func(f *fleet) {
			f.setReady(false, others...)
			f.isRefused(f.replace(w, east, "intact"), "replicas-down")
			_ = f.declaringLost(w, east, "declared").execute() // the decommission may wait for the other replicas
			assert.Check(f.t, discarded(f), f.tail())
		}),
		"a PV whose node is gone may be intact": eastIsDown(func(f *fleet) {
			f.spoils(east, func(v *volume) { v.nodeGone = "gone" })
			f.setReady(false, others...)
			f.isRefused(f.replace(w, east, "node gone"), "replicas-down")
		}),
		"a lost PV needs no declaration": eastIsDown(func(f *fleet) {
			f.losesVolume(east)
			f.setReady(false, others...)
			assert.Check(f.t, len(f.replace(w, east, "lost").plan.Refusals) == 0)
		}),
		"the quorum is lost after planning": eastIsDown(func(f *fleet) {
			c := f.replace(w, east, "planned with a quorum")
			f.setReady(false, others...)
			assert.Check(f.t, c.execute() != nil && !discarded(f), f.tail())
			f.isRefused(f.replace(w, east, "resumed"), "replicas-down")
			f.setReady(true, others...)
			f.must(f.replace(w, east, "with a quorum again"))
			f.regrouped(w, 1)
		}),
		"destroy needs no quorum, even after an interrupted replacement": func(f *fleet) {
			f.mustApply(w, "install")
			f.killedWhen(f.replace(w, bankIn("east", 0), "killed"), func() bool { return len(f.clusters["east"].going) > 0 })
			f.setReady(false, append(others, east)...)
			f.must(f.prechecked(w, "destroy", func(in planner.Input) *planner.Plan { return planner.BuildDestroy(in, false) }))
		},
	})
}

// The PVC of an interrupted replacement is terminating. An apply suggests finishing the replacement, not discarding the volume.
func TestApplyAfterAnInterruptedReplacement(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, east := fiveNodes(), bankIn("east", 1)
		f.mustApply(w, "install")
		f.killedWhen(f.replace(w, east, "killed"), func() bool { return len(f.clusters["east"].going) > 0 })
		plan := f.prepare(w, "apply").plan
		assert.DeepEqual(t, plan.ToReplace, []regions.ReplicaID{east})
		assert.Check(t, !strings.Contains(strings.Join(plan.Notes, "\n"), "--discard-volume"), plan.Notes)
	})
}
