package simulator

import (
	"context"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestRepairsWithIncompleteEvidence(t *testing.T) {
	pg := postgresTopology()
	scenarios := map[string]func(*testSimulator){
		"a standby fails during the leadership transfer": func(f *testSimulator) {
			f.installWithLeader(pg)
			sick := sickReplicas{east0: crashingSidecar}
			f.sickenUntilRestarted(sick)
			f.mutateLocked(func() {
				f.queries.exec = func(argv []string, _ *rollout.ExecResult) error {
					if leader := f.declaredDatabase().leader; simulatedVerb(argv) == verbTransfer && leader != east0 {
						sick[map[regions.ReplicaID]regions.ReplicaID{west0: north0, north0: west0}[leader]] = readyButDown
						f.makeSick(f.sicknessOf)
					}
					return nil
				}
			})
			pods := f.podUIDs()
			f.withoutOutage(func() { assert.Check(f.t, f.runWithPatience(f.prepareRestart(pg, east0.String(), "restart")) != nil) })
			assert.Equal(f.t, len(sick), 2)
			assert.DeepEqual(f.t, f.podUIDs(), pods)
		},
		"one lost health query": func(f *testSimulator) {
			f.installWithLeader(pg)
			isLost := false
			f.mutateLocked(func() {
				f.queries.exec = func(argv []string, _ *rollout.ExecResult) error {
					if simulatedVerb(argv) == verbHealth && !isLost {
						isLost = true
						return errQueryTimedOut
					}
					return nil
				}
			})
			steps := f.prepareApply(withCure(pg), "upgrade").plan.Steps
			assert.Check(f.t, isLost && !slices.ContainsFunc(steps, func(s planner.Step) bool { return s.Payload.Repairs }))
		},
		"a leader that has recovered is not stopped without a transfer": func(f *testSimulator) {
			f.installWithLeader(pg)
			f.sickenUntilUpdated(pg, sickReplicas{east0: unreadyButServing})
			c := f.prepareApply(withCure(pg), "fix").withoutReplanning()
			f.sickenUntilRestarted(nil)
			f.mutateLocked(func() { f.clusters["east"].pods["bank-0"].finishSickStartup() })
			err := c.executeWithCommands(map[string]podExecFunc{
				simulatedProgram: func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
					if simulatedVerb(argv) == verbTransfer {
						return rollout.ExecResult{ExitCode: 1}, nil
					}
					return c.enginePorts().Pods.Exec(ctx, id, argv)
				},
			})
			assert.Check(f.t, err != nil && len(f.disruptedReplicas()) == 0, "%v", err)
		},
		"no queries and no quorum": func(f *testSimulator) {
			w := genericProfileTopology()
			f.mustApply(w, "install")
			f.sickenUntilRestarted(sickReplicas{east0: unreadyAndDown, west0: unreadyAndDown, north0: unreadyAndDown})
			f.mustRun(f.prepareRestart(w, "", "restart"))
			f.assertConverged(w)
		},
	}
	for _, w := range []testTopology{pg, threeMemberEtcd()} {
		scenarios[w.database+" without pods/exec"] = func(f *testSimulator) {
			f.installWithLeader(w)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing, north0: readyButDown})
			f.forbidExec()
			pods := f.podUIDs()
			assert.Check(f.t, f.runWithPatience(f.prepareRestart(w, west0.String(), "restart")) != nil)
			assert.DeepEqual(f.t, f.podUIDs(), pods)
		}
	}
	runScenarios(t, scenarios)
}

func TestOtherCommandsEndOnDelete(t *testing.T) {
	killRepair := func(f *testSimulator) *disaster {
		cured := withCure(f.installWithSickLowOrdinal(crashLooping))
		killed := f.prepareApply(cured, "killed")
		killed.fault = crashPoint{"delete-pod", 1}.injectFault(faultCrashAfterWrite)
		assert.Assert(f.t, killed.executePlan() != nil && f.isOnDelete())
		time.Sleep(5 * time.Minute)
		return &disaster{testSimulator: f, file: restorable(cured)}
	}
	t.Parallel()
	for name, scenario := range map[string]func(*testSimulator){
		"recover": func(f *testSimulator) {
			d := killRepair(f)
			d.loseRegions("west", "north")
			d.mustRecover(confirmUnfenced(recoverRequest("west", "north")), "recover")
			assert.Check(f.t, !f.isOnDelete())
		},
		"restore": func(f *testSimulator) {
			d := killRepair(f)
			d.saveSnapshots()
			d.mustRecover(restoreRequest("first"), "restore")
			assert.Check(f.t, !f.isOnDelete())
		},
		"replace": func(f *testSimulator) {
			w := f.installWithSickLowOrdinal(crashLooping)
			assert.Assert(f.t, f.runWithPatience(f.prepareReplace(w, east0, "old-template")) != nil)
			f.mustRun(f.prepareApply(withCure(w), "fix"))
			assert.Assert(f.t, f.isOnDelete())
			f.mustRun(f.prepareReplace(withCure(w), east0, "new-template"))
			assert.Check(f.t, !f.isOnDelete())
		},
	} {
		t.Run(name, func(t *testing.T) { runSimulation(t, optionsWithExpansionMode(expandOnline), scenario) })
	}
}
