package simulator

import (
	"context"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// installAndStallLeader returns the synchronous standby, and the other one.
func (f *testSimulator) installAndStallLeader(w testTopology) (synchronous, other regions.ReplicaID) {
	f.installWithLeader(w)
	f.mutateLocked(func() {
		d := f.declaredDatabase()
		if d.stalled, synchronous, other = d.leader, d.haveAllCommits[0].replica, west0; synchronous == west0 {
			other = north0
		}
	})
	return synchronous, other
}

func (f *testSimulator) assertDeclaredLeader(want regions.ReplicaID) {
	f.t.Helper()
	f.readLocked(func() {
		assert.Check(f.t, f.declaredDatabase().leader == want, "the leader is %s", f.declaredDatabase().leader)
	})
}

// afterCommands calls do with the simulator's lock held. An error replaces the command's result.
func (f *testSimulator) afterCommands(do func(verb string) error) {
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, _ *rollout.ExecResult) error { return do(simulatedVerb(argv)) }
	})
}

func TestSwitchoverFromStalledLeader(t *testing.T) {
	w := postgresTopology()
	runScenarios(t, map[string]func(*testSimulator){
		"only to the synchronous standby": func(f *testSimulator) {
			synchronous, other := f.installAndStallLeader(w)
			f.assertRefused(f.prepareSwitchover(w, other.String(), "refused"), "target-unhealthy")
			f.mustRun(f.prepareSwitchover(w, synchronous.String(), "run"))
			f.assertDeclaredLeader(synchronous)
		},
		"whose commands hang": func(f *testSimulator) {
			synchronous, _ := f.installAndStallLeader(logicalTopology())
			f.mutateLocked(func() { f.declaredDatabase().stalledVerbs = []string{verbDiagnose, verbClusterID, verbArchive} })
			f.mustRun(f.prepareSwitchover(logicalTopology(), synchronous.String(), "run"))
			f.assertDeclaredLeader(synchronous)
		},
		"whose slots cannot be synchronised": func(f *testSimulator) {
			synchronous, _ := f.installAndStallLeader(logicalTopology())
			f.endangerSlot(true)
			f.mustRun(f.prepareSwitchover(logicalTopology(), synchronous.String(), "run"))
			f.assertDeclaredLeader(synchronous)
		},
		"that fails over after any command": func(f *testSimulator) {
			synchronous, _ := f.installAndStallLeader(w)
			for at, left := 1, 0; left <= 0; at++ {
				f.mutateLocked(func() { f.declaredDatabase().setLeader(east0); left = at })
				f.afterCommands(func(string) error {
					if left--; left == 0 {
						f.declaredDatabase().setLeader(synchronous)
					}
					return nil
				})
				f.mustRun(f.prepareSwitchover(w, synchronous.String(), time.Now().Format("150405.000")))
				f.assertDeclaredLeader(synchronous)
			}
		},
		"that still commits": func(f *testSimulator) {
			synchronous, _ := f.installAndStallLeader(w)
			f.mutateLocked(func() { f.declaredDatabase().diagnosis = `{"format_version":"1.0","writable":true}` })
			f.assertRefused(f.prepareSwitchover(w, synchronous.String(), "run"), "target-unhealthy")
		},
	})
}

func TestInterruptedSwitchover(t *testing.T) {
	w := postgresTopology()
	isPending := func(e rollout.Event) bool { return e.Code == "switchover-pending" }
	scenarios := map[string]func(*testSimulator){"before its command": func(f *testSimulator) {
		f.installWithLeader(w)
		run, isStopped := f.prepareSwitchover(w, "r-north", "run"), false
		run.skipsReplanning = true
		f.afterCommands(func(verb string) error {
			if verb == verbLeader && !isStopped {
				isStopped = true
				close(run.stop)
			}
			return nil
		})
		assert.ErrorIs(f.t, run.executePlan(), rollout.ErrStopped)
		assert.Check(f.t, !slices.ContainsFunc(run.events, isPending))
		f.assertDeclaredLeader(east0)
	}}
	for name, aborts := range map[string]bool{"by a timeout": false, "by an abort": true} {
		scenarios[name] = func(f *testSimulator) {
			f.installWithLeader(w)
			run := f.prepareSwitchover(w, "r-north", "run")
			f.afterCommands(func(verb string) error {
				if verb != verbTransfer {
					return nil
				}
				if f.declaredDatabase().setLeader(east0); aborts {
					run.cancel()
					return context.Canceled
				}
				return context.DeadlineExceeded
			})
			assert.Check(f.t, run.executePlan() != nil && slices.ContainsFunc(run.events, isPending))
		}
	}
	runScenarios(t, scenarios)
}

func TestRestartWaitsForStalledLeader(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		synchronous, _ := f.installAndStallLeader(postgresTopology())
		run := f.prepareRestart(postgresTopology(), synchronous.String(), "restart")
		assert.Check(f.t, len(run.plan.Refusals) > 0 || run.executePlan() != nil)
		assert.Equal(f.t, len(f.disruptedReplicas()), 0)
	})
}
