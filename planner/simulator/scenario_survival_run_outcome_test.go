package simulator

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (c *preparedRun) lastHealth() (last *rollout.Health) {
	for _, e := range c.events {
		if e.Health != nil {
			last = e.Health
		}
	}
	return last
}

// A member that is cut off from its peers stays ready, so only the health check shows that the next failure costs the quorum.
func TestToleranceIsUnknownAfterAFailedHealthCheck(t *testing.T) {
	t.Parallel()
	cutOff := func(f *testSimulator) { f.fakeDB.isolateReplica(regions.ReplicaID{Cluster: "west", Pool: "bank"}) }
	unanswered := func(f *testSimulator) {
		f.database.execDenied = map[regions.ReplicaID]bool{{Cluster: "west", Pool: "bank"}: true}
	}
	for name, tt := range map[string]struct {
		fault func(*testSimulator)
		end   func(*preparedRun)
	}{
		"stopped":    {cutOff, func(c *preparedRun) { close(c.stop) }},
		"aborted":    {cutOff, func(c *preparedRun) { c.cancel() }},
		"unanswered": {unanswered, func(c *preparedRun) { close(c.stop) }},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := threeMemberEtcd()
				f.mustApply(w, "install")
				c := f.prepareReplace(w, regions.ReplicaID{Cluster: "east", Pool: "bank"}, "replace")
				f.mutateLocked(func() { tt.fault(f) })
				time.AfterFunc(time.Minute, func() { tt.end(c) })
				assert.Assert(t, c.executePlan() != nil)
				last := c.lastHealth()
				assert.Assert(t, last.IsUnknown && last.HealthCheckFailed, "%+v", last)
			})
		})
	}
}

func TestToleranceIsKnownOnceTheHealthCheckPassesAgain(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd()
		f.mustApply(w, "install")
		c, failed := f.prepareRestart(w, "", "restart"), false
		c.onEvent = func(e rollout.Event) { failed = failed || e.Health != nil && e.Health.HealthCheckFailed }
		f.mutateLocked(func() { f.database.execDenied = map[regions.ReplicaID]bool{{Cluster: "west", Pool: "bank"}: true} })
		time.AfterFunc(time.Minute, func() { f.mutateLocked(func() { f.database.execDenied = nil }) })
		assert.NilError(t, c.executePlan())
		last := c.lastHealth()
		assert.Assert(t, failed && !last.IsUnknown && !last.HealthCheckFailed &&
			last.FaultTolerance.Survives[regions.FailureRegion], "%+v", last)
	})
}

// afterLastStep calls do once all steps are done, with the simulator's mutex held.
func (c *preparedRun) afterLastStep(do func()) {
	left := len(c.plan.Steps)
	c.onEvent = func(e rollout.Event) {
		if e.Type == rollout.EventStepDone || e.Type == rollout.EventStepSkip {
			if left--; left == 0 {
				do()
			}
		}
	}
}

// mustEndWithoutQuorum returns the run's error and its next step.
func (f *testSimulator) mustEndWithoutQuorum(c *preparedRun) (*rollout.NoQuorumError, string) {
	f.t.Helper()
	err := c.executePlan()
	lost, isLost := errors.AsType[*rollout.NoQuorumError](err)
	stopped, isStopped := errors.AsType[*rollout.StoppedError](err)
	assert.Assert(f.t, isLost && isStopped, "the run ended with %v\n%s", err, f.logTail())
	var runs []regions.RunRecord
	f.readLocked(func() { runs = mustValue(f.clusters["west"].observedState().Stored.Runs.List()) })
	assert.Assert(f.t, runs[0].ID == c.work.Run && runs[0].Outcome == regions.OutcomeFailed, "%+v", runs[0])
	return lost, stopped.Next
}

func nodeFailure(ids ...regions.ReplicaID) Failure { return Failure{Part: DomainNode, Replicas: ids} }

