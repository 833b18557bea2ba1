package simulator

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// optionsWithExpansionMode enables volumeClaimTemplates, and sets how the CSI drivers expand volumes.
func optionsWithExpansionMode(expansion expansionMode) simulatorOptions {
	opts := defaultOptions()
	opts.withPVCTemplates, opts.expansion = true, expansion
	return opts
}

// runVolumeScenario installs a database with volumeClaimTemplates, and then runs the scenario. It marks the test as parallel.
func runVolumeScenario(t *testing.T, expansion expansionMode, w testTopology, scenario func(*testSimulator)) {
	t.Helper()
	t.Parallel()
	runSimulation(t, optionsWithExpansionMode(expansion), func(f *testSimulator) {
		f.mustApply(w, "install")
		scenario(f)
	})
}

// withVolumeSize overrides the default size of 1Gi.
func (w testTopology) withVolumeSize(size string) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Storage.Size = size })
}

func (w testTopology) withVolumeSizeIn(cluster, size string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		for _, region := range t.Spec.Regions {
			if region.Clusters[0].Name == cluster {
				region.Clusters[0].Storage.Size = size
			}
		}
	})
}

func (w testTopology) withStorageClass(class string) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Storage.ClassName = class })
}

// genericProfileTopology describes a database with user-provided manifests.
func genericProfileTopology() testTopology {
	return etcdTopology(imageV1).withReplicas(2, 2, 1).withEdit(func(t *regions.Topology) {
		t.Spec.Profile, t.Spec.Base = "generic",
			"k8s"
	})
}

// topologiesOfAllDatabases returns the smallest topology for each kind of database.
func topologiesOfAllDatabases() map[string]testTopology {
	return map[string]testTopology{
		"cockroachdb": fiveNodeCockroach(), "static-etcd": etcdTopology(etcdImageV1), "dynamic-etcd": threeMemberEtcd(),
		"generic":  genericProfileTopology(),
		"per-zone": withStatefulSetPerZone(fiveNodeCockroach(), fiveNodeCockroach().replicas),
	}
}

// prepareApplyWithFlags sets the flags, reads the clusters again with them, and plans an apply.
func (f *testSimulator) prepareApplyWithFlags(w testTopology, id string, flags func(*planner.Input)) (planner.Input, *preparedRun) {
	f.t.Helper()
	in := f.observeInput(w, id)
	flags(&in)
	in = f.Observe(in)
	return in, f.preparePlan(in, planner.Build(in), id)
}

func setNewVolumesOnlyFlag(in *planner.Input) { in.NewVolumesOnly = true }

func setRestartToExpandFlag(in *planner.Input) { in.RestartToExpand = true }

// prepareNewVolumesOnly prepares `quorate apply --new-volumes-only`.
func (f *testSimulator) prepareNewVolumesOnly(w testTopology, id string) *preparedRun {
	f.t.Helper()
	_, c := f.prepareApplyWithFlags(w, id, setNewVolumesOnlyFlag)
	return c
}

// prepareRestartToExpand prepares `quorate apply --restart-to-expand`.
func (f *testSimulator) prepareRestartToExpand(w testTopology, id string) *preparedRun {
	f.t.Helper()
	_, c := f.prepareApplyWithFlags(w, id, setRestartToExpandFlag)
	return c
}

// prepareReplaceAll prepares `quorate replace --all`.
func (f *testSimulator) prepareReplaceAll(w testTopology, id string) *preparedRun {
	f.t.Helper()
	in, _ := f.prepareApplyWithFlags(w, id, setNewVolumesOnlyFlag)
	// The simulated database reports more data than these tests' volumes hold.
	withoutDiskUsage := func(in planner.Input) planner.Input { in.Headroom = planner.Headroom{}; return in }
	c := f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan { return planner.BuildReplaceAll(withoutDiskUsage(in)) })
	c.editReplannedInput = withoutDiskUsage
	return c
}

