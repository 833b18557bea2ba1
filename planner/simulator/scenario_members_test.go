package simulator

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// runScenarios runs each scenario as a subtest with its own simulator.
func runScenarios(t *testing.T, all map[string]func(*testSimulator)) {
	t.Helper()
	t.Parallel()
	for name, scenario := range all {
		t.Run(name, func(t *testing.T) { runSimulation(t, defaultOptions(), scenario) })
	}
}

// Members are added, removed and added again under the same names with new volumes. No other replica restarts.
func TestRepeatedScaleUpAndDown(t *testing.T) {
	upAndDown := func(few, many testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			for i, w := range []testTopology{few, many, few, many} {
				f.mustRun(f.prepareApply(w, "run-"+string(rune('a'+i))))
				f.assertMembersConverged(w, 2*(i/2))
			}
			f.assertNoRestartsExcept()
		}
	}
	byZone := func(w testTopology) testTopology { return withStatefulSetPerZone(w, w.replicas) }
	runScenarios(t, sampling.Map(t, 2, map[string]func(*testSimulator){
		"etcd":         upAndDown(threeMemberEtcd(), fiveMemberEtcd()),
		"etcd by zone": upAndDown(byZone(threeMemberEtcd()), byZone(fiveMemberEtcd())),
		"secure etcd": upAndDown(withDynamicMembership(withBuiltinTLS(threeMemberEtcd())),
			withDynamicMembership(withBuiltinTLS(fiveMemberEtcd()))),
		"cockroachdb":         upAndDown(fiveNodeCockroach(), sevenNodeCockroach()),
		"cockroachdb by zone": upAndDown(byZone(fiveNodeCockroach()), byZone(sevenNodeCockroach())),
	}))
}

// One apply can move members between clusters, or remove some and update the rest.
func TestMembershipChangeWithOtherChanges(t *testing.T) {
	changes := func(from, to testTopology, retained int) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			f.mustRun(f.prepareApply(to, "change"))
			f.assertMembersConverged(to, retained)
		}
	}
	runScenarios(t, sampling.Map(t, 3, map[string]func(*testSimulator){
		"etcd member moves": changes(fiveMemberEtcd(), fiveMemberEtcd().withReplicas(1, 2, 2), 1),
		"etcd is updated":   changes(fiveMemberEtcd(), threeMemberEtcd().withImage(etcdImageV2), 2),
		"etcd scales up and updates": changes(withoutUpdateSurvivalGoal(threeMemberEtcd()),
			withoutUpdateSurvivalGoal(fiveMemberEtcd()).withImage(etcdImageV2), 0),
		"etcd gains a region":     changes(threeMemberEtcd(), threeMemberEtcd().withEdit(addFourthRegion), 0),
		"static etcd scales up":   changes(etcdTopology(etcdImageV1), withoutUpdateSurvivalGoal(fiveMemberEtcd()), 0),
		"static etcd scales down": changes(fiveMemberStaticEtcd(etcdImageV1), threeMemberEtcd(), 2),
		"cockroachdb node moves":  changes(fiveNodeCockroach(), fiveNodeCockroach().withReplicas(1, 2, 2), 1),
		"cockroachdb is updated":  changes(sevenNodeCockroach(), fiveNodeCockroach().withImage(imageV2), 2),
	}))
}

// The rollback of a scale-up is a scale-down.
func TestRollbackOfScaleUp(t *testing.T) {
	reverts := func(few, many testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(few, "install")
			f.mustApply(many, "more")
			f.mustRun(f.prepareRollback(many, "", "back"))
			f.assertMembersConverged(few, 2)
			f.assertNoRestartsExcept()
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd":        reverts(threeMemberEtcd(), fiveMemberEtcd()),
		"cockroachdb": reverts(fiveNodeCockroach(), sevenNodeCockroach()),
	})
}

// A run that resumes between two removals soaks first, as the crashed run would have.
func TestSoakBetweenRemovals(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(fiveMemberEtcd(), "install")
		f.runAndCrashWhen(f.prepareApply(threeMemberEtcd(), "killed"), func() bool {
			return f.anyMemberMatches(isRemoved)() && len(regions.PendingMembershipChanges(f.clusterStates()...)) == 0
		})
		steps := f.prepareApply(threeMemberEtcd(), "again").plan.Steps
		removes := slices.IndexFunc(steps, func(s planner.Step) bool { return s.Kind == planner.KindDecommission })
		if removes < 1 || !steps[removes-1].Traits().Soaks {
			t.Errorf("the run continues with %v", steps)
		}
	})
}

// The leader transfers leadership before its removal, and not to the member that is removed next.
func TestLeadershipTransferredBeforeRemoval(t *testing.T) {
	withLeader := func(id regions.ReplicaID) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(fiveMemberEtcd(), "install")
			f.mutateLocked(func() { f.asEtcd().setLeader(id) })
			f.mustApply(threeMemberEtcd(), "fewer")
			if f.assertMembersConverged(threeMemberEtcd(), 2); f.leaderTransferCount() != 1 {
				f.t.Errorf("leadership was transferred %d times", f.leaderTransferCount())
			}
		}
	}
	runScenarios(t, map[string]func(*testSimulator){"east": withLeader(replicaIn("east", 1)), "west": withLeader(replicaIn("west", 1))})
}

