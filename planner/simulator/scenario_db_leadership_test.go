package simulator

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (w testTopology) preferringLeaderIn(names ...string) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.PreferredLeaderRegions = names })
}

// prepareSwitchover takes a region or a replica.
func (f *testSimulator) prepareSwitchover(w testTopology, target, id string) *preparedRun {
	request := planner.Switchover{Region: target}
	if replica, err := regions.ParseReplicaID(target); err == nil {
		request = planner.Switchover{Replica: replica}
	}
	return f.prepareWithEvidence(f.observeInput(w, id), id, func(in planner.Input) *planner.Plan {
		return planner.BuildSwitchover(in, request)
	})
}

func (f *testSimulator) forceLeader(id regions.ReplicaID) {
	f.mutateLocked(func() { f.asEtcd().setLeader(id) })
}

func (f *testSimulator) assertLeaderIn(cluster string) {
	f.t.Helper()
	f.readLocked(func() { assert.Check(f.t, f.asEtcd().leader.Cluster == cluster, "the leader is %s", f.asEtcd().leader) })
}

func warnsAboutLeader(c *preparedRun) bool {
	return slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Code == "leader-not-preferred" })
}

// leadershipCases end with the leader in north, whose only replica must give up leadership when it restarts.
func leadershipCases() []commandCase {
	plain := withoutUpdateSurvivalGoal(withDynamicMembership(fiveMemberStaticEtcd(etcdImageV1)))
	w := plain.preferringLeaderIn("r-north", "r-west")
	installed := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) { f.mustApply(w, "install"); f.forceLeader(replicaIn("east", 0)) }
	}
	out := []commandCase{
		{name: "install", target: w, setup: func(*testSimulator) {}},
		{name: "field", target: w, setup: installed(plain)},
		{name: "update", target: w.withImage(etcdImageV2), setup: installed(w)},
		{name: "switchover", target: plain, setup: installed(plain), newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareSwitchover(plain, "r-north", id)
		}},
		{name: "restart", target: w, setup: installed(w), newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareRestart(w, "north", id)
		}},
		{
			name: "restore", target: w, newRun: func(f *testSimulator, id string) *preparedRun {
				return f.prepareRestore(w, "r-north", id)
			},
			setup: func(f *testSimulator) {
				f.mustApply(w, "install")
				f.mustRun(f.prepareEvacuate(w, "r-north", "away"))
				f.assertLeaderIn("west")
			},
		},
	}
	for i, c := range out {
		out[i].name, out[i].verify = "leader-"+c.name, func(f *testSimulator) { f.assertLeaderIn("north"); f.assertConverged(c.target) }
	}
	return out
}

func TestRunsEndWithPreferredLeader(t *testing.T) {
	t.Parallel()
	cases := leadershipCases()
	replace, drill := cases[4], cases[4]
	replace.name, replace.newRun = "replace", func(f *testSimulator, id string) *preparedRun {
		return f.prepareReplace(replace.target, replicaIn("north", 0), id)
	}
	drill.name, drill.newRun = "drill", func(f *testSimulator, id string) *preparedRun { return f.prepareFailoverDrill(drill.target, id) }
	for _, c := range sampling.Subset(t, 3, append(cases, replace, drill)) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				c.setup(f)
				run := c.prepareRun(f, "run")
				f.mustRun(run)
				assert.Check(f.t, !warnsAboutLeader(run))
				c.verify(f)
			})
		})
	}
}

func TestLeaderDeviationIsNotDrift(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		plain := withBuiltinTLS(fiveMemberStaticEtcd(etcdImageV1))
		w := plain.preferringLeaderIn("r-north")
		f.mustApply(w, "install")
		before := f.prepareApply(w, "before").plan
		f.forceLeader(replicaIn("east", 0))
		f.mutateLocked(func() { f.clusters["west"].stateConfigMap.LeaderRegions = nil }) // one cluster's record decides nothing
		after := f.prepareApply(w, "after").plan
		assert.Check(f.t, after.Empty() && after.Digest == before.Digest)
		assert.Equal(f.t, len(after.Notes), len(before.Notes)+1)
		assert.Check(f.t, planner.BuildRenewal(f.observeInput(plain.preferringLeaderIn("r-west"), "outdated CronJob")).Empty())

		f.mustApply(plain, "remove the field")
		f.assertLeaderIn("east")
		f.mustApply(w, "add it again")
		f.assertLeaderIn("north")
		assert.Equal(f.t, len(f.disruptedReplicas()), 0)
	})
}

