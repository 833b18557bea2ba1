package simulator

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const codeRemovalNotAllowed = "removal-not-allowed"

func (w testTopology) withScaleInProtectionSetTo(value string) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.ScaleInProtection = value })
}

func (w testTopology) withScaleInProtection() testTopology {
	return w.withScaleInProtectionSetTo(regions.ScaleInProtectionEnabled)
}

// prepareApplyAllowingRemoval prepares an apply with --allow-removal.
func (f *testSimulator) prepareApplyAllowingRemoval(w testTopology, id string, clusters ...string) *preparedRun {
	f.t.Helper()
	_, c := f.prepareApplyWithFlags(w, id, func(in *planner.Input) { in.AllowRemoval = clusters })
	return c
}

// editStateConfigMap changes one cluster's state ConfigMap, as anyone with write access to its namespace can.
func (f *testSimulator) editStateConfigMap(cluster string, edit func(*regions.StateConfigMap)) {
	f.mutateLocked(func() { edit(&f.clusters[cluster].stateConfigMap); f.clusters[cluster].recordChange() })
}

// deleteScaleInRecords leaves the state of a deployment that was applied while protection was off by default.
func (f *testSimulator) deleteScaleInRecords() {
	for _, cluster := range f.clusterNames() {
		f.editStateConfigMap(cluster, func(r *regions.StateConfigMap) { r.ScaleIn = regions.ScaleInRecord{} })
	}
}

func runScenariosWithoutAllowRemoval(t *testing.T, all map[string]func(*testSimulator)) {
	t.Helper()
	for name, scenario := range all {
		all[name] = func(f *testSimulator) { f.omitsAllowRemoval = true; scenario(f) }
	}
	runScenarios(t, all)
}

