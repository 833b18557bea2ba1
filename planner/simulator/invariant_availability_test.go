package simulator

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// writeUnchecked performs a step's write with the lock and a journal entry, but without any of the engine's checks. It returns how many
// invariants that violates.
func (f *testSimulator) writeUnchecked(step planner.Step, write func(context.Context, *simulatedRun) error) (violations int) {
	f.t.Helper()
	ctx, seen := context.Background(), map[string]map[string]string{}
	r := f.newRun(planner.Input{Topology: f.topology}, &planner.Plan{Steps: []planner.Step{step}}, "unchecked")
	for _, name := range f.clusterNames() {
		assert.NilError(f.t, leasesPort{r}.Acquire(ctx, name, r.id, func(string) {}))
		f.readLocked(func() {
			r.epoch, seen[name] = f.clusters[name].term.Epoch, f.clusters[name].observedState().Seen
		})
	}
	assert.NilError(f.t, r.Append(journal.Entry{Event: journal.StepIntended, Step: step.ID, Cluster: step.Cluster, Seen: seen}))
	assert.NilError(f.t, write(ctx, r))
	time.Sleep(10 * time.Second)
	f.mutateLocked(func() { violations, f.violations = len(f.violations), nil })
	return violations
}

// stopClusterUnchecked scales a cluster to zero, as a step for which the planner has predicted an outage.
func (f *testSimulator) stopClusterUnchecked(cluster string, isAccepted bool) (violations int) {
	f.t.Helper()
	step := planner.Step{
		ID: "leave", Kind: planner.KindEvacuate, Cluster: cluster,
		FaultTolerance: &regions.FaultTolerance{QuorumMargin: -1},
	}
	step.Payload.AcceptsOutage = isAccepted
	return f.writeUnchecked(step, func(ctx context.Context, r *simulatedRun) error {
		s := f.clusters[cluster].statefulSets["bank"]
		_, err := statefulSetsPort{r}.SetRollout(ctx, cluster, "bank", 0, s.spec.partition, strconv.Itoa(s.version))
		return err
	})
}

func (f *testSimulator) scaleByHand(cluster string, replicas int) {
	f.mutateLocked(func() {
		f.clusters[cluster].statefulSets["bank"].updateSpec(func(n *statefulSetSpec) { n.replicas = replicas })
	})
	time.Sleep(time.Minute)
}

func (f *testSimulator) assertQuorum(want bool) {
	f.t.Helper()
	f.readLocked(func() { assert.Check(f.t, f.hasQuorum() == want, "want quorum: %t\n%s", want, f.logTail()) })
}

// queryRanges returns the results of CockroachDB's placement query and health check.
func (f *testSimulator) queryRanges() (dependentOnRegion, underReplicated int) {
	f.readLocked(func() {
		db := f.asCockroachDB()
		out := db.runStatement(regions.ReplicaID{}, []string{"--execute=SELECT FROM crdb_internal.ranges_no_leases"})
		dependentOnRegion = mustValue(strconv.Atoi(strings.Fields(out.Stdout)[1]))
		for _, row := range strings.Fields(db.formatNodeStatus(f.now()))[1:] {
			underReplicated += mustValue(strconv.Atoi(row[strings.LastIndex(row, ",")+1:]))
		}
	})
	return dependentOnRegion, underReplicated
}

// The invariants judge a pod by whether it serves. Here all three sidecars vote, but only one standby acknowledges commits.
func TestInvariantsProtectAnUnreadyStandby(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.installWithLeader(postgresTopology())
		f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing, north0: readyButDown})
		step := planner.Step{ID: "restart", Kind: planner.KindRestart, Cluster: "west", Payload: planner.Payload{Repairs: true}}
		assert.Equal(t, f.writeUnchecked(step, func(ctx context.Context, r *simulatedRun) error {
			return podsPort{r}.Delete(ctx, "west", f.clusters["west"].pods["bank-0"].observedState())
		}), 1)
	})
}

func TestJudgeCountsReplicasScaledToZero(t *testing.T) {
	scenarios := map[string]func(*testSimulator){}
	for name, w := range map[string]testTopology{"cockroachdb": cockroachTopology(imageV1), "etcd": etcdTopology(etcdImageV1)} {
		scenarios[name+" by a stale plan"] = func(f *testSimulator) {
			f.mustApply(w, "install")
			assert.Equal(f.t, f.stopClusterUnchecked("east", false), 0)
			f.assertQuorum(true)
			assert.Equal(f.t, f.stopClusterUnchecked("west", false), 1)
			f.assertQuorum(false)
		}
		scenarios[name+" with an accepted outage"] = func(f *testSimulator) {
			f.mustApply(w, "install")
			assert.Equal(f.t, f.stopClusterUnchecked("east", false)+f.stopClusterUnchecked("west", true), 0)
			f.assertQuorum(false)
		}
		scenarios[name+" by hand"] = func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(f.startTrackingAvailability)
			f.scaleByHand("east", 0)
			assert.Equal(f.t, f.totalDowntime(), time.Duration(0))
			f.scaleByHand("west", 0)
			assert.Assert(f.t, f.totalDowntime() > 59*time.Second, f.totalDowntime())
		}
	}
	runScenarios(t, scenarios)
}

