package simulator

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// kindsTargeting returns the kinds of a plan's steps for one replica, in order.
func kindsTargeting(plan *planner.Plan, id regions.ReplicaID) string {
	var kinds []string
	for _, step := range plan.Steps {
		if slices.Equal(step.Payload.Targets, []regions.ReplicaID{id}) {
			kinds = append(kinds, string(step.Kind))
		}
	}
	return strings.Join(kinds, " ")
}

func (f *testSimulator) memberOf(id regions.ReplicaID) (member databaseMember) {
	f.readLocked(func() { member = *f.database.members.byReplica(id) })
	return member
}

func TestPlansFollowDeclaredOrder(t *testing.T) {
	t.Parallel()
	for profile, want := range map[string][2]string{
		stopFirst:     {"drain stop-member remove shrink", "give-up disk join"},
		addAfterStart: {"remove shrink", "give-up remove disk join"},
		registerFirst: {"stop-member remove shrink", "give-up disk remove join"},
		selfJoining:   {"drain remove shrink", "give-up disk remove"},
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			three, id := declaredTopology(profile), replicaIn("east", 1)
			f.mustApply(three.withReplicas(2, 2, 1), "install")
			scaleDown, replace := f.prepareApply(three, "fewer").plan, f.prepareReplace(three.withReplicas(2, 2, 1), id, "replace").plan
			assert.Equal(t, [2]string{kindsTargeting(scaleDown, id), kindsTargeting(replace, id)}, want, profile)
			assert.Assert(t, scaleDown.Summary.Removed == 2 && scaleDown.Summary.Disruptive == 0, "%+v", scaleDown.Summary)
			assert.Equal(t, len(scaleDown.RemovedReplicas()), 2)
		})
	}
}

func TestGenerations(t *testing.T) {
	three, id := declaredTopology(stopFirst), replicaIn("east", 1)
	five := three.withReplicas(2, 2, 1)
	runScenarios(t, map[string]func(*testSimulator){
		"a removed name is not reused, and a replacement keeps its name": func(f *testSimulator) {
			f.mustApply(five, "install")
			generations := []string{f.memberOf(id).generation}
			for _, run := range []string{"second", "third"} {
				f.mustApply(three, run+"-fewer")
				f.mustApply(five, run+"-more")
				assert.Assert(f.t, !slices.Contains(generations, f.memberOf(id).generation), generations)
				generations = append(generations, f.memberOf(id).generation)
			}
			before := f.memberOf(id)
			f.mustReplaceEach(five, "replace", id)
			after := f.memberOf(id)
			assert.Assert(f.t, after.id == before.id && after.generation == before.generation && after.volume != before.volume)
			f.assertMembersConverged(five, 5)
		},
		"a cluster that is added again gets new names": func(f *testSimulator) {
			f.mustApply(three.withSouth(), "install")
			f.mustApply(three, "remove")
			f.mustApply(three.withSouth(), "add")
			assert.Assert(f.t, f.memberOf(replicaIn("south", 0)).generation != "0")
			f.assertMembersConverged(three.withSouth(), 2)
		},
		"a rebuilt cluster gets its names from the database": func(f *testSimulator) {
			f.mustApply(three, "install")
			f.mustApply(five, "more")
			generation := f.memberOf(id).generation
			f.rebuildCluster("east", "second")
			f.mustRun(f.prepareApplyConfirmingRebuilt(five, "rebuilt", "east"))
			f.mustReplaceEach(five, "replace", replicaIn("east", 0), id)
			f.mustApply(five, "rest")
			assert.Equal(f.t, f.memberOf(id).generation, generation)
			f.assertMembersConverged(five, 0)
		},
		"a member without a name is not replaced": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.mutateLocked(func() { f.database.members.byReplica(id).nameForgotten = true })
			f.loseVolume(id)
			f.assertReplaceRefused(five, id, "member-unidentified")
			assert.Equal(f.t, kindsTargeting(f.prepareApply(five, "apply").plan, id), "")
		},
		"a member that loses its name when it stops is still removed": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.mutateLocked(func() { f.database.members.byReplica(id).nameForgotten = true })
			f.mustApply(three, "fewer")
			f.assertMembersConverged(three, 2)
		},
	})
}