func TestScaleInProtection(t *testing.T) {
	seven, five := sevenNodeCockroach(), fiveNodeCockroach() // east and north lose one replica each
	runScenariosWithoutAllowRemoval(t, map[string]func(*testSimulator){
		"every cluster must be named": func(f *testSimulator) {
			f.mustApply(seven.withScaleInProtection(), "install")
			f.assertRefused(f.prepareApply(five.withScaleInProtection(), "unnamed"), codeRemovalNotAllowed)
			f.assertRefused(f.prepareApplyAllowingRemoval(five.withScaleInProtection(), "partly", "east", "west"), codeRemovalNotAllowed)
			_, prompted := f.prepareApplyWithFlags(five, "prompt", func(in *planner.Input) {
				in.AllowRemoval, in.PromptsForRemoval = []string{"east"}, true
			})
			assert.Check(f.t, len(prompted.plan.Refusals) == 0 && slices.Equal(prompted.plan.Removal.Unconfirmed, []string{"north"}))
			f.mustRun(f.prepareApplyAllowingRemoval(five.withScaleInProtection(), "named", "east", "north"))
			f.assertMembersConverged(five.withScaleInProtection(), 2)
		},
		"a deployment that never stored the setting is protected, and has no pending step": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.mustApply(seven, "scale-up")
			f.deleteScaleInRecords()
			assert.Check(f.t, len(f.prepareApply(seven, "unchanged").plan.Steps) == 0)
			f.assertRefused(f.prepareApply(five, "unnamed"), codeRemovalNotAllowed)
			f.assertRefused(f.prepareRollback(seven, "install", "rollback"), codeRemovalNotAllowed)
			f.mustApply(seven.withImage(imageV2), "update")
			f.assertRefused(f.prepareApply(five.withImage(imageV2).withScaleInProtectionSetTo(regions.ScaleInProtectionDisabled),
				"same run"), codeRemovalNotAllowed)
		},
		"a removal that began without protection resumes once it is named": func(f *testSimulator) {
			f.mustApply(seven, "install")
			f.runAndCrashWhen(f.prepareApplyAllowingRemoval(five, "killed", "east", "north"), f.anyMemberMatches(isBeingRemoved))
			f.deleteScaleInRecords()
			f.assertRefused(f.prepareApply(five, "unnamed"), codeRemovalNotAllowed)
			f.mustRun(f.prepareApplyAllowingRemoval(five, "named", "east", "north"))
			f.assertMembersConverged(five, 2)
		},
		"disabled applies at once if protection was never stored, and a rollback keeps it": func(f *testSimulator) {
			disabled := regions.ScaleInProtectionDisabled
			f.mustApply(five, "install")
			f.deleteScaleInRecords()
			f.mustApply(seven.withScaleInProtectionSetTo(disabled).withImage(imageV2), "scale-up")
			f.mustRun(f.prepareRollback(seven.withScaleInProtectionSetTo(disabled).withImage(imageV2), "install", "rollback"))
			f.mustRun(f.prepareApply(five.withScaleInProtectionSetTo(disabled).withReplicas(3, 2, 1), "another scale-up"))
			f.mustRun(f.prepareApply(five.withScaleInProtectionSetTo(disabled), "scale-down"))
		},
		"only an explicit disabled turns it off, from the next run on": func(f *testSimulator) {
			f.mustApply(seven, "install")
			f.mustApply(seven.withScaleInProtection(), "enable")
			f.mustApply(seven.withImage(imageV2), "without the field")
			f.assertRefused(f.prepareApply(five.withImage(imageV2), "stale"), codeRemovalNotAllowed)
			f.mustRun(f.prepareRollback(seven.withImage(imageV2), "install", "rollback"))
			f.assertRefused(f.prepareApply(five.withScaleInProtectionSetTo(regions.ScaleInProtectionDisabled), "same run"),
				codeRemovalNotAllowed)
			in, disable := f.prepareApplyWithFlags(seven.withScaleInProtectionSetTo(regions.ScaleInProtectionDisabled), "disable",
				func(*planner.Input) {})
			assert.DeepEqual(f.t, planner.IntendedChanges(in, disable.plan), []regions.Change{{
				Kind: regions.ChangeScaleInProtection,
				To:   "disabled",
			}})
			f.mustRun(disable)
			f.assertRefused(f.prepareApply(five, "the field is deleted"), codeRemovalNotAllowed)
			f.mustRun(f.prepareApply(five.withScaleInProtectionSetTo(regions.ScaleInProtectionDisabled), "unprotected"))
			f.assertMembersConverged(five, 2)
		},
		"a truncated file removes no cluster": func(f *testSimulator) {
			f.mustApply(five.withScaleInProtection(), "install")
			f.mustApply(withFourthRegion(five, 2), "added without the field")
			f.readLocked(func() { assert.Check(f.t, f.clusters["south"].stateConfigMap.ScaleIn.Protected) })
			f.assertRefused(f.prepareApply(five, "truncated"), codeRemovalNotAllowed)
			f.setRegionLost("south", true)
			f.assertRefused(f.prepareApplyExcludingRegion(five, "r-south", "unreachable"), codeRemovalNotAllowed)
		},
		"one cluster neither disables it nor approves": func(f *testSimulator) {
			f.mustApply(seven.withScaleInProtection(), "install")
			f.editStateConfigMap("east", func(r *regions.StateConfigMap) {
				r.ScaleIn = regions.ScaleInRecord{ApprovedReplicas: []regions.ReplicaID{replicaIn("east", 2), replicaIn("north", 1)}}
			})
			f.assertRefused(f.prepareApply(five, "stale"), codeRemovalNotAllowed)
		},
		"a saved plan needs the flag again": func(f *testSimulator) {
			f.mustApply(seven.withScaleInProtection(), "install")
			in, c := f.prepareApplyWithFlags(five, "save", func(in *planner.Input) { in.AllowRemoval = []string{"east", "north"} })
			saved := planner.Save(c.plan, in)
			assert.DeepEqual(f.t, saved.Baseline.OverrideFlags(), []string{"--allow-removal east", "--allow-removal north"})
			plan, _ := planner.ReplanSaved(saved, f.observeInput(five, "without the flag"))
			assert.Check(f.t, hasRefusal(plan, codeRemovalNotAllowed))
			plan, _ = planner.ReplanSaved(saved, in)
			f.runAndCrashWhen(f.preparePlan(in, plan, "killed"), f.anyMemberMatches(isBeingRemoved))
			f.mustResumeSavedPlan(five, saved, "resumed without the flag")
			f.assertMembersConverged(five, 2)
		},
	})
}

