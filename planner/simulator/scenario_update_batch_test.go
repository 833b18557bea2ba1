package simulator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

func (w testTopology) withBatchesOf(n int, goal regions.Failure) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Rollout.MaxUnavailable, t.Spec.Survive.WhileUpdating = n, goal })
}

// zonedCockroach has two nodes in each of nine zones.
func zonedCockroach(image string) testTopology {
	return cockroachTopology(image).withReplicas(6, 6, 6).withBatchesOf(10, regions.FailureZone)
}

func sevenMemberEtcd(image string, goal regions.Failure) testTopology {
	return etcdTopology(image).withReplicas(2, 3, 2).withBatchesOf(2, goal)
}

// streamingDatabase has two replicas in each of six zones, and replication groups besides its main one, as NATS has.
func streamingDatabase(image string, goal regions.Failure) testTopology {
	w := declaredTopology("stop-first").withReplicas(4, 4, 4).withImage(image).withBatchesOf(4, goal)
	w.editProfile = func(p *profiles.Profile) { p.Hooks.Groups = &profiles.GroupsQuery{RunOn: profiles.RunOnEveryReplica} }
	return w
}

const streamingV1, streamingV2 = "example.com/db:v1", "example.com/db:v2"

// placeGroups gives each group as the names of its voters.
func (f *testSimulator) placeGroups(groups ...string) {
	f.mutateLocked(func() {
		d := f.database
		d.groups = lists.Map(groups, func(voters string) []int {
			return lists.Map(strings.Fields(voters), func(name string) int {
				return slices.Index(d.members, d.members.byReplica(mustValue(regions.ParseReplicaID(name))))
			})
		})
	})
}

func plannedBatchSizes(p *planner.Plan) []int {
	return lists.Map(lists.Filter(p.Steps, planner.Step.Disruptive), func(s planner.Step) int { return len(s.Disrupts) })
}

// runAndCountDown returns the most replicas that were down at once.
func (f *testSimulator) runAndCountDown(c *preparedRun) (n int) {
	f.t.Helper()
	before := f.podUIDs()
	f.mutateLocked(func() { f.maxDown = 0 })
	f.mustRun(c)
	f.assertPodsRestartedOnce(before)
	f.readLocked(func() { n = f.maxDown })
	return n
}

func TestUpdateRestartsOneZoneAtATime(t *testing.T) {
	t.Parallel()
	for i := range 3 {
		opts := defaultOptions()
		opts.maxUnavailableGateOff, opts.strictController = i == 1, i == 2
		runSimulation(t, opts, func(f *testSimulator) {
			old, next := zonedCockroach(imageV1), zonedCockroach(imageV2)
			if i == 2 {
				old.perZone, next.perZone = true, true
			}
			f.mustApply(old, "install")
			c := f.prepareApply(next, "upgrade")
			assert.Equal(f.t, len(plannedBatchSizes(c.plan)), 10)
			assert.Equal(f.t, plannedBatchSizes(c.plan)[0], 1, "the canary")
			assert.Equal(f.t, f.runAndCountDown(c), 2)
			f.assertConverged(next)
		})
	}
}

func TestSingleGroupRestartsTwoMembersOnlyIfItsGoalAllows(t *testing.T) {
	t.Parallel()
	for goal, want := range map[regions.Failure][]int{
		regions.FailureNode: {1, 2, 2, 2}, regions.FailureRegion: {1, 1, 1, 1, 1, 1, 1, 1, 1},
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			old, next := sevenMemberEtcd(etcdImageV1, goal), sevenMemberEtcd(etcdImageV2, goal)
			if goal == regions.FailureRegion {
				old, next = old.withReplicas(3, 3, 3), next.withReplicas(3, 3, 3)
			}
			f.mustApply(old, "install")
			f.forceLeader(replicaIn("west", 0)) // the simulator checks that it moves first
			c := f.prepareApply(next, "upgrade")
			assert.DeepEqual(f.t, plannedBatchSizes(c.plan), want)
			assert.Equal(f.t, f.runAndCountDown(c), slices.Max(want))
			f.assertConverged(next)
		})
	}
}

