package simulator

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// markCorrupt raises the CORRUPT alarm for the members of these replicas.
func (f *testSimulator) markCorrupt(ids ...regions.ReplicaID) {
	f.mutateLocked(func() {
		for _, id := range ids {
			etcdAlarms{f.asEtcd()}.raiseCorruptAlarm(f.asEtcd().memberIDOf(id))
		}
	})
}

// findCorruption returns the corruption that `quorate status` reports.
func (f *testSimulator) findCorruption(w testTopology) *planner.Corruption {
	in := f.observeInput(w, "status")
	f.mutateLocked(func() { in = f.newCollector(in).Collect(f.t.Context(), in, nil, evidence.Members) })
	return planner.FindCorruption(in)
}

// runAdvisedCommands runs the quorate commands that a message quotes, in order and as they are printed.
func (f *testSimulator) runAdvisedCommands(w testTopology, advice string) {
	f.t.Helper()
	commands := regexp.MustCompile("`quorate ([^`]*)`").FindAllStringSubmatch(advice, -1)
	assert.Assert(f.t, len(commands) > 0, "no command in %q", advice)
	for _, command := range commands {
		switch words := strings.Fields(command[1]); words[0] {
		case "apply":
			f.mustApply(w, command[1])
		case "replace":
			f.mustRun(f.prepareReplace(w, mustValue(regions.ParseReplicaID(words[1])), command[1]))
		default: // client --replica REPLICA -- ARGUMENTS
			var result rollout.ExecResult
			f.mutateLocked(func() {
				result = f.asEtcd().execCommand(mustValue(regions.ParseReplicaID(words[2])), append([]string{"etcdctl"}, words[4:]...))
			})
			assert.Equal(f.t, result.ExitCode, 0, "%s: %s", command[0], result.Stderr)
		}
		time.Sleep(time.Minute)
	}
}

// assertReplaceRefused checks that a replacement is refused with a code, and returns the hint.
func (f *testSimulator) assertReplaceRefused(w testTopology, id regions.ReplicaID, code string) (hint string) {
	f.t.Helper()
	c := f.prepareReplace(w, id, "refused")
	assert.DeepEqual(f.t, refusalCodes(c), []string{code})
	return c.plan.Refusals[0].Hint
}

// With authentication only the leader promotes a learner, and the leader is not the first replica of its cluster.
func TestLearnerPromotionWithAuthentication(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := fiveMemberEtcd(), replicaIn("north", 0)
		f.mustApply(w, "install")
		f.mutateLocked(func() {
			f.asEtcd().authEnabled = true
			f.asEtcd().setLeader(replicaIn("west", 1))
		})
		f.loseVolume(id)
		f.mustRun(f.prepareReplace(w, id, "replace"))
		f.mustApply(w.withReplicas(2, 2, 3), "scale up")
		f.assertMembersConverged(w.withReplicas(2, 2, 3), 0)
	})
}

func TestRecoverFromCorruptAlarm(t *testing.T) {
	first, second, healthy := replicaIn("east", 0), replicaIn("west", 1), replicaIn("north", 0)
	recovers := func(w testTopology, commands int, fault func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			assert.Assert(f.t, f.findCorruption(w) == nil)
			fault(f)
			c := f.findCorruption(w)
			assert.Assert(f.t, c != nil && !c.NeedsRestore && len(c.Commands) == commands, "%+v", c)
			assert.Equal(f.t, f.assertReplaceRefused(w, healthy, "corruption-alarm"), c.Advice())
			f.runAdvisedCommands(w, c.Advice())
			assert.Assert(f.t, f.findCorruption(w) == nil && f.setDataSizeAndTryWrite("1Mi"))
			f.mustApply(w, "afterwards")
			f.assertMembersConverged(w, -1)
		}
	}
	recorded := func(f *testSimulator) bool { return len(f.clusters["east"].stateConfigMap.MembershipChanges) > 0 }
	killed := func(when func(*testSimulator) bool) func(*testSimulator) {
		return func(f *testSimulator) {
			f.markCorrupt(first)
			f.runAndCrashWhen(f.prepareReplace(threeMemberEtcd(), first, "killed"), func() bool { return when(f) })
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"one member": recovers(threeMemberEtcd(), 1, func(f *testSimulator) {
			f.markCorrupt(first)
			c := f.findCorruption(threeMemberEtcd())
			assert.Assert(f.t, c != nil && slices.Equal(c.Replicas, []regions.ReplicaID{first}), "%+v", c)
			assert.Equal(f.t, f.prepareReplace(threeMemberEtcd(), first, "dry run").plan.Goal.Now.QuorumMargin, 0)
		}),
		"the leader": recovers(fiveMemberEtcd(), 1, func(f *testSimulator) {
			f.mutateLocked(func() { f.asEtcd().setLeader(first) })
			f.markCorrupt(first)
		}),
		"two members":               recovers(fiveMemberEtcd(), 5, func(f *testSimulator) { f.markCorrupt(first, second) }),
		"killed before the removal": recovers(threeMemberEtcd(), 1, killed(recorded)),
		"killed after the removal": recovers(threeMemberEtcd(), 1,
			killed(func(f *testSimulator) bool { return f.anyMemberMatches(isRemoved)() })),
	})
}

