package simulator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// In these tests, a query fails that would have shown a hazard.

// prepareWhileQueriesFail plans while no command runs in any replica.
func (f *testSimulator) prepareWhileQueriesFail(prepare func() *preparedRun) *preparedRun {
	f.mutateLocked(func() { f.queries.exec = func([]string, *rollout.ExecResult) error { return errQueryTimedOut } })
	defer f.clearQueryFaults()
	return prepare()
}

// assertDeferredBy verifies that a plan takes no replica down, because a check is unknown.
func (f *testSimulator) assertDeferredBy(c *preparedRun, check string, kind evidence.Kind) {
	f.t.Helper()
	assert.Assert(f.t, slices.ContainsFunc(c.plan.Unknown, func(u planner.UnknownResult) bool {
		return u.Check == check && u.Evidence == kind && u.Status == evidence.Failed && u.Defers
	}), "%s: unknown results %v, refusals %v", c.id, c.plan.Unknown, c.plan.Refusals)
	assert.Assert(f.t, len(c.plan.Held) > 0 && !slices.ContainsFunc(c.plan.Steps, planner.Step.Disruptive), "%s: %v", c.id, c.plan.Steps)
}

func (f *testSimulator) setVoters(n int) { f.mutateLocked(func() { f.asCockroachDB().voters = n }) }

// The topology declares five voters, but the database has three.
func TestFailedReplicationQueryDefersDisruptions(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.setVoters(3)
		restart := func() *preparedRun { return f.prepareRestart(w, "", "restart") }
		f.assertRefusedBy(restart(), "quorum")
		f.assertDeferredBy(f.prepareWhileQueriesFail(restart), "quorum", evidence.Replication)
		f.assertDeferredBy(f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareEvacuate(w, "r-north", "evacuate") }),
			"quorum", evidence.Replication)
	})
}

func TestFailedReplicationQueryDefersRestartsDuringOutage(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1).withReplicas(2, 2, 1), "install")
		f.setVoters(3)
		f.setRegionLost("north", true)
		time.Sleep(time.Minute)
		c := f.prepareWhileQueriesFail(func() *preparedRun {
			return f.prepareApply(cockroachTopology(imageV2).withReplicas(2, 2, 1), "upgrade")
		})
		f.assertDeferredBy(c, "quorum", evidence.Replication)
		assert.NilError(t, c.executePlan())
		assert.Equal(t, len(f.disruptedReplicas()), 0)
	})
}

func TestFailedVersionQueryDefersDowngrade(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		old, next := f.upgradeWithoutFinalizing()
		f.mustRun(f.prepareWithEvidence(f.observeInput(next, "finalize"), "finalize", planner.BuildFinalize))
		c := f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareApply(old, "downgrade") })
		f.assertDeferredBy(c, "data-version", evidence.DataVersion)
		assert.ErrorIs(t, f.assertStopsHarmlessly(c), rollout.ErrOutdated) // the query works again under the lock
	})
}

// The pod template is harmless, but loads its environment from a ConfigMap that is edited after the installation.
func TestRestartReadsConfigMapsForDestructiveFlags(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		in := f.observeInput(restorable(threeMemberEtcd()), "install")
		in.Desired = withEditedDesiredTemplates(in.Desired, func(_, container map[string]any) {
			container["name"], container["envFrom"] = "etcd", []any{map[string]any{"configMapRef": map[string]any{"name": "tuning"}}}
		})
		f.mustRun(f.prepareWithEvidence(f.Observe(in), "install", planner.Build))
		in.CheckManifests = true
		restart := func() *preparedRun {
			return f.prepareWithEvidence(f.Observe(in), "restart", func(in planner.Input) *planner.Plan {
				return planner.BuildRestart(in, planner.Restart{})
			})
		}
		waiting := restart().withoutReplanning()
		f.mutateLocked(func() {
			for _, c := range f.clusters {
				ref := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: "bank", Name: "tuning"}
				c.objects[ref] = map[string]any{"data": map[string]any{"ETCD_FORCE_NEW_CLUSTER": "true"}}
			}
		})
		f.assertRefusedBy(restart(), "destructive-flags")
		assert.ErrorIs(t, f.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
		f.mutateLocked(func() { f.queries.configMap = errQueryTimedOut })
		f.assertDeferredBy(restart(), "destructive-flags", evidence.ConfigMaps)
	})
}