func TestBatchesNeedADeclarationAndParallelPods(t *testing.T) {
	t.Parallel()
	for _, isOrdered := range []bool{false, true} {
		opts := defaultOptions()
		opts.ordered = isOrdered
		runSimulation(t, opts, func(f *testSimulator) {
			w := streamingDatabase(streamingV1, regions.FailureNone)
			if !isOrdered {
				w.editProfile = nil
			} else {
				w = zonedCockroach(imageV1)
				f.preinstalling = true
			}
			f.mustApply(w, "install")
			assert.Equal(f.t, slices.Max(plannedBatchSizes(f.prepareApply(withCure(w), "upgrade").plan)), 1)
		})
	}
}

func TestBatchUnderGitOpsUsesOnlyThePartition(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{zonedCockroach(imageV1), sevenMemberEtcd(etcdImageV1, regions.FailureNode)} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			next := withCure(w)
			hazardScene{preparedRun: f.prepareApply(next, "scene")}.editStatefulSets(func(sts *regions.StatefulSetState) {
				sts.AppliedBy = "Flux"
			})
			c := f.prepareApply(next, "reconciled")
			assert.Assert(f.t, !slices.ContainsFunc(c.plan.Steps, func(s planner.Step) bool { return s.Payload.OutOfOrder }))
			assert.Equal(f.t, f.runAndCountDown(c), map[string]int{"": 1, "etcd": 2}[w.database])
		})
	}
}

// The zone east-a has east/bank-0 and east/bank-2.
const crowdedGroup = "east/bank-0 east/bank-2 north/bank-0"

func TestGroupWithTwoVotersInAZoneShrinksItsBatch(t *testing.T) {
	t.Parallel()
	for _, isPlanned := range []bool{true, false} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.assumeSafe = planner.AssumableChecks()
			f.mustApply(streamingDatabase(streamingV1, regions.FailureNone), "install")
			next, want := streamingDatabase(streamingV2, regions.FailureNone), []int{1, 2, 1, 2, 2, 2, 2}
			if isPlanned {
				f.placeGroups(crowdedGroup)
				want = []int{1, 2, 1, 2, 1, 1, 2, 2}
			}
			c := f.prepareApply(next, "upgrade")
			assert.DeepEqual(f.t, plannedBatchSizes(c.plan), want)
			f.placeGroups(crowdedGroup)
			assert.Equal(f.t, f.runAndCountDown(c), 2)
			f.assertConverged(next)
		})
	}
}

// Five voters keep their quorum without two of them, but then tolerate no further failure.
func TestGroupShrinksItsBatchToKeepTheGoal(t *testing.T) {
	t.Parallel()
	for goal, want := range map[regions.Failure][]int{
		regions.FailureNone: {1, 2, 1, 2, 2, 2, 2},
		regions.FailureNode: {1, 2, 1, 2, 1, 1, 2, 2},
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(streamingDatabase(streamingV1, goal), "install")
			f.placeGroups(crowdedGroup + " north/bank-1 west/bank-0")
			c := f.prepareApply(streamingDatabase(streamingV2, goal), "upgrade")
			assert.DeepEqual(f.t, plannedBatchSizes(c.plan), want)
			assert.Equal(f.t, f.runAndCountDown(c), 2)
		})
	}
}