// With static membership the advised commands restore writes, and `replace` then prints the patch that it needs to continue.
func TestCorruptAlarmWithStaticMembership(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := etcdTopology(etcdImageV1), replicaIn("east", 0)
		f.mustApply(w, "install")
		f.markCorrupt(id)
		f.assertReplaceRefused(w, id, "corruption-alarm")
		c := f.findCorruption(w)
		assert.Assert(t, c.Needs != "" && len(c.Commands) == 4, "%+v", c)
		f.runAdvisedCommands(w, "`"+strings.Join(c.Commands[:2], "` `")+"`")
		assert.Assert(t, f.setDataSizeAndTryWrite("1Mi"))
		assert.ErrorIs(t, f.runApply(withDynamicMembership(w), "dynamic"), rollout.ErrOutdated)
		f.assertReplaceRefused(withDynamicMembership(w), id, "static-members")
	})
}

// Nothing is removed or disarmed unless a quorum of members has intact data.
func TestCorruptAlarmWithoutIntactQuorum(t *testing.T) {
	id := replicaIn("east", 0)
	isRefused := func(fault func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(threeMemberEtcd(), "install")
			fault(f)
			c := f.findCorruption(threeMemberEtcd())
			assert.Assert(f.t, c != nil && c.NeedsRestore, "%+v", c)
			f.assertReplaceRefused(threeMemberEtcd(), id, "corruption-alarm")
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"unidentified member": isRefused(func(f *testSimulator) {
			f.mutateLocked(func() { etcdAlarms{f.asEtcd()}.raiseCorruptAlarm(0) })
		}),
		"another member is lost": isRefused(func(f *testSimulator) { f.loseVolume(replicaIn("west", 0)); f.markCorrupt(id) }),
	})
}

// If another member raises an alarm during the run, the run neither disarms it nor adds a member that could copy the corrupt data.
func TestCorruptAlarmAfterPlanning(t *testing.T) {
	id, other := replicaIn("east", 0), replicaIn("west", 1)
	stops := func(fault func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			w := fiveMemberEtcd()
			f.mustApply(w, "install")
			fault(f)
			c := f.prepareReplace(w, id, "replace")
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindDecommission) {
					etcdAlarms{f.asEtcd()}.raiseCorruptAlarm(f.database.members.byReplica(other).id)
				}
			}
			assert.ErrorIs(f.t, c.executePlan(), rollout.ErrOutdated)
			advice := f.findCorruption(w).Advice()
			f.runAdvisedCommands(w, advice)
			f.assertMembersConverged(w, -1)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"before disarming": stops(func(f *testSimulator) { f.markCorrupt(id) }),
		"before joining":   stops(func(f *testSimulator) { f.loseVolume(id) }),
	})
}

// etcd 3.4 lists its members even without quorum.
func TestLocalMemberListDoesNotProveQuorum(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd().withImage("example.com/etcd:v3.4.37")
		f.mustApply(w, "install")
		f.loseVolume(replicaIn("east", 0))
		f.loseVolume(replicaIn("west", 0))
		assert.Assert(t, f.observeInput(w, "plan").Observed[0].State.Members == nil)
	})
}

