package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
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

// The node dies at the start and at the first wait of every step. A prompt operator taints it before the run has noticed.
func TestReplacementStopsWaitingForLostNode(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{withoutUpdateSurvivalGoal(fiveMemberEtcd()), postgresTopology(), fiveNodeCockroach()} {
		var losses []nodeLoss
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			c := f.prepareReplace(w, replicaIn("north", 0), "replace")
			c.onEvent = func(e rollout.Event) {
				loss := nodeLoss{step: e.Step, event: e.Type}
				if (e.Type == rollout.EventStepStart || e.Type == rollout.EventStepWait) && !slices.Contains(losses, loss) {
					losses = append(losses, loss, nodeLoss{e.Step, e.Type, true, false}, nodeLoss{e.Step, e.Type, true, true})
				}
			}
			f.mustRun(c)
		})
		for _, loss := range sampling.Subset(t, 4, losses) {
			t.Run(fmt.Sprintf("%s %+v", cmp.Or(w.database, "cockroachdb"), loss), func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) { f.replaceDespiteNodeLoss(w, loss) })
			})
		}
	}
}

type nodeLoss struct {
	step              string
	event             rollout.EventType
	isLocal, isPrompt bool
}

func (f *testSimulator) replaceDespiteNodeLoss(w testTopology, loss nodeLoss) {
	id, reached, lost := replicaIn("north", 0), make(chan struct{}), make(chan struct{})
	f.mustApply(w, "install")
	c, reach := f.prepareReplace(w, id, "replace"), sync.OnceFunc(func() { close(reached) })
	c.onEvent = func(e rollout.Event) {
		if e.Step == loss.step && e.Type == loss.event {
			reach()
		}
	}
	go func() {
		defer close(lost)
		<-reached
		node := noNode
		for pause := time.Millisecond; node == noNode; pause = time.Second { // the replica has no pod between its volumes
			time.Sleep(pause)
			f.mutateLocked(func() {
				if p := f.clusters[id.Cluster].pods[id.Pod()]; p != nil && f.dataVolumeOf(id) != nil {
					node = p.node
				}
			})
		}
		if f.loseNode(id, loss.isLocal); loss.isPrompt {
			f.taintOutOfService(id.Cluster, node)
		}
	}()
	for attempt := 0; ; attempt++ {
		began := time.Now()
		advice := adviceOf(c, f.runWithPatience(c))
		assert.Assert(f.t, advice == "" || strings.Contains(advice, "lost-node") && time.Since(began) < 10*time.Minute, advice)
		assert.Assert(f.t, attempt < 2 || advice == "", "the advice leads nowhere: %s", advice)
		reach()
		<-lost
		if advice == "" && f.clusters[id.Cluster].pods[id.Pod()].isUp() {
			break
		}
		f.followLostNodeAdvice(advice)
		time.Sleep(2 * time.Minute)
		c = f.prepareReplace(w, id, "replace again")
	}
	f.assertConverged(w)
	f.assertQuorum(true)
}

// Only the health check of the replacement is left when its new volume is lost.
func TestFinishedReplacementStartsOverWithLostVolume(t *testing.T) {
	t.Parallel()
	id := replicaIn("north", 0)
	for _, w := range []testTopology{withoutUpdateSurvivalGoal(fiveMemberEtcd()), postgresTopology()} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			c := f.prepareReplace(w, id, "killed")
			f.crashBeforeStep(c, c.plan.Steps[len(c.plan.Steps)-1].ID)
			time.Sleep(2 * defaultLeaseTTL)
			assert.Assert(t, f.clusters["north"].stateConfigMap.MembershipChangeOf(id).Ended)
			f.loseVolume(id)
			f.mustRun(f.prepareReplace(w, id, "again"))
			f.assertConverged(w)
		})
	}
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
