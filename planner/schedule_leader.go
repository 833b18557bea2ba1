package planner

import (
	"cmp"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/replicas"
	"quorate.dev/quorate/regions/schedules"
)

// After a return of the leader, the next one waits leaderReturnBackoff. That doubles with each return within leaderReturnMemory, so that a
// region which keeps losing the leader soon stops getting it.
const leaderReturnBackoff, leaderReturnMemory = time.Hour, 7 * 24 * time.Hour

// RecentLeaderReturns returns those that still delay the next one.
func RecentLeaderReturns(c regions.ScheduleControl, now time.Time) []time.Time {
	return lists.Filter(c.LeaderReturns, func(at time.Time) bool { return now.Sub(at) < leaderReturnMemory })
}

// LeaderReturnCandidates returns the replicas in more preferred regions than the leader's, best first.
func LeaderReturnCandidates(t *regions.Topology, leader regions.ReplicaID) []regions.ReplicaID {
	return slices.Concat(leadership.Candidates(t, t.Spec.PreferredLeaderRegions[:t.LeaderPreference(t.RegionOf(leader.Cluster))]...)...)
}

// postponeReturn has the conditions on which a Job may move the leader, besides those of every switchover. The engine evaluates them again
// under the lock.
func (r Switchover) postponeReturn(ps *planState, b *planBuilder) {
	leader := ps.Leadership.Leader
	switch isAway := slices.Contains(LeaderReturnCandidates(ps.Topology, leader), r.Replica); {
	case ps.Leadership.Replicas == nil: // not queried yet
	case !ps.Leadership.HasLeader() || ps.Leadership.TakesOver:
		b.postpone("the database has no working leader, and a Job does not interfere with a failover")
	case !isAway:
		b.postpone("the leader has moved to " + leader.String() + " meanwhile")
	case regions.HalfRecord(ps.clusterStates, func(c regions.ScheduleControl) bool {
		return c.ChosenLeaderRegion == ps.Topology.RegionOf(leader.Cluster)
	}):
		b.postpone("`quorate switchover` has moved the leader to " + ps.Topology.RegionOf(leader.Cluster))
	}
	if reason := cmp.Or(ps.otherActivity(), ps.leaderReturnBackoff(), ps.unsettledReason(r.Replica, r.HealthyFor)); reason != "" {
		b.postpone(reason)
	}
}

// otherActivity returns why no Job may move the leader now, or "".
func (ps *planState) otherActivity() string {
	pause, opens := regions.ActivePause(ps.clusterStates), ps.Topology.Spec.Rollout.NextWindowStart(ps.Now)
	switch {
	case pause != nil:
		return pause.Reason()
	case !opens.IsZero():
		return "the next maintenance window opens at " + opens.UTC().Format(time.RFC3339)
	case ps.unverifiedRun() != "":
		return "run " + ps.unverifiedRun() + " has not finished"
	case schedules.IsDrillRunning(ps.Topology, ps.clusterStates, ps.Now):
		return "a drill is running"
	}
	for _, s := range ps.clusterStates {
		if s.Webhook != nil && s.Webhook.Forbidden || isHidden(s.Schedules) {
			return "the Job's role does not allow checking for drains and drills in " + s.Cluster
		}
		if s.Webhook != nil && len(drains.HealthOf(s, ps.clusterStates, ps.Now).Waiting) > 0 {
			return "a node drain is waiting in " + s.Cluster
		}
	}
	return ""
}

func (ps *planState) leaderReturnBackoff() string {
	if regions.HalfRecord(ps.clusterStates, func(c regions.ScheduleControl) bool {
		recent := RecentLeaderReturns(c, ps.Now)
		return len(recent) > 0 && ps.Now.Sub(recent[len(recent)-1]) < leaderReturnBackoff<<min(len(recent)-1, 8)
	}) {
		return "a Job has moved the leader recently"
	}
	return ""
}

// unsettledReason returns why a replica may soon be down again, or "".
func (ps *planState) unsettledReason(id regions.ReplicaID, healthyFor time.Duration) string {
	state := findClusterState(ps.clusterStates, id.Cluster)
	if state == nil {
		return id.Cluster + " is unavailable"
	}
	switch r := replicas.Of(*state, id); {
	case !r.HasBeenUpSince(ps.Now.Add(-healthyFor)):
		return id.String() + " must first be ready for " + healthyFor.String()
	case slices.ContainsFunc(state.Nodes, func(n regions.NodeState) bool { return n.Name == r.Pod.Node && !n.IsSchedulable() }):
		return "the node of " + id.String() + " is cordoned"
	}
	return VolumeAtRiskReason(*state, id)
}

// FirstObstacle returns why a plan is refused or deferred, or "".
func (p *Plan) FirstObstacle() string {
	switch {
	case len(p.Refusals) > 0:
		return p.Refusals[0].Message
	case len(p.Held) > 0:
		return p.Held[0].Reason
	}
	return ""
}