// An approval covers one removal: not a larger one, and not the same one after it has finished or was cancelled.
func TestRemovalApprovalIsNotReused(t *testing.T) {
	seven, five := sevenNodeCockroach().withScaleInProtection(), fiveNodeCockroach().withScaleInProtection()
	approved := func(f *testSimulator) *preparedRun {
		return f.prepareApplyAllowingRemoval(five, "approved", "east", "north")
	}
	runScenariosWithoutAllowRemoval(t, map[string]func(*testSimulator){
		"larger": func(f *testSimulator) {
			f.mustApply(seven, "install")
			f.runAndCrashWhen(f.prepareApplyAllowingRemoval(seven.withReplicas(2, 2, 2), "approved", "east"),
				f.anyMemberMatches(isBeingRemoved))
			f.assertRefused(f.prepareApply(seven.withReplicas(1, 2, 2), "larger"), codeRemovalNotAllowed)
		},
		"finished": func(f *testSimulator) {
			f.mustApply(seven, "install")
			f.runAndCrashWhen(approved(f), f.anyMemberMatches(isRemoved))
			f.runAndCrashWhen(f.prepareApply(seven, "too late to cancel"), func() bool { return len(f.database.members) > 7 })
			f.assertRefused(f.prepareApply(five, "stale"), codeRemovalNotAllowed)
		},
		"cancelled before it started": func(f *testSimulator) {
			f.mustApply(seven, "install")
			f.runAndCrashWhen(approved(f), func() bool {
				return !slices.ContainsFunc(f.clusterNames(),
					func(name string) bool { return !f.clusters[name].stateConfigMap.ScaleIn.HasApprovals() })
			})
			f.mustApply(seven, "cancel")
			f.assertRefused(f.prepareApply(five, "stale"), codeRemovalNotAllowed)
		},
	})
}

// After a crash, a removal resumes without the flag, unless it had not changed the database yet.
func TestCrashDuringProtectedRemoval(t *testing.T) {
	t.Parallel()
	kinds := []commandCase{
		membershipChangeCase("scale-down", fiveMemberEtcd().withScaleInProtection(), threeMemberEtcd().withScaleInProtection(), 2),
		regionRemovalCase("cluster-removal", fiveNodeCockroach().withScaleInProtection(), 1),
	}
	begin := func(f *testSimulator, k commandCase) *preparedRun {
		return f.prepareApplyAllowingRemoval(k.target, "killed", "east", "west", "south")
	}
	runCrashTests(t, kinds, 61, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}, begin, func(f *testSimulator, k commandCase) {
		f.omitsAllowRemoval = true
		c := f.prepareApply(k.target, "again")
		if hasRefusal(c.plan, codeRemovalNotAllowed) {
			f.readLocked(func() {
				assert.Check(f.t, !f.anyMemberMatches(isBeingRemoved)() && !f.anyMemberMatches(isRemoved)(), f.logTail())
			})
			c = f.prepareApplyAllowingRemoval(k.target, "named again", "east", "west", "south")
		}
		f.mustRun(c)
	})
}

func TestPlanSummarisesRemoval(t *testing.T) {
	runScenarios(t, map[string]func(*testSimulator){
		"names the run that added the replicas": func(f *testSimulator) {
			f.mustApply(fiveNodeCockroach(), "install")
			in := f.observeInput(fiveNodeCockroach().withReplicas(3, 2, 1), "scale-up")
			c := f.preparePlan(in, planner.Build(in), "scale-up")
			c.work.Changes = planner.IntendedChanges(in, c.plan)
			f.mustRun(c)
			removal := f.prepareApply(fiveNodeCockroach(), "stale").plan.Removal
			assert.DeepEqual(f.t, removal.Replicas, []regions.ReplicaID{replicaIn("east", 2)})
			assert.Assert(f.t, len(removal.AddedBy) == 1 && removal.AddedBy[0].Run == "scale-up", "%+v", removal)
			assert.Check(f.t, f.prepareApply(fiveNodeCockroach().withReplicas(3, 2, 1), "current").plan.Removal == nil)
		},
		"a file without its last region lowers the default survival goal": func(f *testSimulator) {
			f.mustApply(cockroachTopology(imageV1), "install")
			truncated := cockroachTopology(imageV1).withEdit(func(t *regions.Topology) {
				t.Spec.Regions, t.Spec.Rollout.Order = t.Spec.Regions[:2], nil
				t.Spec.Survive.Failure, t.Spec.Survive.WhileUpdating = regions.FailureZone, regions.FailureNone
			})
			removal := f.prepareApply(truncated, "truncated").plan.Removal
			assert.DeepEqual(f.t, removal.Clusters, []string{"west"})
			assert.Equal(f.t, removal.Before.LargestTolerated(), regions.FailureRegion)
			assert.Equal(f.t, removal.After.LargestTolerated(), regions.FailureZone)
		},
	})
}

