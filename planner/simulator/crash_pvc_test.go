package simulator

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/sampling"
)

// After a crash before or after any write of a volume change, re-running the command leads to the same volumes. Outside exhaustive mode,
// each case crashes only after the first write of each kind to a PVC, pod or StatefulSet.
func TestCrashDuringVolumeChange(t *testing.T) {
	t.Parallel()
	begin := func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") }
	resume := func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) }
	if isExhaustiveMode() {
		runCrashTests(t, volumeCases(), 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}, begin, resume)
		return
	}
	for _, k := range sampling.Subset(t, 2, volumeCases()) {
		t.Run(k.name, func(t *testing.T) {
			var writes writeRecorder
			c := crashTest{commandCase: k, prepareFirstRun: begin, resume: resume}
			c.runWithFault(t, 1, writes.recordWrite)
			all := []string{"grow", "orphan", "install", "delete-pod", "give-up"}
			written := slices.DeleteFunc(slices.Clone(all), func(op string) bool { return !slices.Contains(writes, op) })
			for _, op := range sampling.Subset(t, 1, written) {
				if !c.runWithFault(t, uint64(slices.Index(all, op)+1), crashPoint{op, 1}.injectFault(faultCrashAfterWrite)) {
					t.Errorf("no run was killed at a write of kind %s", op)
				}
			}
		})
	}
}

func TestSavedPlanCrashDuringVolumeChange(t *testing.T) {
	t.Parallel()
	kinds := volumeCases()[:1]
	if isExhaustiveMode() {
		kinds = volumeCases()[:2]
	}
	runSavedPlanCrashTests(t, kinds, 61, []writeFault{faultCrashAfterWrite}, resumeSavedPlanOnce)
}

// volumeChangeCase is an apply from one topology to another that restarts the given number of replicas. A replica whose pod returns
// before its volume is detached restarts once more.
func volumeChangeCase(name string, expansion expansionMode, from, to testTopology, restarts int) commandCase {
	return commandCase{name: name, target: to, setup: func(f *testSimulator) {
		f.opts.withPVCTemplates, f.opts.expansion = true, expansion
		f.configureCSIDrivers(func(d *fakeCSIDriver) { d.expansion = expansion })
		f.mustApply(from, "install")
	}, verify: func(f *testSimulator) {
		f.assertVolumesConverged(to)
		if took := f.disruptedReplicas(); len(took) != restarts && (expansion != expandOffline || len(took) != restarts+1) {
			f.t.Errorf("taken down: %v, want %d replicas\n%s", took, restarts, f.logTail())
		}
	}}
}

// withCommand replaces the default apply with another command.
func (k commandCase) withCommand(prepare func(*testSimulator, testTopology, string) *preparedRun) commandCase {
	k.newRun = func(f *testSimulator, id string) *preparedRun { return prepare(f, k.target, id) }
	return k
}

// replaceAllCase is `quorate replace --all` after `quorate apply --new-volumes-only`.
func replaceAllCase(name string, w testTopology) commandCase {
	fast := w.withStorageClass("fast")
	k := volumeChangeCase(name, expandOnline, w, fast,
		0).withExtraSetup(func(f *testSimulator) {
		f.mustRun(f.prepareNewVolumesOnly(fast,
			"templates"))
	}).withCommand((*testSimulator).prepareReplaceAll)
	k.verify = func(f *testSimulator) { f.assertVolumesConverged(fast); f.assertOneRetainedPVCPerReplica() }
	return k
}

func volumeCases() []commandCase {
	five, three := fiveNodeCockroach(), threeMemberEtcd()
	templates := volumeChangeCase("new-disks", expandOnline, five, five.withStorageClass("fast"),
		0).withCommand((*testSimulator).prepareNewVolumesOnly)
	templates.verify = func(f *testSimulator) {
		f.assertConverged(templates.target)
		f.assertNoRestartsExcept()
		if recreated := f.recreatedStatefulSets(); len(recreated) != 3 {
			f.t.Errorf("recreated: %v", recreated)
		}
	}
	out := []commandCase{
		volumeChangeCase("growth", expandOnline, five, five.withVolumeSize("2Gi"), 0),
		volumeChangeCase("growth-and-image", expandOnline, five, five.withVolumeSize("2Gi").withImage(imageV2), 5),
		volumeChangeCase("restart-to-grow-in-use", expandOffline, five, five.withVolumeSize("2Gi"),
			5).withCommand((*testSimulator).prepareRestartToExpand),
		volumeChangeCase("restart-to-grow-members", expandOffline, three, three.withVolumeSize("2Gi"),
			3).withCommand((*testSimulator).prepareRestartToExpand),
		templates,
		replaceAllCase("replace-all-members", three),
	}
	if !isExhaustiveMode() {
		return out
	}
	return append(out,
		volumeChangeCase("growth-and-members", expandOnline, three, fiveMemberEtcd().withVolumeSize("2Gi"), 0),
		volumeChangeCase("restart-to-grow-on-node", expandAtNextMount, five, five.withVolumeSize("2Gi"),
			5).withCommand((*testSimulator).prepareRestartToExpand),
		replaceAllCase("replace-all-nodes", five),
	)
}