// mustFailAndGetStep runs a command that must fail, and returns the failed step.
func (f *testSimulator) mustFailAndGetStep(c *preparedRun) planner.Step {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0, "%v", c.plan.Refusals)
	err := c.executePlan()
	for _, e := range c.journalEntries {
		if e.Event == journal.StepFailed {
			return c.steps[e.Step]
		}
	}
	f.t.Fatalf("no step of %s failed, and the run ended with %v\n%s", c.id, err, f.logTail())
	return planner.Step{}
}

// replicasWithMatchingPVC returns the replicas in sorted order.
func (f *testSimulator) replicasWithMatchingPVC(matches func(*fakePVC) bool) (out []regions.ReplicaID) {
	f.readLocked(func() {
		for _, c := range f.clusters {
			for _, pvc := range c.pvcs {
				if matches(pvc) {
					out = append(out, pvc.replica)
				}
			}
		}
	})
	slices.SortFunc(out, regions.ReplicaID.Compare)
	return out
}

func isResizeRequested(pvc *fakePVC) bool { return pvc.resizeRequests > 0 }

func isExpanded(pvc *fakePVC) bool { return pvc.resizeRequests > 0 && pvc.capacity == pvc.size }

// recreatedStatefulSets lists each StatefulSet once for every time that it was recreated.
func (f *testSimulator) recreatedStatefulSets() (out []string) {
	f.readLocked(func() {
		for _, name := range f.clusterNames() {
			for _, pool := range slices.Sorted(maps.Keys(f.clusters[name].timesCreated)) {
				out = append(out, slices.Repeat([]string{name + "/" + pool}, f.clusters[name].timesCreated[pool]-1)...)
			}
		}
	})
	return out
}

func (f *testSimulator) configureCSIDrivers(change func(*fakeCSIDriver)) {
	f.mutateLocked(func() {
		for _, c := range f.clusters {
			change(c.driver)
		}
	})
}

func (f *testSimulator) assertPodsUnchanged(before map[regions.ReplicaID]string) {
	f.t.Helper()
	now := f.podUIDs()
	for id, uid := range before {
		if now[id] != uid {
			f.t.Errorf("%s has pod %q, previously %q\n%s", id, now[id], uid, f.logTail())
		}
	}
}

// assertVolumesConverged checks the state after a volume change: the deployment has converged, and its PVCs and volumeClaimTemplates
// match the topology.
func (f *testSimulator) assertVolumesConverged(w testTopology) {
	f.t.Helper()
	topology := w.buildTopology(f.t)
	if topology.Spec.Base == "" {
		f.assertConverged(w)
	} else { // a generic database is never initialised and has no seeds
		time.Sleep(5 * time.Second)
		plan := f.prepareApply(w, "again").plan
		assert.Check(f.t, plan.Empty() && len(plan.Refusals) == 0, "%v %v", plan.Steps, plan.Refusals)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range topology.Replicas() {
		c := f.clusters[r.ID.Cluster]
		want, pvc, template := topology.StorageOf(c.clusterSpec()), c.pvcs[c.dataPVCName(r.ID)], c.pvcTemplates[r.ID.Pool][0]
		if pvc == nil || pvc.size != want.Size || pvc.capacity != want.Size || pvc.class != want.ClassName ||
			template.Size != want.Size || template.Class != want.ClassName || !c.pods[r.ID.Pod()].isUp() {
			f.t.Fatalf("%s has PVC %+v and template %+v, want %+v\n%s", r.ID, pvc, template, want, f.logTail())
		}
	}
}

// hasPlanNote reports whether one of the plan's notes contains all the words.
func hasPlanNote(plan *planner.Plan, words ...string) bool {
	return slices.ContainsFunc(plan.Notes, func(note string) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(note, word) })
	})
}

// isStatefulSetMissing is a condition for runAndCrashWhen: a run has deleted a StatefulSet and not recreated it yet.
func (f *testSimulator) isStatefulSetMissing() bool { return f.clusterMissingStatefulSet() != nil }

// clusterMissingStatefulSet returns nil if there is no such cluster. The caller must hold the mutex.
func (f *testSimulator) clusterMissingStatefulSet() *fakeCluster {
	for _, name := range f.clusterNames() {
		if c := f.clusters[name]; len(c.statefulSets) < len(c.timesCreated) {
			return c
		}
	}
	return nil
}