// User ranges with three voters survive the loss of the large region, but the system ranges have three of their five voters there.
func TestJudgeCountsSystemRanges(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		withGoal := func(goal regions.Failure) testTopology {
			return cockroachTopology(imageV1).withEdit(func(t *regions.Topology) {
				t.Spec.Survive.Failure, t.Spec.Survive.WhileUpdating, t.Spec.Survive.Voters = goal, regions.FailureNone, 3
				for _, region := range t.Spec.Regions {
					if region.Name != "r-east" {
						region.Clusters[0].Replicas = 1
					}
				}
			})
		}
		f.mustApply(withGoal(regions.FailureNode), "install")
		f.mutateLocked(func() { f.setTopology(withGoal(regions.FailureRegion).buildTopology(t)) })
		time.Sleep(time.Minute)
		assert.Equal(t, f.stopClusterUnchecked("east", false), 1)
		f.assertQuorum(false)
	})
}

// During a long evacuation the voters move to the other two regions, so neither can stop until the voters have moved back.
func TestJudgeFollowsReReplication(t *testing.T) {
	evacuateAndRestore := func(f *testSimulator, away time.Duration, wantMoved bool) {
		installCockroach(f)
		assert.Equal(f.t, f.stopClusterUnchecked("east", false), 0)
		time.Sleep(away)
		dependent, underReplicated := f.queryRanges()
		assert.Equal(f.t, dependent > 0, wantMoved)
		assert.Equal(f.t, underReplicated == 0, wantMoved)
		f.mutateLocked(func() { f.asCockroachDB().stalled = true })
		f.scaleByHand("east", 3)
		dependent, underReplicated = f.queryRanges()
		assert.Equal(f.t, dependent > 0, wantMoved)
		assert.Equal(f.t, underReplicated, 0)
	}
	runScenarios(t, map[string]func(*testSimulator){
		"short evacuation": func(f *testSimulator) {
			evacuateAndRestore(f, time.Minute, false)
			assert.Equal(f.t, f.stopClusterUnchecked("west", false), 0)
		},
		"before rebalancing": func(f *testSimulator) {
			evacuateAndRestore(f, time.Hour, true)
			assert.Equal(f.t, f.stopClusterUnchecked("west", false), 1)
			f.assertQuorum(false)
		},
		"after rebalancing": func(f *testSimulator) {
			evacuateAndRestore(f, time.Hour, true)
			f.mutateLocked(func() { f.asCockroachDB().stalled, f.asCockroachDB().moveDuration = false, time.Hour })
			time.Sleep(45 * time.Minute)
			dependent, _ := f.queryRanges()
			assert.Equal(f.t, dependent, rangeReplicasPerNode/4)
			time.Sleep(15 * time.Minute)
			assert.Equal(f.t, f.stopClusterUnchecked("west", false), 0)
			f.assertQuorum(true)
		},
	})
}

func TestJudgeChecksGoalWhileUpdating(t *testing.T) {
	t.Parallel()
	for voters, want := range map[int]int{5: 0, 3: 1} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installCockroach(f)
			f.mutateLocked(func() { f.asCockroachDB().voters = voters })
			time.Sleep(time.Minute)
			step := planner.Step{
				ID: "restart", Kind: planner.KindRestart, Cluster: "east",
				FaultTolerance: &regions.FaultTolerance{QuorumMargin: 1, Survives: map[regions.Failure]bool{regions.FailureZone: true}},
			}
			assert.Equal(t, want, f.writeUnchecked(step, func(ctx context.Context, r *simulatedRun) error {
				return podsPort{r}.Delete(ctx, "east", f.clusters["east"].pods["bank-0"].observedState())
			}))
		})
	}
}

// Two of six members are a minority of a single group, but a majority of some range with three voters.
func TestJudgeUsesDeclaredQuorumModel(t *testing.T) {
	t.Parallel()
	for model, available := range map[regions.Model]bool{regions.ModelQuorumGroup: true, regions.ModelRanges: false} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := declaredTopology("self-joining").withReplicas(2, 2, 2)
			f.mustApply(w.withEdit(func(t *regions.Topology) { t.Spec.Survive.Model, t.Spec.Survive.Voters = model, 3 }), "install")
			f.scaleByHand("east", 1)
			f.assertQuorum(true)
			f.scaleByHand("west", 1)
			f.assertQuorum(available)
		})
	}
}