func TestUnknownPlacementShrinksEveryBatch(t *testing.T) {
	t.Parallel()
	for _, isPlanned := range []bool{true, false} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.assumeSafe = planner.AssumableChecks()
			f.mustApply(zonedCockroach(imageV1), "install")
			next := zonedCockroach(imageV2)
			c := f.prepareApply(next, "before")
			if f.failCommands(next.loadProfile(f.t).Hooks.Groups.Hook); isPlanned {
				c = f.prepareApply(next, "after")
				assert.Equal(f.t, len(plannedBatchSizes(c.plan)), 18)
				assert.Equal(f.t, strings.Count(fmt.Sprint(c.plan.Notes), evidence.Groups.Description()), 1, "one note names all zones")
			}
			assert.Equal(f.t, f.runAndCountDown(c), 1)
		})
	}
}

func TestBatchWaitsForALaggingVoter(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(streamingDatabase(streamingV1, regions.FailureNone), "install")
		f.placeGroups("east/bank-3 west/bank-1 north/bank-0")
		f.mutateLocked(func() { f.database.laggingInGroups = map[regions.ReplicaID]bool{replicaIn("north", 0): true} })
		_ = f.mustStop(f.prepareApply(streamingDatabase(streamingV2, regions.FailureNone), "upgrade"))
		assert.Assert(f.t, !slices.Contains(f.disruptedReplicas(), replicaIn("east", 3)), f.disruptedReplicas())
	})
}

// Without a canary, the first batch meets the broken image.
func TestFailedBatchStopsTheRunAndRollsBack(t *testing.T) {
	t.Parallel()
	withoutCanary := func(t *regions.Topology) { t.Spec.Rollout.Canary.Replicas = 0 }
	for _, w := range []testTopology{zonedCockroach(imageV1), sevenMemberEtcd(etcdImageV1, regions.FailureNode)} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			broken := w.withImage(imageBroken).withEdit(withoutCanary)
			_ = f.mustStop(f.prepareApply(broken, "upgrade"))
			assert.Equal(f.t, len(f.disruptedReplicas()), 2)
			f.mustRun(f.prepareRollback(broken, "", "rollback"))
			f.assertConverged(w)
		})
	}
}

func TestPartitionedBatchIsWithdrawnIfAnotherReplicaFails(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.controllerLag, opts.fixedDelays = 8*time.Second, true
	runSimulation(t, opts, func(f *testSimulator) {
		f.mustApply(sevenMemberEtcd(etcdImageV1, regions.FailureNode), "install")
		c, hasFailed := f.prepareApply(sevenMemberEtcd(etcdImageV2, regions.FailureNode), "upgrade"), false
		c.fault = func(op string, _ int) writeFault {
			if intent, _ := c.lastIntent("west"); op == "set-rollout" && c.steps[intent.Step].IsBatch() && !hasFailed {
				hasFailed = true
				f.runAfter(time.Second, func() {
					for _, p := range f.clusters["north"].sortedPods() {
						p.terminatePod(p, "hand")
					}
				})
			}
			return noFault
		}
		f.mutateLocked(f.startTrackingAvailability)
		f.mustRun(c)
		assert.Assert(f.t, hasFailed && f.totalDowntime() == 0, f.logTail())
	})
}

// The controller would otherwise replace the pod after the run has stopped, which deletes the volume.
func TestPartitionedBatchIsWithdrawnIfAPVCIsDeleted(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.controllerLag, opts.fixedDelays, opts.maxUnavailableGateOff = 8*time.Second, true, true
	runSimulation(t, opts, func(f *testSimulator) {
		f.mustApply(sevenMemberEtcd(etcdImageV1, regions.FailureNode), "install")
		c, before := f.prepareApply(sevenMemberEtcd(etcdImageV2, regions.FailureNode), "upgrade").withoutReplanning(), f.podUIDs()[west0]
		c.fault = func(op string, _ int) writeFault {
			if intent, _ := c.lastIntent("west"); op == "set-rollout" && c.steps[intent.Step].IsBatch() {
				f.runAfter(time.Second, func() { f.clusters["west"].deletePVCManually(west0, reclaimPolicyDelete) })
			}
			return noFault
		}
		assert.ErrorIs(f.t, c.executePlan(), rollout.ErrOutdated)
		time.Sleep(10 * time.Minute)
		assert.Equal(f.t, f.podUIDs()[west0], before, f.logTail())
	})
}