func TestFailedLeaderMoveOnlyWarns(t *testing.T) {
	t.Parallel()
	north := replicaIn("north", 0)
	for name, c := range map[string]struct {
		fault func(*testSimulator)
		want  string
	}{
		"transfer fails": {func(f *testSimulator) { f.asEtcd().refusesLeadership = map[regions.ReplicaID]bool{north: true} }, "east"},
		"paused":         {(*testSimulator).pauseDeployment, "east"},
		"lagging":        {func(f *testSimulator) { f.asEtcd().lag = map[regions.ReplicaID]int64{north: 5001} }, "west"},
		"region lost":    {func(f *testSimulator) { f.setRegionLostLocked("north", true) }, "west"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w := fiveMemberStaticEtcd(etcdImageV1)
				f.mustApply(w, "install")
				f.forceLeader(replicaIn("east", 0))
				f.mutateLocked(func() { c.fault(f) })
				w = w.preferringLeaderIn("r-north", "r-west")
				run := f.prepareApply(w, "prefer")
				f.mustRun(run)
				assert.Check(f.t, warnsAboutLeader(run))
				f.assertLeaderIn(c.want)
				assert.Check(f.t, f.prepareApply(w, "again").plan.Empty())
			})
		})
	}
}

// Each fault is introduced after planning. It must stop that run, and refuse the next plan.
func TestSwitchoverRefusals(t *testing.T) {
	t.Parallel()
	north, w := replicaIn("north", 0), fiveMemberStaticEtcd(etcdImageV1)
	edit := func(change func(*fakeEtcd)) func(*testSimulator) {
		return func(f *testSimulator) { f.mutateLocked(func() { change(f.asEtcd()) }) }
	}
	for name, c := range map[string]struct {
		fault func(*testSimulator)
		code  string
	}{
		"lag":          {edit(func(d *fakeEtcd) { d.lag = map[regions.ReplicaID]int64{north: 5001} }), "target-lagging"},
		"unresponsive": {edit(func(d *fakeEtcd) { d.unresponsive = map[regions.ReplicaID]bool{north: true} }), "target-unhealthy"},
		"partitioned":  {edit(func(d *fakeEtcd) { d.partitioned = map[regions.ReplicaID]bool{north: true} }), "target-unhealthy"},
		"not ready":    {func(f *testSimulator) { f.hangReplicas(north.String()) }, "target-unhealthy"},
		"paused":       {func(f *testSimulator) { f.mutateLocked(f.pauseDeployment) }, "paused"},
		"failed query": {
			func(f *testSimulator) { f.failCommands(w.loadProfile(f.t).Hooks.LeadershipTransfer.Query.Hook) },
			"leader-unknown",
		},
		"failed health check": {func(f *testSimulator) {
			f.failCommands(profiles.Hook{Argv: w.loadProfile(f.t).Hooks.HealthCheck.Tables[0].Argv})
		}, "target-unhealthy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(w, "install")
				f.forceLeader(replicaIn("east", 0))
				run := f.prepareSwitchover(w, north.String(), "planned")
				assert.Equal(f.t, len(run.plan.Steps), 1)
				c.fault(f)
				run.skipsReplanning = true
				assert.Check(f.t, run.executePlan() != nil)
				f.assertRefused(f.prepareSwitchover(w, "r-north", "again"), c.code)
				f.assertLeaderIn("east")
			})
		})
	}
}

func TestSwitchoverWhileOtherReplicasAreDown(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveMemberStaticEtcd(etcdImageV1).preferringLeaderIn("r-east")
		f.mustApply(w, "install")
		f.setRegionLost("north", true)
		f.hangReplicas("west/bank-0")
		f.mutateLocked(func() { f.asEtcd().lag = map[regions.ReplicaID]int64{replicaIn("west", 1): 5000} })
		f.mustRun(f.prepareSwitchover(w, "r-west", "move"))
		f.assertLeaderIn("west")
		assert.Check(f.t, f.prepareSwitchover(w, "r-west", "again").plan.Empty())
	})
}

func TestSwitchoverDependsOnProfile(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{cockroachTopology(imageV1), declaredTopology("stop-first"), declaredTopology("register-first")} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			if w.directory != "register-first" {
				f.assertRefused(f.prepareSwitchover(w, "r-west", "move"), "switchover-unsupported")
				return
			}
			for _, cluster := range []string{"west", "north"} {
				f.mustRun(f.prepareSwitchover(w, "r-"+cluster, cluster))
				assert.Equal(f.t, f.fakeDB.(*fakeDeclared).leader.Cluster, cluster)
			}
		})
	}
}

// A former leader's readiness probe can fail after the last health check.
func TestSummaryWaitsForReadinessAfterALeadershipTransfer(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withBuiltinTLS(fiveMemberStaticEtcd(etcdImageV1))
		f.mustApply(w, "install")
		f.forceLeader(replicaIn("east", 0))
		run := f.prepareSwitchover(w, "r-north", "switchover")
		run.onEvent = func(e rollout.Event) {
			if east := f.clusters["east"]; e.Type == rollout.EventStepStart && e.Step == run.plan.Steps[len(run.plan.Steps)-1].ID {
				setReady := func(ready bool) {
					east.pods[replicaIn("east", 0).Pod()].ready, f.lastExternalChange = ready, f.now()
					east.recordChange()
				}
				setReady(false)
				east.runAfter(25*time.Second, func() { setReady(true) })
			}
		}
		f.mustRun(run)
		health := lists.Filter(run.events, func(e rollout.Event) bool { return e.Type == rollout.EventHealth })
		assert.Equal(f.t, health[len(health)-1].Health.FaultTolerance.QuorumMargin, run.plan.Goal.SteadyState.QuorumMargin)
	})
}
