package dbclient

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
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
)

// Leadership runs the profile's leader query in the pods, concurrently.
func (c Client) Leadership(ctx context.Context, how *profiles.LeadershipTransfer, pods []Pod) leadership.Status {
	reports := make([]leadership.Report, len(pods))
	c.RunConcurrently(len(pods), dboutput.QuorumQueryConcurrency, func(i int) { reports[i] = c.queryLeader(ctx, how.Query, pods[i]) })
	// A replica that responded before the leader seems to lag by the writes in between. Querying it afterwards gives a lower bound.
	first := leadership.Assess(c.Topology, how, reports)
	c.RunConcurrently(len(pods), dboutput.QuorumQueryConcurrency, func(i int) {
		if first.ExceedsMaxLag(first.Replicas[i]) {
			reports[i] = c.queryLeader(ctx, how.Query, pods[i])
		}
	})
	return leadership.Assess(c.Topology, how, reports)
}

func (c Client) queryLeader(ctx context.Context, query profiles.LeaderQuery, pod Pod) leadership.Report {
	out, err := c.RunHook(ctx, pod, query.Hook)
	return c.readLeaderReport(query, pod, out, err)
}

func (c Client) readLeaderReport(query profiles.LeaderQuery, pod Pod, out dboutput.Output, err error) leadership.Report {
	report := leadership.Report{ID: pod.ID, Err: err}
	if err == nil && out.ExitCode != 0 {
		report.Err = fmt.Errorf("exit code %d: %s", out.ExitCode, LastMessage(out.Stderr+out.Stdout))
	} else if err == nil {
		report.Leadership, report.Err = dboutput.ReadLeadership(query, out.Stdout, pod.Host, c.Port)
	}
	return report
}

// LastMessage returns the last line of a command's output that is not indented. An indented one, such as a hint of psql, continues it.
func LastMessage(output string) (message string) {
	for line := range strings.Lines(strings.TrimSpace(output)) {
		if text := strings.TrimSpace(line); text != "" && strings.HasPrefix(line, text) {
			message = text
		}
	}
	return texts.SafeLine(message)
}

// SelectSuccessor is SelectLeader for a switchover that the user requested. Without a leader that can commit, it chooses a candidate that
// may take over.
func (c Client) SelectSuccessor(ctx context.Context, p profiles.Profile, states []regions.ClusterState,
	groups [][]regions.ReplicaID,
) leadership.Selection {
	if p.Hooks.LeadershipTransfer.TakeOver == nil || len(groups) == 0 {
		return c.SelectLeader(ctx, p, states, groups)
	}
	choice := c.selectTransferOrTakeOver(ctx, p, states, groups)
	if !choice.HasTarget() && c.SelectLeader(ctx, p, states, nil).Leader != choice.Leader { // a failover overlapped the queries
		return c.selectTransferOrTakeOver(ctx, p, states, groups)
	}
	return choice
}

func (c Client) selectTransferOrTakeOver(ctx context.Context, p profiles.Profile, states []regions.ClusterState,
	groups [][]regions.ReplicaID,
) (choice leadership.Selection) {
	var reports diagnosis.Reports
	c.RunConcurrently(2, 0, func(i int) { // each waits for a stalled leader
		if i == 0 {
			choice = c.SelectLeader(ctx, p, states, groups)
		} else if p.Hooks.Diagnosis != nil {
			reports, _ = queryRunning(ctx, c, states, *p.Hooks.Diagnosis, diagnosis.ParseReport) // without any, the health check decides
		}
	})
	if !c.needsTakeOver(ctx, p, states, choice, reports) {
		return choice
	}
	check := p.Hooks.LeadershipTransfer.TakeOver.Check
	var rejected []leadership.Rejection
	for _, pod := range lists.FlatMap(states, c.RunningPods) { // a follower without a leader may not be ready
		if !slices.Contains(slices.Concat(groups...), pod.ID) {
			continue
		}
		out, err := c.RunHook(ctx, pod, check)
		if err == nil && out.Succeeded(check) {
			return leadership.Selection{Status: choice.Status, Target: pod.ID, Rejected: rejected, TakesOver: true}
		}
		rejected = append(rejected, leadership.Rejection{
			ID: pod.ID, Reason: "cannot take over: " + LastMessage(cmp.Or(out.Failure, out.Stderr+out.Stdout)),
		})
	}
	if len(rejected) > 0 {
		choice.Rejected = rejected
	}
	return choice
}

// needsTakeOver reports whether there is no leader that could transfer its role. A stalled leader may still claim it.
func (c Client) needsTakeOver(ctx context.Context, p profiles.Profile, states []regions.ClusterState, choice leadership.Selection,
	reports diagnosis.Reports,
) bool {
	switch writable, _ := reports.Writable(); {
	case !choice.HasLeader():
		return !slices.ContainsFunc(choice.Replicas, func(r leadership.Replica) bool { return r.IsLeader })
	case choice.Target == choice.Leader, p.Hooks.Diagnosis == nil, !p.Hooks.LeadershipTransfer.TakeOver.FencesLeader:
		return false
	case writable != nil:
		return !*writable
	}
	leader := lists.Filter(lists.FlatMap(states, c.ReadyPods), func(pod Pod) bool { return pod.ID == choice.Leader })
	return !choice.HasTarget() && c.checkHealthOf(ctx, p, states, leader) != ""
}

// SelectLeader queries the ready replicas, and chooses a leader from the groups of candidates (see leadership.Status.Select).
func (c Client) SelectLeader(ctx context.Context, p profiles.Profile, states []regions.ClusterState,
	groups [][]regions.ReplicaID,
) leadership.Selection {
	pods := lists.FlatMap(states, c.ReadyPods)
	status := c.Leadership(ctx, p.Hooks.LeadershipTransfer, pods)
	return status.Select(groups, func(id regions.ReplicaID) string {
		if slices.ContainsFunc(regions.PendingMembershipChanges(states...), func(m regions.MembershipChange) bool {
			return m.Replica == id
		}) {
			return "its membership is being changed"
		}
		return c.checkHealthOf(ctx, p, states, lists.Filter(pods, func(pod Pod) bool { return pod.ID == id || pod.ID == status.Leader }))
	})
}

// checkHealthOf returns the first problem that the health check finds with these replicas, or "". All others may be down.
func (c Client) checkHealthOf(ctx context.Context, p profiles.Profile, states []regions.ClusterState, pods []Pod) string {
	if p.Hooks.HealthCheck == nil {
		return ""
	}
	c.Timeout = 0 // the commands may wait for the replicas that are down
	check, responses := p.Hooks.HealthCheck.AllowingQuotaAlarm(), make([][]dboutput.HealthResponse, len(pods))
	c.RunConcurrently(len(pods), 0, func(i int) {
		responses[i], _ = c.QueryHealth(ctx, check, p.Hooks.LeadershipTransfer, pods[i].ID.Cluster, pods[i:i+1])
	})
	hosts, all := lists.Map(pods, func(pod Pod) string { return pod.Host }), planner.UnavailableHostnames(c.Topology, states)
	for _, state := range states {
		for id, host := range planner.CurrentHostnames(c.Topology, state) {
			if !state.IsReadReplica(id) {
				all = append(all, host)
			}
		}
	}
	others := lists.Difference(lists.SortedUnique(all), hosts)
	return cmp.Or(dboutput.EvaluateHealthExcluding(check, c.Port, slices.Concat(responses...), hosts, others)...)
}