// The StatefulSet controller restarts the rest of the batch, one replica at a time.
func TestBatchOfAKilledRunFinishesWithoutLosingQuorum(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.maxUnavailableGateOff = true
	for losesAnother, mostDown := range map[bool]int{false: 1, true: 2} {
		runSimulation(t, opts, func(f *testSimulator) {
			f.mustApply(sevenMemberEtcd(etcdImageV1, regions.FailureNode), "install")
			next := sevenMemberEtcd(etcdImageV2, regions.FailureNode)
			c, restarted := f.prepareApply(next, "killed"), 0
			c.fault = func(op string, _ int) writeFault {
				if intent, _ := c.lastIntent("west"); op != "set-rollout" || !c.steps[intent.Step].IsBatch() {
					return noFault
				}
				restarted = len(f.disruptionOrder)
				return faultCrashAfterWrite
			}
			f.mutateLocked(func() { f.startTrackingAvailability(); f.maxDown = 0 })
			assert.Assert(f.t, c.executePlan() != nil && c.crashed)
			if losesAnother {
				f.mutateLocked(func() {
					p := f.clusters["north"].sortedPods()[0]
					p.terminatePod(p, "hand")
				})
			}
			time.Sleep(10 * time.Minute)
			f.readLocked(func() {
				assert.DeepEqual(f.t, f.disruptionOrder[restarted:], f.batch)
				assert.Equal(f.t, f.maxDown, mostDown)
			})
			f.mustApply(next, "resumed")
			assert.Equal(f.t, f.totalDowntime(), time.Duration(0), f.logTail())
		})
	}
}

// The groups were judged without that failure, and the count of all replicas would allow it.
func TestBatchWaitsIfAnotherReplicaFailsBeforeTheFinalRead(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(streamingDatabase(streamingV1, regions.FailureNone), "install")
		c, hasFailed := f.prepareApply(streamingDatabase(streamingV2, regions.FailureNone), "upgrade"), false
		c.fault = func(op string, _ int) writeFault {
			if op == "refuse-evictions" && len(f.disruptionOrder) == 1 && !hasFailed {
				hasFailed = true
				pod := f.clusters["north"].sortedPods()[0]
				pod.terminatePod(pod, "hand")
			}
			return noFault
		}
		f.mutateLocked(func() { f.maxDown = 0 })
		f.mustRun(c)
		f.readLocked(func() { assert.Check(f.t, hasFailed && f.maxDown == 2, "%d were down", f.maxDown) })
	})
}

// randomGroups returns groups that meet the goal while one replica is down. Only some have several voters in one zone.
func randomGroups(rng *rand.Rand, goal regions.Failure) (groups []string) {
	voters := map[regions.Failure]int{regions.FailureNone: 3, regions.FailureNode: 5, regions.FailureZone: 7}[goal]
	for range rng.IntN(4) {
		var names []string
		zones := map[int]int{}
		for _, i := range rng.Perm(12) {
			if zone := i/4*2 + i%2; len(names) < voters && (zones[zone] == 0 || len(zones) == 6 || rng.IntN(3) == 0) {
				names, zones[zone] = append(names, fmt.Sprintf("%s/bank-%d", rolloutOrder[i/4], i%4)), zones[zone]+1
			}
		}
		if len(names) == voters {
			groups = append(groups, strings.Join(names, " "))
		}
	}
	return groups
}