func TestAssumeSafeOverridesOnlyTheNamedUnknownResult(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		restart := func(assumed ...string) *preparedRun {
			f.assumeSafe = assumed
			return f.prepareRestart(w, "east/bank-0", "restart")
		}
		f.failCommands(f.observeInput(w, "profile").Profile.Hooks.Replication.Show)
		f.assertDeferredBy(restart("capacity"), "quorum", evidence.Replication)
		f.mustRun(restart("quorum"))
		assert.Equal(t, len(f.disruptedReplicas()), 1)

		waiting := restart("quorum")
		f.clearQueryFaults()
		f.setVoters(3)
		f.assertRefusedBy(restart("quorum"), "quorum")
		assert.ErrorIs(t, f.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
	})
}

// A Go caller may fill the input without the collector.
func TestEngineChecksAPlanBuiltWithoutEvidence(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.setVoters(3)
		collected := f.observeInput(w, "restart")
		in := planner.Input{
			Topology: collected.Topology, Profile: collected.Profile, Desired: collected.Desired, Observed: collected.Observed,
			Now: collected.Now,
		}
		c := f.preparePlan(in, planner.BuildRestart(in, planner.Restart{}), "restart").withoutReplanning()
		assert.Equal(t, len(c.plan.Unknown)+len(c.plan.Held), 0)
		assert.Equal(t, len(lists.Filter(c.plan.Steps, planner.Step.Disruptive)), 9)
		assert.Assert(t, f.assertStopsHarmlessly(c) != nil)
	})
}

// With a replica down, the database may be unable to answer until that replica is repaired.
func TestFailedQueriesDoNotDeferRestoringService(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mustRun(f.prepareEvacuate(w, "r-north", "evacuate"))
		f.scaleByHand("west", 0)
		f.assertQuorum(false)
		c := f.prepareRestore(w, "r-north", "restore")
		assert.Equal(t, c.input.Evidence[evidence.Replication].Status, evidence.Failed)
		f.mustRun(c)
		f.assertQuorum(true)
		assert.Equal(t, f.podCounts(), [3]int{3, 3, 3})
	})
}

// The cluster can be read, but its dry runs fail. Any other error could start an automatic rollback.
func TestFailedComparisonUnderTheLockIsUnknown(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		c := f.prepareApply(installCockroach(f).withImage(imageV2), "upgrade")
		hazardScene{preparedRun: c}.editInput(func(in *planner.Input) {
			in.Observed = slices.Clone(in.Observed)
			in.Observed[0].Unreachable = "the admission webhook timed out"
		})
		stopped, isCheck := errors.AsType[*rollout.CheckError](f.assertStopsHarmlessly(c))
		assert.Assert(t, isCheck && stopped.Unchanged && len(stopped.Refusals) == 0)
		assert.Equal(t, stopped.Unknown[0].Evidence, evidence.Objects)
	})
}

func TestDamagedRecordDoesNotEndAnEvacuation(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mustRun(f.prepareEvacuate(w, "r-north", "evacuate"))
		f.mutateLocked(func() {
			f.queries.editState = func(s *regions.ClusterState) {
				s.Stored.Evacuations, s.Stored.Damaged = nil, []string{"evacuations.json"}
			}
		})
		c := f.prepareApply(w, "apply")
		f.assertDeferredBy(c, "state", evidence.StateKeys)
		assert.NilError(t, c.executePlan())
		assert.Equal(t, f.podCounts(), [3]int{3, 3, 0})
		f.mustRun(f.prepareRestore(w, "r-north", "restore"))
		assert.Equal(t, f.podCounts(), [3]int{3, 3, 3})
	})
}

func TestDeferredStepsOfASavedPlanAreNotComplete(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f).withImage(imageV2)
		c := f.prepareApply(w, "save")
		blind := f.prepareWhileQueriesFail(func() *preparedRun { return f.prepareApply(w, "apply") })
		f.assertDeferredBy(blind, "quorum", evidence.Replication)
		assert.Equal(t, planner.Save(c.plan, c.input).CountCompletedSteps(blind.plan), 0)
	})
}