// With r-east evacuated, three of five members are left, so the loss of one more costs the quorum.
func TestRunThatEndsWithoutQuorumFails(t *testing.T) {
	t.Parallel()
	north := regions.ReplicaID{Cluster: "north", Pool: "bank"}
	for name, prepare := range map[string]func(*testSimulator, testTopology) *preparedRun{
		"the run itself scales a region to zero": func(f *testSimulator, w testTopology) *preparedRun {
			return f.prepareEvacuate(w, "r-east", "run")
		},
		"the run skips an evacuated region": func(f *testSimulator, w testTopology) *preparedRun {
			f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
			return f.preparePartitionRelease(w, "run", false, "west")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := genericProfileTopology()
				f.mustApply(w, "install")
				c := prepare(f, w)
				c.afterLastStep(func() { f.injectFailure(nodeFailure(north)) })
				lost, next := f.mustEndWithoutQuorum(c)
				assert.Assert(t, !lost.CausedByUpdate && strings.Contains(next, "`quorate region restore r-east`"), next)

				restore := f.prepareRestore(w, "r-east", "restore")
				assert.Assert(t, len(restore.plan.Refusals) == 0, "%+v", restore.plan.Refusals)
				_ = restore.executePlan() // it stops at the wait for the failed node
				time.Sleep(time.Minute)
				assert.Assert(t, f.prepareApply(w, "next").plan.Goal.Now.HasQuorum())
			})
		})
	}
}

func TestRollbackHelpsOnlyIfUpdatedReplicasFail(t *testing.T) {
	t.Parallel()
	ids := []regions.ReplicaID{{Cluster: "east", Pool: "bank"}, {Cluster: "west", Pool: "bank"}}
	for _, crashes := range []bool{false, true} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(etcdTopology(etcdImageV1), "install")
			c := f.prepareApply(etcdTopology(etcdImageV2), "update")
			c.afterLastStep(func() {
				if !crashes {
					f.injectFailure(nodeFailure(ids...))
					return
				}
				f.lastExternalChange = f.now()
				for _, id := range ids {
					pod := f.clusters[id.Cluster].pods[id.Pod()]
					pod.backOff = time.Minute
					pod.failContainer(reasonCrashLoop)
				}
			})
			lost, _ := f.mustEndWithoutQuorum(c)
			assert.Equal(t, lost.CausedByUpdate, crashes)
		})
	}
}

func TestRunThatIsExpectedToEndWithoutQuorumSucceeds(t *testing.T) {
	t.Parallel()
	north := regions.ReplicaID{Cluster: "north", Pool: "bank"}
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := genericProfileTopology()
		f.mustApply(w, "install")
		in := f.observeInput(w, "evacuate")
		c := f.preparePlan(in, planner.BuildEvacuate(in, planner.Evacuation{Region: "r-east", Unavailable: true}), "evacuate")
		c.afterLastStep(func() { f.injectFailure(nodeFailure(north)) })
		assert.NilError(t, c.executePlan())

		c = f.preparePartitionRelease(w, "release", false, "west")
		assert.Assert(t, len(c.plan.Steps) > 0 && !c.plan.Goal.Now.HasQuorum())
		assert.NilError(t, c.executePlan())
	})
}

func TestRunThatSetOutToRegainQuorumFailsWithoutIt(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := genericProfileTopology()
		c := f.prepareApply(w, "install")
		c.afterLastStep(func() {
			in := planner.Input{Topology: w.buildTopology(t)}
			f.injectFailure(nodeFailure(append(replicasInRegion(in, "r-east"), replicasInRegion(in, "r-west")...)...))
		})
		_, _ = f.mustEndWithoutQuorum(c)
	})
}

// An unreachable API server does not stop replicas, but without a quorum check nothing shows that they still serve.
func TestRunThatCannotObserveAQuorumAsksTheDatabase(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{fiveMemberEtcd(), genericProfileTopology()} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			c := f.prepareRestart(w, "", "restart")
			c.afterLastStep(func() {
				f.setUnreachable("east", true)
				f.injectFailure(nodeFailure(regions.ReplicaID{Cluster: "north", Pool: "bank"}))
			})
			_, unconfirmed := errors.AsType[*rollout.NoQuorumError](c.executePlan())
			assert.Equal(t, unconfirmed, w.buildTopology(t).Spec.Profile == "generic")
		})
	}
}