// The groups move after every step. At every moment, the judge tries each failure that the goal covers.
func TestRandomPlacementsKeepTheGoalDuringBatches(t *testing.T) {
	t.Parallel()
	for seed := range uint64(seedCount(t)) {
		opts, rng := defaultOptions(), rand.New(rand.NewPCG(seed, 130))
		opts.seed = seed
		goal := []regions.Failure{regions.FailureNone, regions.FailureNode, regions.FailureZone}[seed%3]
		runSimulation(t, opts, func(f *testSimulator) {
			f.mustApply(streamingDatabase(streamingV1, goal), "install")
			f.placeGroups(randomGroups(rng, goal)...)
			c := f.prepareApply(streamingDatabase(streamingV2, goal), "upgrade")
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && c.steps[e.Step].Traits().Soaks {
					groups := randomGroups(rng, goal)
					go f.placeGroups(groups...) // events are emitted under the simulator's mutex
				}
			}
			f.mutateLocked(f.startTrackingAvailability)
			f.mustRun(c)
			worst := f.availability.worstTolerance
			assert.Assert(f.t, worst.HasQuorum() && worst.LargestTolerated().Covers(goal), "seed %d: %s", seed, worst)
		})
	}
}

func TestZoneLossDuringEachBatchKeepsQuorum(t *testing.T) {
	t.Parallel()
	for batch := range 8 {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(zonedCockroach(imageV1), "install")
			next := zonedCockroach(imageV2)
			c := f.prepareApply(next, "upgrade")
			step, lost := lists.Filter(c.plan.Steps, planner.Step.IsBatch)[batch], zoneFailures(f.topology)[(batch*4+1)%9]
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && e.Step == step.ID {
					f.onDisruption = func() {
						f.onDisruption = nil
						f.runAfter(time.Second, func() { f.injectFailure(lost) })
						f.runAfter(time.Minute, func() { f.revertFailure(lost) })
					}
				}
			}
			f.mutateLocked(f.startTrackingAvailability)
			if err := c.executePlan(); err != nil {
				time.Sleep(5 * time.Minute)
				f.mustApply(next, "again")
			}
			assert.Assert(f.t, f.totalDowntime() == 0 && !f.lastExternalChange.IsZero(), f.logTail())
			f.assertConverged(next)
		})
	}
}

func TestScaleOutAddsWavesToAllRegionsInTurn(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1), "install")
		bigger := cockroachTopology(imageV1).withReplicas(10, 10, 10)
		c := f.prepareApply(bigger, "scale")
		adds := lists.Filter(c.plan.Steps, func(s planner.Step) bool { return s.Kind == planner.KindScale })
		assert.DeepEqual(f.t, lists.Map(adds, func(s planner.Step) int { return *s.Payload.Replicas }), []int{6, 6, 6, 10, 10, 10})
		f.mustRun(c)
		f.assertConverged(bigger)
		assert.Equal(f.t, len(f.disruptedReplicas()), 0)
	})
}

func TestWaveThatCannotBeScheduledIsRemovedAgain(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachTopology(imageV1)
		f.mustApply(w, "install")
		f.mutateLocked(func() {
			for _, c := range f.clusters {
				for node := range 6 {
					c.setCordoned(node, true)
				}
			}
		})
		_ = f.mustStop(f.prepareApply(w.withReplicas(6, 6, 6), "scale"))
		f.mustApply(w, "revert")
		assert.Assert(f.t, f.prepareApply(w, "again").plan.Empty())
	})
}

// batchCases have a batch under OnDelete, one that the partition releases, and a wave of new replicas.
func batchCases() []commandCase {
	zoned, etcd := zonedCockroach(imageV1).withReplicas(2, 2, 5), sevenMemberEtcd(etcdImageV1, regions.FailureNode)
	install := func(w testTopology) func(*testSimulator) { return func(f *testSimulator) { f.mustApply(w, "install") } }
	return []commandCase{
		{name: "batch-of-a-zone", setup: install(zoned), target: zoned.withImage(imageV2), regroupsFrom: "v1"},
		{name: "batch-of-a-group", setup: install(etcd), target: etcd.withImage(etcdImageV2)},
		{name: "wave", setup: install(fiveNodeCockroach()), target: fiveNodeCockroach().withReplicas(4, 3, 3)},
	}
}