// A replacement whose `member add` etcd would reject is refused before it removes anything, and the advice recovers both members.
func TestReplaceWhileAnotherVoterIsDown(t *testing.T) {
	first, second := replicaIn("east", 0), replicaIn("east", 1)
	recovers := func(w testTopology, fault func(*testSimulator, testTopology)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			fault(f, w)
			f.runAdvisedCommands(w, f.assertReplaceRefused(w, first, "member-add-blocked"))
			f.mustApply(w, "afterwards")
			f.assertMembersConverged(w, 0)
		}
	}
	bothLost := func(f *testSimulator, _ testTopology) {
		f.loseVolume(first)
		f.loseVolume(second)
	}
	old := fiveMemberEtcd().withImage("example.com/etcd:v3.6.10")
	runScenarios(t, map[string]func(*testSimulator){
		"v3.6.10": recovers(old, bothLost),
		"v3.5.29": recovers(old.withImage("example.com/etcd:v3.5.29"), bothLost),
		"rebuilt cluster": recovers(old, func(f *testSimulator, w testTopology) {
			f.rebuildCluster("east", "second")
			f.mustRun(f.prepareApplyConfirmingRebuilt(w, "rebuilt", "east"))
			time.Sleep(5 * time.Second) // if the leader was in east, the members cannot be listed until the election ends
		}),
		"two of three voters in any version": recovers(adoptedEtcd(4).withCrossClusterDNSNames(), func(f *testSimulator, w testTopology) {
			f.loseVolume(first)
			f.runAndCrashWhen(f.prepareReplace(w, first, "killed"), f.anyMemberMatches(isRemoved))
			f.loseVolume(second)
		}),
		"v3.5.30 needs no workaround": func(f *testSimulator) {
			w := old.withImage("example.com/etcd:v3.5.30")
			f.mustApply(w, "install")
			bothLost(f, w)
			f.mustReplaceEach(w, "replace", first, second)
			f.assertMembersConverged(w, 0)
		},
	})
}

// The member list query fails during a leader election. That must not silently skip the checks that depend on the list.
func TestReplaceWithoutAMemberList(t *testing.T) {
	first, second := replicaIn("east", 0), replicaIn("east", 1)
	planWithoutList := func(f *testSimulator, w testTopology) *preparedRun {
		in, _ := f.Replace(f.observeInput(w, "replace"), first)
		for i := range in.Observed {
			in.Observed[i].State.Members = nil
		}
		in.RemovalCheck, _ = f.databaseClient(in).CheckRemoval(f.t.Context(), in, first)
		return f.preparePlan(in, planner.BuildReplace(in, first), "replace")
	}
	etcdAfter := func(version string, fault func(*testSimulator), refusals ...string) func(*testSimulator) {
		return func(f *testSimulator) {
			w := fiveMemberEtcd().withImage("example.com/etcd:" + version)
			f.mustApply(w, "install")
			fault(f)
			f.loseVolume(first)
			assert.DeepEqual(f.t, refusalCodes(planWithoutList(f, w)), refusals)
		}
	}
	loseSecond := func(f *testSimulator) { f.loseVolume(second) }
	runScenarios(t, map[string]func(*testSimulator){
		"another voter is down":               etcdAfter("v3.6.10", loseSecond, "replicas-down"),
		"the image tag has no patch version":  etcdAfter("v3.6", loseSecond, "replicas-down"),
		"no other voter is down":              etcdAfter("v3.6.10", func(*testSimulator) {}),
		"the version adds members regardless": etcdAfter("v3.6.11", loseSecond),
		"another voter has no pod and no PVC": etcdAfter("v3.6.10", func(f *testSimulator) {
			f.mutateLocked(func() {
				f.clusters["west"].statefulSets["bank"].updateSpec(func(s *statefulSetSpec) { s.replicas = 1 })
			})
			time.Sleep(2 * time.Minute)
			f.mutateLocked(func() { f.clusters["west"].deletePVCManually(replicaIn("west", 1), reclaimPolicyDelete) })
		}, "replicas-down"),
		"the skipped dry run is noted": func(f *testSimulator) {
			w := sevenNodeCockroach()
			f.mustApply(w, "install")
			assert.Equal(f.t, len(planWithoutList(f, w).plan.Notes), len(f.prepareReplace(w, first, "listed").plan.Notes)+1)
		},
	})
}
