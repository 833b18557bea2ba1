package simulator

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// loseNode kills a replica's node. Unless isLocal is set, other nodes can attach its volume.
func (f *testSimulator) loseNode(id regions.ReplicaID, isLocal bool) {
	f.mutateLocked(func() {
		c := f.clusters[id.Cluster]
		if f.lastExternalChange = f.now(); isLocal {
			f.dataVolumeOf(id).onlyNode = nodeName(c, c.pods[id.Pod()].node)
		}
		c.failNode(id)
	})
}

// taintOutOfService makes Kubernetes delete the node's pods without its kubelet.
func (f *testSimulator) taintOutOfService(cluster string, node int) {
	f.mutateLocked(func() {
		c := f.clusters[cluster]
		c.outOfService = map[int]bool{node: true}
		for _, p := range c.sortedPods() {
			if p.node == node {
				delete(c.lostNodes, p.id)
				p.terminating = false // its kubelet would have finished that
				p.terminatePod(p, "hand")
			}
		}
	})
	time.Sleep(time.Minute)
}

func TestLostNodeRefusesAtOnce(t *testing.T) {
	t.Parallel()
	id, other := replicaIn("north", 0), replicaIn("east", 0)
	for _, w := range []testTopology{threeMemberEtcd(), postgresTopology(), fiveNodeCockroach()} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			f.loseNode(id, true)
			time.Sleep(2 * time.Minute)
			for _, c := range []*preparedRun{
				f.prepareRestart(w, id.String(), "restart"), f.prepareRestart(w, other.String(), "restart another"),
				f.prepareReplace(w, id, "replace"), f.prepareApply(withCure(w), "update"),
				f.prepareWithEvidence(f.observeInput(w, "destroy"), "destroy", func(in planner.Input) *planner.Plan {
					return planner.BuildDestroy(in, false)
				}),
			} {
				f.assertRefused(c, "lost-node")
			}
			assert.Check(t, f.prepareApply(w, "unchanged").plan.Empty())

			f.mutateLocked(func() { f.clusters["north"].recoverNode(id) })
			time.Sleep(2 * time.Minute)
			f.mustApply(withCure(w), "update")
		})
	}
}

// The node dies while its own pod terminates, or while another replica restarts.
func TestRunStopsWaitingForLostNode(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"north/partition/bank-0", "west/partition/bank-0"} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w, id := withoutUpdateSurvivalGoal(fiveMemberEtcd()), replicaIn("north", 0)
			f.mustApply(w, "install")
			c, lostAt := f.prepareApply(withCure(w), "update"), time.Time{}
			c.onEvent = func(e rollout.Event) {
				if e.Step == step && e.Type == rollout.EventStepWait && lostAt.IsZero() {
					lostAt = time.Now()
					time.AfterFunc(time.Millisecond, func() { f.loseNode(id, false) })
				}
			}
			stopped, ok := errors.AsType[*rollout.StoppedError](c.executePlan())
			assert.Assert(t, ok && time.Since(lostAt) < 3*time.Minute && strings.Contains(stopped.Error(), "lost-node"), f.logTail())
			for _, o := range f.observeInput(w, "status").Observed {
				assert.Check(t, o.State.Lease.Holder == "", o.Cluster)
			}
			assert.Assert(t, f.followLostNodeAdvice(stopped.Next), stopped.Next)
			time.Sleep(5 * time.Minute)
			f.mustApply(withCure(w), "resume")
			f.assertConverged(withCure(w))
		})
	}
}

func TestReplacementStopsWaitingForLostNode(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := fiveMemberEtcd(), replicaIn("north", 0)
		f.mustApply(withoutUpdateSurvivalGoal(w), "install")
		c, began := f.prepareReplace(withoutUpdateSurvivalGoal(w), id, "replace"), time.Now()
		at := slices.IndexFunc(c.plan.Steps, func(s planner.Step) bool { return s.Traits().RetainsVolumes })
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == c.plan.Steps[at].ID {
				time.AfterFunc(time.Millisecond, func() { f.loseNode(id, false) })
			}
		}
		assert.ErrorContains(t, c.executePlan(), "[lost-node]")
		assert.Assert(t, time.Since(began) < 5*time.Minute)
	})
}

// The repair of another replica may be what restores the quorum.
func TestLostNodeBlocksNoRepair(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd()
		f.mustApply(w, "install")
		f.scaleByHand("east", 0)
		f.loseNode(replicaIn("north", 0), false)
		time.Sleep(2 * time.Minute)
		assert.Assert(t, f.followLostNodeAdvice(f.mustFailAndGetAdvice(f.prepareApply(w, "repair"))))
		assert.Assert(t, f.clusters["east"].pods["bank-0"].isUp())
	})
}