func TestEmptyVolumesNeedAdmission(t *testing.T) {
	three, east, west := declaredTopology(stopFirst), replicaIn("east", 0), replicaIn("west", 0)
	runScenarios(t, map[string]func(*testSimulator){
		"a majority of empty volumes neither starts nor is replaced": func(f *testSimulator) {
			f.mustApply(three, "install")
			f.wipeVolumes(east, west)
			assert.Equal(f.t, f.containerWaitingReason(east), reasonCrashLoop)
			f.assertReplaceRefused(three, east, "replicas-down")
			f.assertRefused(f.prepareReplaceDeclaringLost(three, east, "declared"), "replicas-down")
		},
		"a volume is kept if another voter fails after planning": func(f *testSimulator) {
			f.mustApply(three, "install")
			f.setReadiness(false, east)
			c, volume := f.prepareReplace(three, east, "replace"), f.memberOf(east).volume
			c.onEvent = func(e rollout.Event) {
				if matchStepEvent(rollout.EventStepStart, planner.KindReplaceVolume)(e) {
					f.clusters["west"].pods[west.Pod()].markUnready()
				}
			}
			assert.Equal(f.t, f.mustFailAndGetStep(c).Kind, planner.KindReplaceVolume)
			f.readLocked(func() { assert.Check(f.t, !volume.replicaRemoved) })
		},
		"two empty volumes of five are replaced one at a time": func(f *testSimulator) {
			five := three.withReplicas(2, 2, 1)
			f.mustApply(five, "install")
			f.wipeVolumes(east, west)
			f.runAndCrashAfterWrite(f.prepareReplace(five, east, "first"), "list")
			f.assertReplaceRefused(five, west, "members-moving")
			f.mustReplaceEach(five, "replace", east, west)
			f.assertMembersConverged(five, 2)
		},
		"without a removal command, nothing is removed": func(f *testSimulator) {
			w := declaredTopology(addAfterStart).withMembers(func(m *profiles.Members) { m.PreRemove = nil })
			f.mustApply(w.withReplicas(2, 2, 1), "install")
			f.assertRefused(f.prepareApply(w, "fewer"), "scale-in")
			f.assertReplaceRefused(w.withReplicas(2, 2, 1), east, "replace-not-supported")
		},
		"a member that is added after its start can be kept too": func(f *testSimulator) {
			w := declaredTopology(addAfterStart).withMembers(func(m *profiles.Members) { m.Replace = profiles.ReplaceKeepMember })
			f.mustApply(w, "install")
			f.loseVolume(east)
			f.mustReplaceEach(w, "replace", east)
			f.assertMembersConverged(w, 0)
			f.readLocked(func() { assert.Check(f.t, !f.anyMemberMatches(isRemoved)()) })
		},
	})
}

func TestAddAfterStart(t *testing.T) {
	three, id := declaredTopology(addAfterStart), replicaIn("east", 1)
	five := three.withReplicas(2, 2, 1)
	interruptJoin := func(f *testSimulator) {
		f.mustApply(three, "install")
		f.runAndCrashWhen(f.prepareApply(five, "more"), func() bool {
			return slices.ContainsFunc(f.clusterNames(), func(name string) bool {
				p := f.clusters[name].pods[id.Pod()]
				return p != nil && p.isProcessRunning()
			})
		})
	}
	runScenarios(t, map[string]func(*testSimulator){
		"the commands and the startup state name the joiner": func(f *testSimulator) {
			f.mustApply(three, "install")
			c, added, lists := f.prepareApply(five, "more"), []string{}, []string{}
			pods, postAdd := c.enginePorts().Pods, *c.work.Profile.Members.PostAdd
			postAdd.Argv = slices.Concat([]string{"add", "{id}={host} ${id}"}, postAdd.Argv)
			c.work.Profile.Members.PostAdd = &postAdd
			assert.NilError(f.t, c.executeWithCommands(map[string]podExecFunc{
				"add": func(ctx context.Context, in regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
					f.readLocked(func() {
						list := f.clusters[parseMemberName(argv[len(argv)-1]).Cluster].memberList
						added, lists = append(added, argv[1]), append(lists, list.State+" "+list.Joiner+" "+list.List)
					})
					return pods.Exec(ctx, in, argv[2:])
				},
			}))
			assert.DeepEqual(f.t, added, []string{"31=bank-1.west.bank.example.com ${id}", "21=bank-1.east.bank.example.com ${id}"})
			assert.Equal(f.t, lists[0], "joining bank-1.west.bank.example.com 10=bank-0.north.bank.example.com,"+
				"20=bank-0.east.bank.example.com,30=bank-0.west.bank.example.com")
		},
		"a joiner restarts before it is added": func(f *testSimulator) {
			interruptJoin(f)
			f.mutateLocked(func() {
				f.clusters["west"].setMemberList(f.topology.ClosedMemberList())
				f.deletePodManually("west", 1)
			})
			time.Sleep(time.Minute)
			assert.Equal(f.t, f.containerWaitingReason(replicaIn("west", 1)), reasonCrashLoop)
			f.mustApply(five, "again")
			f.assertMembersConverged(five, 0)
		},
		"a join is cancelled before the member is added": func(f *testSimulator) {
			interruptJoin(f)
			f.mustApply(three, "fewer")
			f.assertMembersConverged(three, 1)
		},
	})
}

