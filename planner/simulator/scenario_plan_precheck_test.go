package simulator

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const codeWriteDenied = "write-denied"

// denyRequests replaces all admission policies with one in the given cluster. Each rule is a verb and a resource.
func (f *testSimulator) denyRequests(cluster string, rules ...string) {
	f.mutateLocked(func() {
		clear(f.deniedRequests)
		for _, rule := range rules {
			verb, resource, _ := strings.Cut(rule, " ")
			f.deniedRequests[admissionRule{cluster, verb, resource}] = true
		}
	})
}

// prepareWithPrechecks prepares a command as the CLI does, with dry runs of its destructive writes.
func (f *testSimulator) prepareWithPrechecks(w testTopology, id string, build func(planner.Input) *planner.Plan) *preparedRun {
	f.t.Helper()
	return f.prepareWithEvidence(f.observeInput(w, id), id, build)
}

func (f *testSimulator) prepareReplaceDeclaringLost(w testTopology, id regions.ReplicaID, run string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, run)
	in.DeclaredLost = id
	in, plan := f.Replace(in, id)
	return f.preparePlan(in, plan, run)
}

// setReadiness makes replicas fail or pass their readiness probe, with their volumes intact.
func (f *testSimulator) setReadiness(ready bool, ids ...regions.ReplicaID) {
	f.mutateLocked(func() {
		for _, id := range ids {
			f.clusters[id.Cluster].pods[id.Pod()].ready = ready
			f.clusters[id.Cluster].recordChange()
		}
		f.lastExternalChange = f.now()
	})
	time.Sleep(time.Minute)
}

func TestAdmissionIsCheckedBeforeTheFirstIrreversibleStep(t *testing.T) {
	seven, five, east := sevenNodeCockroach(), fiveNodeCockroach(), replicaIn("east", 1)
	refusedBy := func(from testTopology, cluster string, prepare func(*testSimulator) *preparedRun, rules ...string) func(*testSimulator) {
		return func(f *testSimulator) {
			f.opts.withPVCTemplates = true
			f.mustApply(from, "install")
			for _, rule := range rules {
				f.denyRequests(cluster, rule)
				f.assertRefused(prepare(f), codeWriteDenied)
			}
			f.denyRequests(cluster, "create secrets")
			f.mustRun(prepare(f))
		}
	}
	apply := func(w testTopology) func(*testSimulator) *preparedRun {
		return func(f *testSimulator) *preparedRun { return f.prepareApply(w, "apply") }
	}
	destroy := func(f *testSimulator) *preparedRun {
		return f.prepareWithPrechecks(five, "destroy", func(in planner.Input) *planner.Plan { return planner.BuildDestroy(in, true) })
	}
	const deletePVC, patchPV, deleteSet = "delete persistentvolumeclaims", "patch persistentvolumes", "delete statefulsets"
	runScenarios(t, map[string]func(*testSimulator){
		"scale-down":      refusedBy(seven, "north", apply(five), deletePVC, patchPV, "patch statefulsets"),
		"cluster removal": refusedBy(withFourthRegion(five, 1), "south", apply(five), deletePVC, deleteSet, "delete services"),
		"expansion":       refusedBy(five, "north", apply(five.withVolumeSize("2Gi")), deleteSet, "create statefulsets"),
		"destroy":         refusedBy(five, "north", destroy, deleteSet, deletePVC, "delete services"),
		"replace": refusedBy(five, "east", func(f *testSimulator) *preparedRun { return f.prepareReplace(five, east, "replace") },
			deletePVC, patchPV, "delete pods", "create persistentvolumeclaims", "create pods"),
		"destroy with a retained volume": func(f *testSimulator) {
			f.mustApply(seven, "install")
			f.mustApply(five, "scale-down")
			f.denyRequests("north", patchPV)
			f.assertRefused(destroy(f), codeWriteDenied)
		},
		"replace, skipping the controller's writes": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.denyRequests("east", "create pods")
			in := f.observeInput(five, "skip")
			in.SkipControllerChecks = true
			_, plan := f.Replace(in, east)
			assert.Check(f.t, len(plan.Refusals) == 0, "%v", plan.Refusals)
		},
	})
}

// --keep-pvc-names finishes a scale-down whose PVC deletions are denied, whether the policy was added before or during the run.
func TestKeepPVCNamesUnderAdmissionPolicy(t *testing.T) {
	keepsNames := func(late bool) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			c := f.prepareApply(fiveNodeCockroach(), "planned before the policy")
			f.denyRequests("east", "delete persistentvolumeclaims")
			if late {
				assert.Check(f.t, strings.Contains(f.mustFailAndGetAdvice(c), "--keep-pvc-names"))
			}
			f.assertRefused(f.prepareApply(fiveNodeCockroach(), "refused"), codeWriteDenied)
			f.mustRun(f.prepareApplyKeepingPVCNames(fiveNodeCockroach(), "leave"))
			f.assertMembersConverged(fiveNodeCockroach(), 2)
			f.readLocked(func() {
				assert.Check(f.t, len(f.clusters["east"].stateConfigMap.RetainedInPlace) == 1 &&
					len(f.clusters["north"].stateConfigMap.RetainedInPlace) == 0)
			})
		}
	}
	runScenarios(t, map[string]func(*testSimulator){"before": keepsNames(false), "during": keepsNames(true)})
}