// A recorded membership change comes from a single cluster and is untrusted. It removes no member that the database lists, and skips no
// check.
func TestForgedMembershipChangesAreIgnored(t *testing.T) {
	forge := func(f *testSimulator, kind regions.MembershipChangeKind, withVolumes bool, ids ...regions.ReplicaID) {
		for _, id := range ids {
			f.editStateConfigMap(id.Cluster, func(r *regions.StateConfigMap) {
				change := regions.MembershipChange{Replica: id, Kind: kind}
				if withVolumes {
					change.Members, change.Disks = []string{"99"}, regions.VolumesToRetain(f.clusters[id.Cluster].observedState(), id,
						f.now())
				}
				r.SetMembershipChange(change)
			})
		}
	}
	isCleared := func(w testTopology, kind regions.MembershipChangeKind, withVolumes bool, ordinal int) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			forge(f, kind, withVolumes, replicaIn("east", ordinal))
			c := f.prepareApply(w, "unchanged file")
			assert.Assert(f.t, c.plan.Removal == nil, "%+v", c.plan.Removal)
			f.mustRun(c)
			f.assertMembersConverged(w, 0)
			f.assertNoRestartsExcept()
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"decommission":                  isCleared(sevenNodeCockroach(), regions.MemberLeaving, false, 0),
		"decommission with volumes":     isCleared(sevenNodeCockroach(), regions.MemberLeaving, true, 0),
		"member removal":                isCleared(fiveMemberEtcd(), regions.MemberLeaving, false, 0),
		"replacement":                   isCleared(sevenNodeCockroach(), regions.MemberBeingReplaced, true, 0),
		"replacement without volumes":   isCleared(sevenNodeCockroach(), regions.MemberBeingReplaced, false, 0),
		"member replacement":            isCleared(fiveMemberEtcd(), regions.MemberBeingReplaced, true, 0),
		"node join":                     isCleared(sevenNodeCockroach(), regions.MemberJoining, false, 0),
		"member join":                   isCleared(fiveMemberEtcd(), regions.MemberJoining, false, 0),
		"removal of the next ordinal":   isCleared(sevenNodeCockroach(), regions.MemberLeaving, false, 3),
		"removal of an unknown replica": isCleared(sevenNodeCockroach(), regions.MemberLeaving, false, 9),
		"join of an unknown replica":    isCleared(fiveMemberEtcd(), regions.MemberJoining, false, 9),
		"survival goal": func(f *testSimulator) {
			f.mustApply(fiveMemberEtcd(), "install")
			forge(f, regions.MemberLeaving, false, replicaIn("east", 1))
			f.assertRefused(f.prepareApply(fiveMemberEtcd().withReplicas(2, 2,
				1).withEdit(func(t *regions.Topology) { t.Spec.Regions[1].Clusters[0].Replicas = 1 }),
				"weaker"), "breaks-promise")
		},
		"capacity": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			forge(f, regions.MemberLeaving, false, replicaIn("east", 2), replicaIn("north", 1))
			in := f.observeInput(fiveNodeCockroach(), "full")
			for i := range in.Headroom.Disks {
				in.Headroom.Disks[i].Used, in.Headroom.Disks[i].Free = 1<<30, 0
			}
			assert.Check(f.t, hasRefusal(planner.Build(in), "no-room"))
		},
	})
}