func TestDecommissionTimesOutOnlyWhenStalled(t *testing.T) {
	runScenarios(t, map[string]func(*testSimulator){
		"takes hours": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			f.mutateLocked(func() { f.asCockroachDB().moveDuration = 2 * time.Hour })
			began := f.now()
			f.mustApply(fiveNodeCockroach(), "fewer")
			if f.assertMembersConverged(fiveNodeCockroach(), 2); f.since(began) < 2*time.Hour {
				f.t.Errorf("the decommission took only %s", f.since(began))
			}
		},
		"stalled": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			f.mutateLocked(func() { f.asCockroachDB().stalled = true })
			began := f.now()
			assertRunFailedWith(f.t.(*testing.T), f.runApply(fiveNodeCockroach(), "fewer"), "east/bank-2")
			if pods, _, _, _ := f.countRemainingResources(); pods != 7+3 || f.since(began) > 10*time.Minute {
				f.t.Errorf("after %s, %d pods and StatefulSets remain", f.since(began), pods)
			}
			f.mutateLocked(func() { f.asCockroachDB().stalled = false })
			f.mustApply(fiveNodeCockroach(), "again")
			f.assertMembersConverged(fiveNodeCockroach(), 2)
		},
	})
}

// An interrupted change can be reverted. A removed member returns as a new member, and its previous PVC is retained.
func TestRevertUnfinishedMembershipChange(t *testing.T) {
	reverts := func(from, to testTopology, when func(*databaseMember) bool, retained int) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			f.runAndCrashWhen(f.prepareApply(to, "killed"), f.anyMemberMatches(when))
			f.mustRun(f.prepareApply(from, "back"))
			f.assertMembersConverged(from, retained)
			f.assertNoRestartsExcept()
		}
	}
	isStartedLearner := func(e *databaseMember) bool { return e.learner && e.started }
	runScenarios(t, map[string]func(*testSimulator){
		"decommissioning nodes":        reverts(sevenNodeCockroach(), fiveNodeCockroach(), isBeingRemoved, 0),
		"decommissioned nodes":         reverts(sevenNodeCockroach(), fiveNodeCockroach(), isRemoved, 2),
		"removed member":               reverts(fiveMemberEtcd(), threeMemberEtcd(), isRemoved, 1),
		"moved member":                 reverts(fiveMemberEtcd(), fiveMemberEtcd().withReplicas(1, 2, 2), isRemoved, 2),
		"a learner without a pod":      reverts(threeMemberEtcd(), fiveMemberEtcd(), isLearner, 0),
		"a learner that has caught up": reverts(threeMemberEtcd(), fiveMemberEtcd(), isStartedLearner, 1),
	})
}

func TestMembershipChangeRefusals(t *testing.T) {
	unfinished := func(many, few testTopology, image string) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(many, "install")
			f.runAndCrashWhen(f.prepareApply(many.withImage(image), "update"), func() bool { return len(f.disruptionOrder) > 0 })
			f.assertRefused(f.prepareApply(few.withImage(image), "fewer"), "update-pending")
			f.assertRefused(f.prepareApply(few, "fewer and back"), "update-pending")
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd during an update":        unfinished(fiveMemberEtcd(), threeMemberEtcd(), etcdImageV2),
		"cockroachdb during an update": unfinished(sevenNodeCockroach(), fiveNodeCockroach(), imageV2),
		"a member that the survival goal requires": func(f *testSimulator) {
			f.mustApply(fiveMemberEtcd(), "install")
			f.assertRefused(f.prepareApply(fiveMemberEtcd().withEdit(func(t *regions.Topology) {
				t.Spec.Regions[1].Clusters[0].Replicas = 1 // west would have half of the votes
			}), "fewer"), "breaks-promise")
		},
		"an update that three members cannot tolerate": func(f *testSimulator) {
			f.mustApply(etcdTopology(etcdImageV1), "install")
			f.assertRefused(f.prepareApply(fiveMemberEtcd(), "at once"), "breaks-promise")
			f.mustApply(threeMemberEtcd(), "as the refusal says")
			f.mustApply(fiveMemberEtcd(), "more")
		},
		"insufficient capacity": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			f.mutateLocked(func() { f.asCockroachDB().diskUsage = 0.8 })
			f.assertRefused(f.prepareApply(fiveNodeCockroach(), "fewer"), "no-room")
		},
		"without a region": func(f *testSimulator) {
			f.mustApply(fiveMemberEtcd(), "install")
			f.setRegionLost("north", true)
			f.assertRefused(f.prepareApply(threeMemberEtcd(), "fewer"), "silent-cluster")
		},
		"a static etcd": func(f *testSimulator) {
			f.mustApply(fiveMemberStaticEtcd(etcdImageV1), "install")
			f.assertRefused(f.prepareApply(etcdTopology(etcdImageV1), "fewer"), "members-changed")
			f.assertRefused(f.prepareReplace(fiveMemberStaticEtcd(etcdImageV1), replicaIn("east", 0), "replace"), "static-members")
		},
	})
}

