package fleet

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// markCorrupt raises the CORRUPT alarm for the members of these replicas.
func (f *fleet) markCorrupt(ids ...regions.ReplicaID) {
	f.do(func() {
		for _, id := range ids {
			etcdAlarms{f.etcd()}.raiseCorrupt(f.etcd().idOf(id))
		}
	})
}

// corruption returns the corruption that `quorate status` reports.
func (f *fleet) corruption(w wanted) *planner.Corruption {
	in := f.input(w, "status")
	f.do(func() { in.Observed = f.askMembers(in) })
	return planner.FindCorruption(in)
}

// runAdvisedCommands runs the quorate commands that a message quotes, in order and as they are printed.
func (f *fleet) runAdvisedCommands(w wanted, advice string) {
	f.t.Helper()
	commands := regexp.MustCompile("`quorate ([^`]*)`").FindAllStringSubmatch(advice, -1)
	assert.Assert(f.t, len(commands) > 0, "no command in %q", advice)
	for _, command := range commands {
		switch words := strings.Fields(command[1]); words[0] {
		case "apply":
			f.mustApply(w, command[1])
		case "replace":
			f.must(f.replace(w, certain(regions.ParseReplicaID(words[1])), command[1]))
		default: // client --replica REPLICA -- ARGUMENTS
			var result rollout.ExecResult
			f.do(func() {
				result = f.etcd().exec(certain(regions.ParseReplicaID(words[2])), append([]string{"etcdctl"}, words[4:]...))
			})
			assert.Equal(f.t, result.ExitCode, 0, "%s: %s", command[0], result.Stderr)
		}
		time.Sleep(time.Minute)
	}
}

// replaceRefused checks that a replacement is refused with a code, and returns the hint.
func (f *fleet) replaceRefused(w wanted, id regions.ReplicaID, code string) (hint string) {
	f.t.Helper()
	c := f.replace(w, id, "refused")
	assert.DeepEqual(f.t, refusedWith(c), []string{code})
	return c.plan.Refusals[0].Hint
}

// With authentication only the leader promotes a learner, and the leader is not the first replica of its cluster.
func TestPromotionWithAuthentication(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, id := fiveMembers(), bankIn("north", 0)
		f.mustApply(w, "install")
		f.do(func() {
			f.etcd().auth = true
			f.etcd().lead(bankIn("west", 1))
		})
		f.losesVolume(id)
		f.must(f.replace(w, id, "replace"))
		f.mustApply(w.with(2, 2, 3), "scale up")
		f.regrouped(w.with(2, 2, 3), 0)
	})
}

func TestCorruptAlarm(t *testing.T) {
	first, second, healthy := bankIn("east", 0), bankIn("west", 1), bankIn("north", 0)
	recovers := func(w wanted, commands int, fault func(*fleet)) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			assert.Assert(f.t, f.corruption(w) == nil)
			fault(f)
			c := f.corruption(w)
			assert.Assert(f.t, c != nil && !c.NeedsRestore && len(c.Commands) == commands, "%+v", c)
			assert.Equal(f.t, f.replaceRefused(w, healthy, "corruption-alarm"), c.Advice())
			f.runAdvisedCommands(w, c.Advice())
			assert.Assert(f.t, f.corruption(w) == nil && f.holds("1Mi"))
			f.mustApply(w, "afterwards")
			f.regrouped(w, -1)
		}
	}
	recorded := func(f *fleet) bool { return len(f.clusters["east"].record.Moves) > 0 }
	killed := func(when func(*fleet) bool) func(*fleet) {
		return func(f *fleet) {
			f.markCorrupt(first)
			f.killedWhen(f.replace(threeMembers(), first, "killed"), func() bool { return when(f) })
		}
	}
	scenarios(t, map[string]func(*fleet){
		"one member": recovers(threeMembers(), 1, func(f *fleet) {
			f.markCorrupt(first)
			c := f.corruption(threeMembers())
			assert.Assert(f.t, c != nil && slices.Equal(c.Replicas, []regions.ReplicaID{first}), "%+v", c)
			assert.Equal(f.t, f.replace(threeMembers(), first, "dry run").plan.Promise.Now.Slack, 0)
		}),
		"the leader": recovers(fiveMembers(), 1, func(f *fleet) {
			f.do(func() { f.etcd().lead(first) })
			f.markCorrupt(first)
		}),
		"two members":               recovers(fiveMembers(), 5, func(f *fleet) { f.markCorrupt(first, second) }),
		"killed before the removal": recovers(threeMembers(), 1, killed(recorded)),
		"killed after the removal":  recovers(threeMembers(), 1, killed(func(f *fleet) bool { return f.anyMember(isGone)() })),
	})
}