func TestDrainAndStopBeforeRemoval(t *testing.T) {
	three, id := declaredTopology(stopFirst), replicaIn("east", 1)
	five := three.withReplicas(2, 2, 1)
	isDraining := func(e *databaseMember) bool { return e.draining }
	runScenarios(t, map[string]func(*testSimulator){
		"a drain has no deadline while it makes progress": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.mutateLocked(func() { f.database.members.byReplica(id).dataUnits = 50 })
			began := f.now()
			f.mustApply(three, "fewer")
			assert.Assert(f.t, f.since(began) > 2*five.buildTopology(f.t).Spec.Rollout.TimeoutDuration())
			f.assertMembersConverged(three, 2)
		},
		"a drain without progress fails, and can be cancelled": func(f *testSimulator) {
			f.mustApply(five, "install")
			c := f.prepareApply(three, "fewer")
			c.onEvent = func(rollout.Event) {
				for _, e := range f.database.members {
					e.drainedAt = f.now().Add(time.Hour)
				}
			}
			assert.Equal(f.t, f.mustFailAndGetStep(c).Kind, planner.KindDrainMember)
			f.mustApply(five, "cancel")
			f.assertMembersConverged(five, 0)
			f.readLocked(func() { assert.Check(f.t, !f.anyMemberMatches(isDraining)()) })
		},
		"data that arrives after the drain is moved too": func(f *testSimulator) {
			f.mustApply(five, "install")
			c := f.prepareApply(three, "fewer")
			c.onEvent = func(e rollout.Event) {
				if matchStepEvent(rollout.EventStepDone, planner.KindDrainMember)(e) {
					f.database.members.byReplica(c.steps[e.Step].Payload.Targets[0]).dataUnits = 1
				}
			}
			f.mustRun(c)
			f.assertMembersConverged(three, 2)
		},
		"a member that loses its name during the drain is not removed": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.runAndCrashWhen(f.prepareApply(three, "killed"), f.anyMemberMatches(isDraining))
			var member *databaseMember
			f.mutateLocked(func() {
				member = f.database.members[slices.IndexFunc(f.database.members, isDraining)]
				member.nameForgotten = true
			})
			f.damageVolume(member.replica, func(v *fakePV) { v.damaged = true })
			assert.Equal(f.t, f.mustFailAndGetStep(f.prepareApply(three, "again")).Kind, planner.KindDrainMember)
			f.readLocked(func() { assert.Check(f.t, !f.anyMemberMatches(isRemoved)()) })

			f.mutateLocked(func() { f.declaredDatabase().removeFromMembership(member); member.dataUnits = 0 })
			f.mustApply(three, "finish")
			f.assertMembersConverged(three, 2)
		},
		"the members of a removed cluster keep their numeric IDs": func(f *testSimulator) {
			f.mustApply(three.withSouth(), "install")
			topology := f.prepareApply(three, "remove").work.Topology
			assert.Equal(f.t, topology.ExpandReplicaID("{id}", replicaIn("south", 1)), "41")
		},
		"a voter is not stopped while another is down": func(f *testSimulator) {
			f.mustApply(five, "install")
			c := f.prepareApply(three, "fewer")
			c.onEvent = func(e rollout.Event) {
				if matchStepEvent(rollout.EventStepDone, planner.KindDrainMember)(e) {
					f.clusters["north"].failNode(replicaIn("north", 0))
				}
			}
			assert.Equal(f.t, f.mustFailAndGetStep(c).Kind, planner.KindStopMember)
			f.readLocked(func() { assert.Check(f.t, !f.isAnyReplicaStopped()()) })
		},
		"a replica that is down is removed first": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.damageVolume(id, func(v *fakePV) { v.damaged = true })
			f.mustApply(three, "fewer")
			f.assertMembersConverged(three, 2)
		},
		"a pause ends the run before the stop, but not after it": func(f *testSimulator) {
			f.mustApply(five, "install")
			f.assertStoppedByPause(f.runAndPauseAt(f.prepareApply(three, "first"), matchStepEvent(rollout.EventStepWait,
				planner.KindDrainMember)), 0)
			f.clearPause()
			f.assertStoppedByPause(f.runAndPauseAt(f.prepareApply(three, "second"), matchStepEvent(rollout.EventStepDone,
				planner.KindStopMember)), 1)
		},
		"a StatefulSet that deletes its PVCs is not scaled down": func(f *testSimulator) {
			f.mustApply(five, "install")
			in := f.observeInput(three, "fewer")
			for i := range in.Observed {
				sets := slices.Clone(in.Observed[i].State.StatefulSets)
				sets[0].DropsPVCs, in.Observed[i].State.StatefulSets = true, sets
			}
			assert.Assert(f.t, hasRefusal(planner.Build(in), "scale-down-deletes-pvcs"))
		},
	})
}