// While a member is partially added or removed, no command takes another one down.
func TestNoRestartDuringMembershipChange(t *testing.T) {
	halfway := func(from, to testTopology, when func(*databaseMember) bool, image string) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			f.runAndCrashWhen(f.prepareApply(to, "killed"), f.anyMemberMatches(when))
			for _, c := range []*preparedRun{
				f.prepareRestart(to, "", "restart"), f.prepareEvacuate(to, "r-west", "evacuate"), f.prepareReplace(to, replicaIn("west",
					0), "replace"),
			} {
				f.assertRefused(c, "members-moving")
			}
			f.mustRun(f.prepareApply(to.withImage(image), "update")) // the update runs after the membership change
			f.assertMembersConverged(to.withImage(image), -1)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"leaving": halfway(sevenNodeCockroach(), fiveNodeCockroach(), isBeingRemoved, imageV2),
		"gone":    halfway(fiveMemberEtcd(), threeMemberEtcd(), isRemoved, etcdImageV2),
		"learner": halfway(threeMemberEtcd(), withoutUpdateSurvivalGoal(fiveMemberEtcd()), isLearner, etcdImageV2),
	})
}

// Without permissions on PVs, --keep-pvc-names leaves the PVCs under their names, and no later run starts a replica on them.
func TestScaleDownKeepingPVCNames(t *testing.T) {
	keepsNames := func(many, few testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(many, "install")
			f.mutateLocked(func() { f.clusters["east"].pvAccessDenied = true })
			f.assertRefused(f.prepareApply(few, "unsaid"), "volumes-denied")
			f.mustRun(f.prepareApplyKeepingPVCNames(few, "said"))
			f.assertMembersConverged(few, 2)
			if retained := f.clusters["east"].observedState().RetainedPVCs; len(retained) != 1 || !retained[0].HasReplicaName {
				f.t.Errorf("east retains %+v", retained)
			}
			f.assertRefused(f.prepareApply(many, "more"), "claim-left")
			f.mutateLocked(func() {
				f.clusters["east"].deletePVCManually(replicaIn("east", few.replicas["east"]), reclaimPolicyDelete)
			})
			f.mustRun(f.prepareApply(many, "more"))
			f.assertMembersConverged(many, 1)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"etcd":        keepsNames(fiveMemberEtcd(), threeMemberEtcd()),
		"cockroachdb": keepsNames(sevenNodeCockroach(), fiveNodeCockroach()),
	})
}

// Whatever fails at whichever step, a re-run finishes the change after the recovery.
func TestMembershipChangeSurvivesOutages(t *testing.T) {
	t.Parallel()
	for name, c := range map[string][2]testTopology{
		"join": {threeMemberEtcd(), fiveMemberEtcd()}, "remove": {fiveMemberEtcd(), threeMemberEtcd()},
		"decommission": {sevenNodeCockroach(), fiveNodeCockroach()},
	} {
		t.Run(name, func(t *testing.T) {
			sim := New(c[0].buildTopology(t), Assumptions{Restart: 20 * time.Second})
			in, plan := observeAndPlan(t, sim, c[0])
			if err := sim.RunSetup(t.Context(), in, plan); err != nil {
				t.Fatal(describeRunError(err))
			}
			_, plan = observeAndPlan(t, sim, c[1])
			steps := slices.DeleteFunc(plan.Steps, func(s planner.Step) bool {
				return !s.Traits().ChangesMemberCount && !s.Traits().Removes
			})
			losses := []string{"r-east", "r-north", "node:east/bank-1", "west/bank-0", "quorate"}
			for i := 0; i < len(steps)*len(losses); i += samplingStride(sampling.Size(t, 13, 4)) {
				step, loss := steps[i/len(losses)], losses[i%len(losses)]
				if o := rehearseFailure(t, c[0], c[1], func(s planner.Step) bool { return s.ID == step.ID }, loss); o.Stuck != "" {
					t.Errorf("%s lost at %s: %s", loss, step.ID, o.Stuck)
				}
			}
		})
	}
}

// Every second database command loses its request or its response, and the run still succeeds.
func TestMemberCommandsRetriedAfterConnectionLoss(t *testing.T) {
	flaky := func(from, to testTopology, injected writeFault) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			c, n := f.prepareApply(to, "flaky"), 0
			c.fault = func(op string, _ int) writeFault {
				if op == "exec" {
					if n++; n%2 == 1 {
						return injected
					}
				}
				return noFault
			}
			f.mustRun(c)
			f.assertMembersConverged(to, -1)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"join":         flaky(threeMemberEtcd(), fiveMemberEtcd(), faultResponseLost),
		"remove":       flaky(fiveMemberEtcd(), threeMemberEtcd(), faultResponseLost),
		"decommission": flaky(sevenNodeCockroach(), fiveNodeCockroach(), faultRequestLost),
	})
}
