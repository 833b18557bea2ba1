package simulator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
)

// assertPartitionsReleasedIn checks that exactly these clusters are released, according to both the state ConfigMap and the partition.
func (f *testSimulator) assertPartitionsReleasedIn(want ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, c := range f.clusters {
		s, released := c.statefulSets["bank"], slices.Contains(want, name)
		recorded := slices.Contains(c.stateConfigMap.Database.Released, "bank")
		if recorded != released || s.partitionReleased != released || (s.spec.partition == 0) != released || s.spec.replicas != 3 {
			f.t.Errorf("%s: released %t, recorded %t, partition %d of %d replicas; want released %t\n%s", name, s.partitionReleased,
				recorded,
				s.spec.partition, s.spec.replicas, released, f.logTail())
		}
	}
}

// A release restarts no pod, and plans preserve it until a change needs to pin the partition.
func TestReleaseUnpinsPartitionUntilNextUpdate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1), "install")
		down := len(f.disruptedReplicas())
		if err := f.preparePartitionRelease(cockroachTopology(imageV1), "release", false, "west", "north").executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		time.Sleep(time.Minute)
		f.assertPartitionsReleasedIn("west", "north")
		again := f.prepareApply(cockroachTopology(imageV1), "same")
		if !again.plan.Empty() || !strings.Contains(fmt.Sprint(again.plan.Notes), "west: ") {
			t.Errorf("the plan undoes the release: %v, %v", again.plan.Steps, again.plan.Notes)
		}
		if err := f.preparePartitionRelease(cockroachTopology(imageV1), "take back", true, "north").executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertPartitionsReleasedIn("west")
		if n := len(f.disruptedReplicas()); n != down {
			t.Errorf("the release took down %d replicas", n-down)
		}
		f.mustApply(cockroachTopology(imageV2), "update")
		f.assertPartitionsReleasedIn()
		f.assertConverged(cockroachTopology(imageV2))
	})
}

// Both the planner and the engine refuse a release during an update.
func TestPartitionReleaseRefusedDuringUpdate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1), "install")
		early := f.preparePartitionRelease(cockroachTopology(imageBroken), "early", false, "west")
		if err := f.runApply(cockroachTopology(imageBroken), "bad"); err == nil {
			t.Fatal("a broken image was rolled out")
		}
		late := f.preparePartitionRelease(cockroachTopology(imageBroken), "late", false, "west")
		if len(late.plan.Refusals) != 1 || late.plan.Refusals[0].Code != "update-pending" {
			t.Errorf("the plan is not refused: %v", late.plan.Refusals)
		}
		if err := early.executePlan(); !errors.Is(err, rollout.ErrOutdated) {
			t.Errorf("a plan from before the update ran: %v", err)
		}
		f.mustApply(cockroachTopology(imageV3), "recover")
		f.assertConverged(cockroachTopology(imageV3))
	})
}

// After a crash at any write of a release or its undo, a re-run completes it. So does an update that follows immediately.
func TestPartitionReleaseCrashAtEveryWrite(t *testing.T) {
	t.Parallel()
	all := []string{"east", "west", "north"}
	for n, reached := 1, true; reached; n += samplingStride(sampling.Size(t, 19, 5)) {
		opts := defaultOptions()
		opts.seed = uint64(n)
		runSimulation(t, opts, func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			runAndCrash := func(c *preparedRun) {
				c.fault = func(_ string, number int) writeFault {
					if number == n {
						return []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}[n%2]
					}
					return noFault
				}
				if err := c.executePlan(); err != nil && !c.crashed {
					t.Errorf("without a crash, the run ended with %v", describeRunError(err))
				}
				reached = c.crashed
			}
			runAndCrash(f.preparePartitionRelease(cockroachTopology(imageV1), "release", false, all...))
			time.Sleep(time.Minute)
			if err := f.preparePartitionRelease(cockroachTopology(imageV1), "again", false, all...).executePlan(); err != nil {
				t.Error(describeRunError(err))
			}
			f.assertPartitionsReleasedIn(all...)
			runAndCrash(f.preparePartitionRelease(cockroachTopology(imageV1), "take", true, all...))
			time.Sleep(time.Minute)
			if n%3 > 0 {
				if err := f.preparePartitionRelease(cockroachTopology(imageV1), "take again", true, all...).executePlan(); err != nil {
					t.Error(describeRunError(err))
				}
			}
			f.mustApply(cockroachTopology(imageV2), "update")
			f.assertPartitionsReleasedIn()
			f.assertConverged(cockroachTopology(imageV2))
		})
	}
}