// Each run has a profile that lacks one of the steps that the simulated database needs.
func TestDeclaredInvariantsDetectWrongOrder(t *testing.T) {
	scaleDown := func(profile, violation string, edit func(*profiles.Members)) func(*testSimulator) {
		return func(f *testSimulator) {
			three := declaredTopology(profile)
			f.mustApply(three.withReplicas(2, 2, 1), "install")
			c, declared := f.prepareApply(three.withMembers(edit), "fewer"), three.loadProfile(f.t)
			f.mutateLocked(func() { f.simulateProfile(declared) })
			_ = c.withoutReplanning().executePlan() // the violation matters, not whether the run notices it
			assert.Assert(f.t, f.consumeViolation(violation))
		}
	}
	admit := func(violation string, generation string) func(*testSimulator) {
		return func(f *testSimulator) {
			three, id := declaredTopology(stopFirst), replicaIn("east", 0)
			f.mustApply(three, "install")
			f.mutateLocked(func() {
				if generation == "0" {
					f.database.removeFromMembership(f.database.members.byReplica(id))
				}
				f.clusters["east"].setMemberList(regions.JoiningState(id, "", generation, nil))
			})
			f.wipeVolumes(id)
			assert.Assert(f.t, f.consumeViolation(violation))
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"no drain": scaleDown(stopFirst, "before it was drained", func(m *profiles.Members) { m.Drain = nil }),
		"no stop": scaleDown(stopFirst, "still running", func(m *profiles.Members) {
			m.PreRemove, m.PostRemove = m.PostRemove, nil
		}),
		"a reused name":  admit("which a removed member had", "0"),
		"a changed name": admit("as a second member", "7"),
	})
}

func TestProfileAssumptions(t *testing.T) {
	t.Parallel()
	etcd, w := threeMemberEtcd(), declaredTopology(stopFirst)
	assert.Assert(t, ProfileAssumptions(etcd.buildTopology(t), etcd.loadProfile(t)) == nil)
	profile := w.loadProfile(t)
	assert.Equal(t, len(ProfileAssumptions(w.buildTopology(t), profile)), 2)
	profile.Hooks.Voters = &profiles.VoterCountQuery{}
	assert.Assert(t, strings.HasSuffix(ProfileAssumptions(w.buildTopology(t), profile)[2], ": hooks.voters"))
}

// The simulated database also supports rolling updates, and the capabilities of a directory that copies a built-in profile.
func TestDeclaredLifecycle(t *testing.T) {
	lifecycle := func(small, large testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mutateLocked(func() {
				f.setTopology(small.buildTopology(f.t))
				f.fakeDB = newFakeDeclared(genericDatabase{f.database})
			})
			f.mustApply(small, "install")
			f.mustApply(large, "more")
			f.mustReplaceEach(large, "replace", replicaIn("east", 0))
			f.mustApply(small, "fewer")
			small.image += ".1"
			f.mustApply(withoutUpdateSurvivalGoal(small), "update")
			f.assertMembersConverged(withoutUpdateSurvivalGoal(small), 3)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"member list": lifecycle(threeMemberEtcd(), fiveMemberEtcd()),
		"ranges":      lifecycle(fiveNodeCockroach(), sevenNodeCockroach()),
		"step-down":   lifecycle(declaredTopology(stopFirst), declaredTopology(stopFirst).withReplicas(2, 2, 1)),
	})
}

// A saved plan was built from the whole profile, so it may have steps that the simulated database has no command for.
func TestUnsimulatedStepsAreSkipped(t *testing.T) {
	t.Parallel()
	topology := declaredTopology(stopFirst).buildTopology(t)
	f := New(topology, Assumptions{Start: time.Unix(0, 0), Restart: time.Second})
	in := f.Observe(planner.Input{Topology: topology, Profile: cachedProfile(topology), Desired: desiredObjects(topology, f.opts)})
	plan := planner.Build(in)
	plan.Steps = append(plan.Steps, planner.Step{
		ID: "voters", Kind: planner.KindHook, Summary: "Set the replication factor", Needs: []string{plan.Steps[len(plan.Steps)-1].ID},
		Payload: planner.Payload{Hook: planner.HookReplication, Voters: 3},
	})
	assert.NilError(t, f.Run(t.Context(), in, plan, "rehearsal", func(rollout.Event) {}))
	assert.Equal(t, len(f.Violations()), 0)
}
