package simulator

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// This file simulates a primary whose commits need a synchronous standby (hooks.acknowledgements), and voters that run in sidecars
// (hooks.voting). The primary selects another synchronous standby only while the voters have a quorum, and only a replica that has every
// commit can be promoted.

const verbVote, verbNoVote, verbAcknowledgements = "vote", "no-vote", "acknowledgements"

func isVoteCommand(argv []string) bool {
	return simulatedVerb(argv) == verbVote || simulatedVerb(argv) == verbNoVote
}

func (d *fakeDeclared) needsAcknowledgements() bool { return d.profile.Hooks.Acknowledgements != nil }

// votesInSidecar reports whether a member votes although its database is down.
func (d *databaseState) votesInSidecar(e *databaseMember) bool {
	if d.sim.sicknessOf == nil {
		return false
	}
	p := d.sim.clusters[e.replica.Cluster].pods[e.replica.Pod()]
	return p.votesInSidecar() && p.dataVolume.member == e
}

// castVotes returns the voters that run and are reachable, with or without their database.
func (d *fakeDeclared) castVotes() databaseMembers {
	return lists.Filter(d.members.currentMembers(), func(e *databaseMember) bool {
		return d.isVoting(e) && (d.isMemberLive(e) || d.votesInSidecar(e)) && !d.partitioned[e.replica]
	})
}

// standbys returns the replicas that stream from the primary.
func (d *fakeDeclared) standbys() databaseMembers {
	return lists.Filter(d.liveVoters(), func(e *databaseMember) bool { return d.hasLeader() && e.replica != d.leader && d.isInSync(e) })
}

// selectSynchronousStandby records which members have every commit. It keeps the current standby if it can, and otherwise prefers one that
// does not lag.
func (d *fakeDeclared) selectSynchronousStandby() {
	if !d.needsAcknowledgements() || !d.hasLeader() {
		return
	}
	rank := func(e *databaseMember) int {
		switch {
		case slices.Contains(d.haveAllCommits, e):
			return 0
		case d.sim.isLagging(e.replica):
			return 2
		}
		return 1
	}
	standbys := d.standbys()
	slices.SortStableFunc(standbys, func(a, b *databaseMember) int { return rank(a) - rank(b) })
	d.haveAllCommits = append(standbys[:min(1, len(standbys))], d.members.byReplica(d.leader))
}

// promotableVoters returns the members that may become the leader in an election.
func (d *fakeDeclared) promotableVoters() databaseMembers {
	return lists.Filter(d.liveVoters(), func(e *databaseMember) bool {
		return !slices.ContainsFunc(d.haveAllCommits, d.isMember) || slices.Contains(d.haveAllCommits, e)
	})
}

// acceptsCommits reports whether the database has a quorum and, if it needs them, a primary and a standby. It ignores the seconds of an
// election.
func (f *Simulator) acceptsCommits() bool {
	d := f.declaredDatabase()
	if d == nil || !d.needsAcknowledgements() {
		return f.hasQuorum()
	}
	return f.hasQuorum() && len(d.promotableVoters()) > 0 && len(d.liveVoters()) >= min(2, d.voterCount())
}

func (d *fakeDeclared) reportVote(own *databaseMember) rollout.ExecResult {
	switch {
	case own == nil:
		return timeoutResult()
	case !d.isMajorityUp() || d.partitioned[own.replica]:
		return failedResult(errNoQuorum)
	case !slices.Contains(d.castVotes(), own):
		return timeoutResult()
	}
	return rollout.ExecResult{}
}

func (d *fakeDeclared) reportAcknowledgements(own *databaseMember) rollout.ExecResult {
	lines := []string{"detached"}
	if slices.Contains(d.standbys(), own) {
		lines[0] = "follower"
	}
	if own != nil && own.replica == d.leader {
		lines[0] = "leader"
		for _, e := range d.standbys() {
			if lines = append(lines, regions.MemberName(e.replica)); d.sim.isLagging(e.replica) {
				lines[len(lines)-1] += " lagging"
			}
		}
	}
	return rollout.ExecResult{Stdout: strings.Join(lines, "\n") + "\n"}
}