// With static membership the advised commands restore writes, and `replace` then prints the patch that it needs to continue.
func TestCorruptAlarmWithStaticMembership(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, id := wantEtcd(etcdOne), bankIn("east", 0)
		f.mustApply(w, "install")
		f.markCorrupt(id)
		f.replaceRefused(w, id, "corruption-alarm")
		c := f.corruption(w)
		assert.Assert(t, c.Needs != "" && len(c.Commands) == 4, "%+v", c)
		f.runAdvisedCommands(w, "`"+strings.Join(c.Commands[:2], "` `")+"`")
		assert.Assert(t, f.holds("1Mi"))
		assert.ErrorIs(t, f.apply(dynamic(w), "dynamic"), rollout.ErrOutdated)
		f.replaceRefused(dynamic(w), id, "static-members")
	})
}

// Nothing is removed or disarmed unless a quorum of members has intact data.
func TestCorruptAlarmWithoutIntactQuorum(t *testing.T) {
	id := bankIn("east", 0)
	isRefused := func(fault func(*fleet)) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(threeMembers(), "install")
			fault(f)
			c := f.corruption(threeMembers())
			assert.Assert(f.t, c != nil && c.NeedsRestore, "%+v", c)
			f.replaceRefused(threeMembers(), id, "corruption-alarm")
		}
	}
	scenarios(t, map[string]func(*fleet){
		"unidentified member":    isRefused(func(f *fleet) { f.do(func() { etcdAlarms{f.etcd()}.raiseCorrupt(0) }) }),
		"another member is lost": isRefused(func(f *fleet) { f.losesVolume(bankIn("west", 0)); f.markCorrupt(id) }),
	})
}

// If another member raises an alarm after planning, the run neither disarms it nor adds a member that could copy the corrupt data.
func TestCorruptAlarmAfterPlanning(t *testing.T) {
	id, other := bankIn("east", 0), bankIn("west", 1)
	stops := func(fault func(*fleet)) func(*fleet) {
		return func(f *fleet) {
			w := fiveMembers()
			f.mustApply(w, "install")
			fault(f)
			c := f.replace(w, id, "replace")
			f.markCorrupt(other)
			assert.ErrorIs(f.t, c.execute(), rollout.ErrOutdated)
			advice := f.corruption(w).Advice()
			f.runAdvisedCommands(w, advice)
			f.regrouped(w, -1)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"before disarming": stops(func(f *fleet) { f.markCorrupt(id) }),
		"before joining":   stops(func(f *fleet) { f.losesVolume(id) }),
	})
}

// etcd 3.4 lists its members even without quorum.
func TestLocalMemberListIsNoQuorum(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := threeMembers().at("example.com/etcd:v3.4.37")
		f.mustApply(w, "install")
		f.losesVolume(bankIn("east", 0))
		f.losesVolume(bankIn("west", 0))
		assert.Assert(t, f.input(w, "plan").Observed[0].State.Members == nil)
	})
}

// A replacement whose `member add` etcd would reject is refused before it removes anything, and the advice recovers both members.
func TestReplaceWhileAnotherVoterIsDown(t *testing.T) {
	first, second := bankIn("east", 0), bankIn("east", 1)
	recovers := func(w wanted, fault func(*fleet, wanted)) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			fault(f, w)
			f.runAdvisedCommands(w, f.replaceRefused(w, first, "member-add-blocked"))
			f.mustApply(w, "afterwards")
			f.regrouped(w, 0)
		}
	}
	bothLost := func(f *fleet, _ wanted) {
		f.losesVolume(first)
		f.losesVolume(second)
	}
	old := fiveMembers().at("example.com/etcd:v3.6.10")
	scenarios(t, map[string]func(*fleet){
		"v3.6.10": recovers(old, bothLost),
		"v3.5.29": recovers(old.at("example.com/etcd:v3.5.29"), bothLost),
		"rebuilt cluster": recovers(old, func(f *fleet, w wanted) {
			f.rebuild("east", "second")
			f.must(f.says(w, "rebuilt", "east"))
		}),
		"two of three voters in any version": recovers(adoptedEtcd(4).renamed(), func(f *fleet, w wanted) {
			f.losesVolume(first)
			f.killedWhen(f.replace(w, first, "killed"), f.anyMember(isGone))
			f.losesVolume(second)
		}),
		"v3.5.30 needs no workaround": func(f *fleet) {
			w := old.at("example.com/etcd:v3.5.30")
			f.mustApply(w, "install")
			bothLost(f, w)
			f.replaceAll(w, "replace", first, second)
			f.regrouped(w, 0)
		},
	})
}