func TestQuotaIsCheckedBeforeTheFirstIrreversibleStep(t *testing.T) {
	const gib = 1 << 30
	five, east := fiveNodeCockroach(), replicaIn("east", 1) // east has two PVCs of 1Gi
	installed := func(w testTopology, scenario func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) { f.opts.withPVCTemplates = true; f.mustApply(w, "install"); scenario(f) }
	}
	limit := func(f *testSimulator, bytes, pvcs int64) {
		f.mutateLocked(func() { f.clusters["east"].admission.quota, f.pvcCountLimits["east"] = bytes, pvcs })
	}
	runScenarios(t, map[string]func(*testSimulator){
		"replace": installed(five, func(f *testSimulator) {
			limit(f, 3*gib-1, 0)
			f.assertRefused(f.prepareReplace(five, east, "size"), "no-room")
			limit(f, 0, 2)
			f.assertRefused(f.prepareReplace(five, east, "count"), "no-room")
			limit(f, 3*gib, 3)
			f.mustRun(f.prepareReplace(five, east, "fits"))
			f.assertMembersConverged(five, 1)
		}),
		"with an admission policy, both are listed": installed(five, func(f *testSimulator) {
			limit(f, 3*gib-1, 0)
			f.denyRequests("east", "delete pods")
			both := f.prepareReplace(five, east, "both")
			f.assertRefused(both, codeWriteDenied)
			f.assertRefused(both, "no-room")
		}),
		"a lost volume needs no quota": installed(five, func(f *testSimulator) {
			limit(f, 2*gib, 2)
			f.loseVolume(east)
			f.mustRun(f.prepareReplace(five, east, "fits"))
		}),
		"a retained PVC requests the capacity of its PV": installed(sevenNodeCockroach(), func(f *testSimulator) {
			limit(f, 3*gib, 3)
			assert.Check(f.t, len(f.prepareApply(five, "fits").plan.Refusals) == 0)
			f.mutateLocked(func() {
				c := f.clusters["east"]
				c.pvcs[c.dataPVCName(replicaIn("east", 2))].capacity = "20Gi"
				c.recordChange()
			})
			f.assertRefused(f.prepareApply(five, "larger"), "no-room")
		}),
		"replicas that are added after a removal": installed(sevenNodeCockroach().withReplicas(2, 2, 3), func(f *testSimulator) {
			limit(f, 0, 2)
			f.assertRefused(f.prepareApply(sevenNodeCockroach(), "moved"), "no-room")
		}),
	})
}

// One replica of each region is down, so some ranges have no quorum although the database still lists its nodes.
func TestReplaceWithoutQuorum(t *testing.T) {
	w, east := cockroachTopology(imageV1), replicaIn("east", 2)
	others := []regions.ReplicaID{replicaIn("west", 2), replicaIn("north", 2)}
	eastIsDown := func(scenario func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) { f.mustApply(w, "install"); f.setReadiness(false, east); scenario(f) }
	}
	discarded := func(f *testSimulator) (retired bool) {
		f.readLocked(func() { retired = len(f.clusters["east"].retainedPVCs) > 0 })
		return retired
	}
	runScenarios(t, map[string]func(*testSimulator){
		"an intact volume is refused unless declared lost": eastIsDown(func(f *testSimulator) {
			f.setReadiness(false, others...)
			f.assertRefused(f.prepareReplace(w, east, "intact"), "replicas-down")
			_ = f.prepareReplaceDeclaringLost(w, east, "declared").executePlan() // the decommission may wait for the other replicas
			assert.Check(f.t, discarded(f), f.logTail())
		}),
		"a PV whose node is gone may be intact": eastIsDown(func(f *testSimulator) {
			f.damageVolume(east, func(v *fakePV) { v.lostNode = "gone" })
			f.setReadiness(false, others...)
			f.assertRefused(f.prepareReplace(w, east, "node gone"), "replicas-down")
		}),
		"a lost PV needs no declaration": eastIsDown(func(f *testSimulator) {
			f.loseVolume(east)
			f.setReadiness(false, others...)
			assert.Check(f.t, len(f.prepareReplace(w, east, "lost").plan.Refusals) == 0)
		}),
		"the quorum is lost after planning": eastIsDown(func(f *testSimulator) {
			c := f.prepareReplace(w, east, "planned with a quorum")
			f.setReadiness(false, others...)
			assert.Check(f.t, c.executePlan() != nil && !discarded(f), f.logTail())
			f.assertRefused(f.prepareReplace(w, east, "resumed"), "replicas-down")
			f.setReadiness(true, others...)
			f.mustRun(f.prepareReplace(w, east, "with a quorum again"))
			f.assertMembersConverged(w, 1)
		}),
		"destroy needs no quorum, even after an interrupted replacement": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.runAndCrashWhen(f.prepareReplace(w, replicaIn("east", 0), "killed"),
				func() bool { return len(f.clusters["east"].terminatingPVCs) > 0 })
			f.setReadiness(false, append(others, east)...)
			f.mustRun(f.prepareWithPrechecks(w, "destroy", func(in planner.Input) *planner.Plan { return planner.BuildDestroy(in, false) }))
		},
	})
}

// The PVC of an interrupted replacement is terminating. An apply suggests finishing the replacement, not discarding the volume.
func TestApplyAfterInterruptedReplacement(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, east := fiveNodeCockroach(), replicaIn("east", 1)
		f.mustApply(w, "install")
		f.runAndCrashWhen(f.prepareReplace(w, east, "killed"), func() bool { return len(f.clusters["east"].terminatingPVCs) > 0 })
		plan := f.prepareApply(w, "apply").plan
		assert.DeepEqual(t, plan.ToReplace, []regions.ReplicaID{east})
		assert.Check(t, !strings.Contains(strings.Join(plan.Notes, "\n"), "--discard-volume"), plan.Notes)
	})
}
