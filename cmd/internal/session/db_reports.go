package session

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/collector"
	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/quorum"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// reportingClient returns the client for the replicas' own reports, whose commands have their own timeouts.
func (w *Clusters) reportingClient() dbclient.Client {
	client := w.database()
	client.Timeout = w.stragglers.queryTimeout(0)
	return client
}

// QueryReportsForStatus returns what the running replicas report about themselves. Without a cheap local query, it returns nil if enough
// pods are ready and all clusters report the recorded database ID.
func (w *Clusters) QueryReportsForStatus(ctx context.Context, observed []planner.Observation) []regions.ReplicaReport {
	in := w.PlanInput(observed)
	profile, states := in.EffectiveProfile(), collector.StatesToReport(in)
	if profile.Hooks.OwnStatus == nil &&
		quorum.Assess(quorum.Input{Topology: w.Topology, States: states, Replication: in.Replication}).Verdict == quorum.Presumed {
		return w.CollectEvidence(ctx, observed, evidence.Identities).Reports
	}
	return w.reportingClient().ReplicaReports(ctx, profile, states)
}

// CheckHealthGivenReports is CheckDatabaseHealth, unless the reports show that a member of a single quorum group is unavailable. The
// health check would then wait for that member inside every healthy one and blame them, so the reports replace it.
func (w *Clusters) CheckHealthGivenReports(
	ctx context.Context, observed []planner.Observation, reports []regions.ReplicaReport,
) (problems []string, checked bool) {
	queried := lists.Filter(reports, func(r regions.ReplicaReport) bool { return !r.Unqueried })
	if w.Profile.Hooks.OwnStatus == nil || len(queried) == 0 || doAllMembersRespond(reports) {
		return w.CheckDatabaseHealth(ctx, observed)
	}
	problems = describeUnqueriedReplicas(planner.ReachableStates(observed), reports)
	for _, r := range queried {
		if !r.Serves && !r.NoLeader && !r.Learner && r.HasLeader {
			problems = append(problems, r.Replica.String()+": "+r.Problem)
		}
		for _, m := range r.Members {
			if m.Replica == (regions.ReplicaID{}) && r.HasQuorum() {
				problems = append(problems, fmt.Sprintf("member %s is in the database's member list, but is not a replica in the topology",
					regions.SafeValue(m.Address)))
			}
		}
	}
	return lists.SortedUnique(problems), true
}

// describeUnqueriedReplicas returns a problem for each ready replica that could not be queried. The fault tolerance counts it as serving,
// although it may be down or belong to a separate database.
func describeUnqueriedReplicas(states []regions.ClusterState, reports []regions.ReplicaReport) (problems []string) {
	for _, r := range lists.Filter(reports, func(r regions.ReplicaReport) bool { return r.Unqueried }) {
		for _, state := range states {
			if pod := regions.FindPod(state, r.Replica); pod != nil && pod.IsUp() {
				problems = append(problems, r.Replica.String()+" could not be queried: "+r.Problem)
			}
		}
	}
	return problems
}

// doAllMembersRespond reports whether the replicas form one database in which every started member has a leader.
func doAllMembersRespond(reports []regions.ReplicaReport) bool {
	var responding, started, ids []string
	for _, r := range reports {
		if r.HasQuorum() {
			responding, ids = append(responding, r.MemberID), append(ids, r.DatabaseID)
		} else if !r.Unqueried {
			return false
		}
		for _, m := range r.Members {
			if m.Started {
				started = append(started, m.ID)
			}
		}
	}
	return len(lists.Difference(started, responding)) == 0 && len(lists.SortedUnique(ids)) == 1 && !quorum.HasSeparateMemberLists(reports)
}
