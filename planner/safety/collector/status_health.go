package collector

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// checkHealth runs the database health check in every cluster and returns the problems. Replicas can be ready while data is
// under-replicated. It fails if no replica could be queried, or if the check needs every replica and a cluster denies that.
func (c Collector) checkHealth(ctx context.Context, in planner.Input) (problems []string, err error) {
	hooks := in.EffectiveProfile().Hooks
	states, healthCheck := planner.ReachableStates(in.Observed), hooks.HealthCheck
	if healthCheck == nil {
		return nil, errNotInProfile
	}
	if !regions.DatabaseHasData(in.Topology, states) {
		return nil, nil
	}
	responses, timeouts, err := c.queryHealth(ctx, hooks, states)
	if err != nil {
		return nil, err
	}
	check, hosts, absent := expectedHealth(in.Topology, *healthCheck, states)
	return collapseTimeouts(dboutput.EvaluateHealthExcluding(check, in.Profile.SeedPort, responses, hosts, absent), timeouts), nil
}

// queryHealth runs the health check's commands in the ready pods. It also returns the messages of markTimeouts.
func (c Collector) queryHealth(ctx context.Context, hooks profiles.Hooks, states []regions.ClusterState) (
	[]dboutput.HealthResponse, []string, error,
) {
	results, denials := make([][]dboutput.HealthResponse, len(states)), make([]error, len(states))
	healthCheck, timeouts := hooks.HealthCheck, make([][]string, len(states))
	c.Database.RunConcurrently(len(states), 0, func(i int) {
		pods := c.Database.ReadyPods(states[i])
		responses, errs := c.Database.QueryHealth(ctx, *healthCheck, hooks.LeadershipTransfer, states[i].Cluster, pods)
		timeouts[i] = markTimeouts(responses, pods)
		denials[i] = cmp.Or(lists.Filter(errs, func(err error) bool { return c.classify(err).Status == evidence.Forbidden })...)
		if denials[i] == nil {
			results[i] = responses
		}
	})
	responses, denied := slices.Concat(results...), cmp.Or(denials...)
	if len(responses) == 0 || (healthCheck.QueriesEveryReplica() || healthCheck.QueriesLeader()) && denied != nil {
		return nil, nil, cmp.Or(denied, dbclient.ErrNoReadyPod)
	}
	return responses, slices.Concat(timeouts...), nil
}

// markTimeouts replaces the failure of each command that quorate stopped waiting for with one message per replica, and returns these
// messages. The responses are in the order of QueryHealth.
func markTimeouts(responses []dboutput.HealthResponse, pods []dbclient.Pod) (messages []string) {
	const advice = "timed out. To wait longer, pass --timeout"
	for i := range responses {
		r, message := &responses[i], "database health check in "+pods[max(0, i-1)].ID.String()+" "+advice
		isTimeout := func(text string) bool {
			return strings.Contains(text, context.DeadlineExceeded.Error()) || strings.Contains(text, advice)
		}
		for j, out := range r.Outputs {
			if isTimeout(out.Failure) || out.Stderr == advice { // a database client's own timeout does not depend on the flag
				r.Outputs[j], messages = dboutput.Output{Failure: message}, append(messages, message)
			}
		}
		if isTimeout(r.LeaderProblem) {
			r.LeaderProblem, messages = message, append(messages, message)
		}
	}
	return messages
}

// collapseTimeouts replaces all problems that contain one of the messages with a single copy of it.
func collapseTimeouts(problems, messages []string) (out []string) {
	for _, problem := range problems {
		if at := slices.IndexFunc(messages, func(message string) bool { return strings.HasSuffix(problem, message) }); at >= 0 {
			problem = messages[at]
		}
		if !slices.Contains(out, problem) {
			out = append(out, problem)
		}
	}
	return out
}

// expectedHealth returns the rules of the health check and the hosts that must pass it. Unavailable replicas, and members that are joining
// or leaving, may be absent.
func expectedHealth(t *regions.Topology, healthCheck profiles.HealthCheck, states []regions.ClusterState) (
	_ profiles.HealthCheck, hosts, absent []string,
) {
	absent, changes := planner.UnavailableHostnames(t, states), regions.PendingMembershipChanges(states...)
	for _, m := range changes {
		absent = append(absent, planner.Hostname(t, m.Replica))
	}
	for _, state := range states {
		for id, host := range planner.CurrentHostnames(t, state) {
			if !state.IsReadReplica(id) && !slices.ContainsFunc(changes, func(m regions.MembershipChange) bool { return m.Replica == id }) {
				hosts = append(hosts, host)
			}
		}
	}
	slices.Sort(hosts)
	if slices.ContainsFunc(changes, func(m regions.MembershipChange) bool { return m.Kind != regions.MemberLeaving }) {
		healthCheck.Tables = slices.Clone(healthCheck.Tables)
		for i := range healthCheck.Tables {
			healthCheck.Tables[i].Exact = false // an unstarted member has no name to match
		}
	}
	return healthCheck, hosts, absent
}

// checkHealthGivenReports is checkHealth, unless the reports show that a member of a single quorum group is unavailable. The
// health check would then wait for that member inside every healthy one and blame them, so the reports replace it.
func (c Collector) checkHealthGivenReports(ctx context.Context, in planner.Input) (problems []string, err error) {
	queried := lists.Filter(in.Reports, func(r regions.ReplicaReport) bool { return !r.Unqueried })
	if in.Profile.Hooks.OwnStatus == nil || len(queried) == 0 || doAllMembersRespond(in.Reports) {
		return c.checkHealth(ctx, in)
	}
	problems = describeUnqueriedReplicas(planner.ReachableStates(in.Observed), in.Reports)
	for _, r := range queried {
		if !r.HasQuorumRead && !r.NoLeader && !r.Learner && r.HasLeader {
			problems = append(problems, r.Replica.String()+": "+r.Problem)
		}
		for _, m := range r.Members {
			if m.Replica == (regions.ReplicaID{}) && r.HasQuorum() {
				problems = append(problems, fmt.Sprintf("member %s is in the database's member list, but is not a replica in the topology",
					texts.SafeValue(m.Address)))
			}
		}
	}
	return lists.SortedUnique(problems), nil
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
