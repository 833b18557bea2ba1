package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

const (
	// maxReportTimeout limits each command of a report. Some hooks allow much longer, because runs use them too.
	maxReportTimeout = 10 * time.Second
	// failedNodeTimeout applies on a node that is not ready, where a command almost always hangs.
	failedNodeTimeout = 2 * time.Second
)

// ReplicaReports queries every replica that may be running in the given clusters, concurrently. It returns nil if the profile has no
// quorum check.
func (c Client) ReplicaReports(ctx context.Context, p profiles.Profile, states []regions.ClusterState) []regions.ReplicaReport {
	if !dboutput.SupportsQuorumQuery(p.Hooks) {
		return nil
	}
	return c.queryPods(c.possiblyRunningPods(states), func(pod Pod) regions.ReplicaReport {
		if p.Hooks.OwnStatus != nil {
			return c.forNodeOf(pod, states).reportFromOwnStatus(ctx, p, pod, states)
		}
		return c.forNodeOf(pod, states).reportFromQuorumHooks(ctx, p, pod, states)
	})
}

// ReportsIfIdentitiesDiffer returns ReplicaReports if the replicas may belong to more than one database, or to another one than the state
// ConfigMaps record. Otherwise it returns nil, after one command per member of a single quorum group, or else one per cluster.
// The error names a cluster that has ready replicas, but reported no database ID, or a ready replica that may be one side of a split brain.
func (c Client) ReportsIfIdentitiesDiffer(ctx context.Context, p profiles.Profile, states []regions.ClusterState) (
	[]regions.ReplicaReport, error,
) {
	var mu sync.Mutex
	execErrs, recording := map[string]error{}, c
	recording.Exec = func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
		out, err := c.Exec(ctx, id, argv)
		mu.Lock()
		defer mu.Unlock()
		execErrs[id.Cluster] = cmp.Or(execErrs[id.Cluster], err)
		return out, err
	}
	identities := recording.queryIdentities(ctx, p, states)
	var errs []error
	mu.Lock() // a scheduled command may still be running
	for _, state := range states {
		isIdentified := func(r regions.ReplicaReport) bool { return r.Replica.Cluster == state.Cluster && r.DatabaseID != "" }
		if len(identities) > 0 && len(servingPods(state)) > 0 && !slices.ContainsFunc(identities, isIdentified) {
			errs = append(errs, fmt.Errorf("%s: %w", state.Cluster, cmp.Or(execErrs[state.Cluster], errors.New("no replica reported one"))))
		}
	}
	mu.Unlock()
	reported := lists.Map(identities, func(r regions.ReplicaReport) string { return r.DatabaseID })
	recorded := lists.Map(states, func(s regions.ClusterState) string { return s.Stored.Database.ClusterID })
	switch {
	case hasSeveralIDs(reported) || quorum.HasSeparateMemberLists(identities):
		reports := c.ReplicaReports(ctx, p, states)
		keepIdentities(reports, identities)
		return reports, c.mostRelevant(append(errs, undecidedReplicaErrors(reports, identities, states)...))
	case hasSeveralIDs(slices.Concat(reported, recorded)):
		return c.ReplicaReports(ctx, p, states), c.mostRelevant(errs)
	default:
		return nil, c.mostRelevant(errs)
	}
}

func hasSeveralIDs(ids []string) bool {
	return len(lists.Difference(lists.SortedUnique(ids), []string{""})) > 1
}

func servingPods(state regions.ClusterState) []regions.PodState {
	return lists.Filter(state.MemberPods(), func(pod regions.PodState) bool { return pod.IsUp() && !quorum.IsOnFailedNode(state, pod) })
}

// findReport returns the zero report if the replica has none.
func findReport(reports []regions.ReplicaReport, id regions.ReplicaID) regions.ReplicaReport {
	if at := slices.IndexFunc(reports, func(r regions.ReplicaReport) bool { return r.Replica == id }); at >= 0 {
		return reports[at]
	}
	return regions.ReplicaReport{}
}

// keepIdentities completes the reports that confirm a quorum, because one without an ID or a member list would fit into any group.
func keepIdentities(reports, identities []regions.ReplicaReport) {
	for i, r := range reports {
		if earlier := findReport(identities, r.Replica); r.HasQuorum() {
			reports[i].DatabaseID = cmp.Or(r.DatabaseID, earlier.DatabaseID)
			if r.Members == nil {
				reports[i].Members = earlier.Members
			}
		}
	}
}

// undecidedReplicaErrors names the ready replicas that identified themselves, but neither confirm nor deny a quorum.
func undecidedReplicaErrors(reports, identities []regions.ReplicaReport, states []regions.ClusterState) []error {
	var errs []error
	for _, pod := range slices.Concat(lists.Map(states, servingPods)...) {
		if r := findReport(reports, pod.ID); findReport(identities, pod.ID).DatabaseID != "" && !r.HasQuorum() && !r.NoLeader {
			errs = append(errs, fmt.Errorf("IDs or member lists differ, and the quorum of %s is unknown: %s", pod.ID,
				cmp.Or(r.Problem, "the profile has no quorum check")))
		}
	}
	return errs
}

// queryIdentities returns reports that have only DatabaseID and Members.
func (c Client) queryIdentities(ctx context.Context, p profiles.Profile, states []regions.ClusterState) []regions.ReplicaReport {
	if own := p.Hooks.OwnStatus; own != nil {
		return c.queryPods(c.possiblyRunningPods(states), func(pod Pod) regions.ReplicaReport {
			client := c.forNodeOf(pod, states)
			out := client.runReportHooks(ctx, pod, &own.Members)[0]
			id, _ := own.Members.Extract(out.Stdout)                       // empty if the replica does not respond
			if id == "" && out.Failure == "" && p.Hooks.ClusterID != nil { // an older version may lack the local query
				outputs := client.runReportHooks(ctx, pod, p.Hooks.ClusterID, memberListHook(p))
				id, _ = p.Hooks.ClusterID.Extract(outputs[0].Stdout)
				out = outputs[1]
			}
			return regions.ReplicaReport{Replica: pod.ID, DatabaseID: id, Members: c.parseMembers(p, out, states)}
		})
	}
	var pods []Pod
	for _, state := range states {
		if pod, found := c.ReadyPod(state); found && p.Hooks.ClusterID != nil {
			pods = append(pods, pod)
		}
	}
	c = c.WithReusableOutput(func(stdout string) bool { id, _ := p.Hooks.ClusterID.Extract(stdout); return id != "" })
	return c.queryPods(pods, func(pod Pod) regions.ReplicaReport {
		id, _ := p.Hooks.ClusterID.Extract(c.runReportHooks(ctx, pod, p.Hooks.ClusterID)[0].Stdout) // as above
		return regions.ReplicaReport{Replica: pod.ID, DatabaseID: id}
	})
}

// forNodeOf returns a client with a shorter timeout if the pod's node has failed.
func (c Client) forNodeOf(pod Pod, states []regions.ClusterState) Client {
	for _, state := range states {
		if observed := regions.FindPod(state, pod.ID); observed != nil && quorum.IsOnFailedNode(state, *observed) {
			c.Timeout = failedNodeTimeout
		}
	}
	return c
}

func (c Client) possiblyRunningPods(states []regions.ClusterState) []Pod {
	var pods []Pod
	for _, state := range states {
		hosts := planner.CurrentHostnames(c.Topology, state)
		for _, id := range planner.PossiblyRunningReplicas([]regions.ClusterState{state}) {
			pods = append(pods, Pod{id, cmp.Or(hosts[id], planner.Hostname(c.Topology, id))})
		}
	}
	return pods
}

func (c Client) queryPods(pods []Pod, query func(Pod) regions.ReplicaReport) []regions.ReplicaReport {
	reports := make([]regions.ReplicaReport, len(pods))
	c.RunConcurrently(len(pods), dboutput.QuorumQueryConcurrency, func(i int) { reports[i] = query(pods[i]) })
	return reports
}

// runReportHooks runs hooks concurrently, so that an unresponsive replica costs one timeout. A nil hook yields a failed output.
func (c Client) runReportHooks(ctx context.Context, pod Pod, hooks ...*profiles.Hook) []dboutput.Output {
	outputs := make([]dboutput.Output, len(hooks))
	c.Sequential = c.Sequential || c.Schedule != nil // keep the order, because a command that hangs blocks the later ones
	c.RunConcurrently(len(hooks), 0, func(i int) {
		if hooks[i] == nil {
			outputs[i].Failure = "the profile has no such command"
			return
		}
		argv := hooks[i].Command(pod.Host, c.Port)
		out, err := c.Run(ctx, pod.ID, argv, cmp.Or(c.Timeout, min(hooks[i].TimeoutDuration(), maxReportTimeout)))
		if outputs[i] = out; err != nil {
			outputs[i] = dboutput.FailedOutput(argv, out.Failure)
		}
	})
	return outputs
}

func (c Client) reportFromOwnStatus(ctx context.Context, p profiles.Profile, pod Pod, all []regions.ClusterState) regions.ReplicaReport {
	own := p.Hooks.OwnStatus
	outputs := c.runReportHooks(ctx, pod, &own.Status, &own.Members, p.Hooks.QuorumRead)
	report := dboutput.ReadOwnStatus(*own, pod.ID, outputs[0], outputs[2])
	if c.statusDiagnosis != nil && report.HasLeader && !report.HasQuorumRead && !report.Learner && hasTimedOut(outputs[2]) {
		report.HasLeader = false // a member that is blocked on its volume names its last leader for ever
	}
	report.Members = c.parseMembers(p, outputs[1], all)
	if report.Members == nil && report.HasQuorum() && !report.Learner { // older versions can list their members only with a quorum
		report.Members = c.parseMembers(p, c.runReportHooks(ctx, pod, memberListHook(p))[0], all)
	}
	return report
}

// hasTimedOut distinguishes a command that hung from one that the database rejected, as it does during an alarm.
func hasTimedOut(out dboutput.Output) bool {
	text := out.Failure + out.Stderr
	return strings.Contains(text, context.DeadlineExceeded.Error()) || strings.Contains(text, "timed out")
}

func (c Client) reportFromQuorumHooks(ctx context.Context, p profiles.Profile, pod Pod, all []regions.ClusterState) regions.ReplicaReport {
	outputs := c.runQuorumHooks(ctx, p, pod)
	status := dboutput.ReadQuorum(p.Hooks, pod.ID, outputs[0], outputs[1])
	report := regions.ReplicaReport{
		Replica: pod.ID, HasQuorumRead: status.HasQuorumRead, NoLeader: !status.HasQuorumRead &&
			status.Problem == "", Problem: status.Problem,
		Unqueried: !slices.ContainsFunc(outputs, func(o dboutput.Output) bool { return o.Failure == "" }),
		Members:   c.parseMembers(p, outputs[3], all),
	}
	if p.Hooks.ClusterID != nil {
		report.DatabaseID, _ = p.Hooks.ClusterID.Extract(outputs[2].Stdout) // empty if the replica does not respond
	}
	return report
}

// runQuorumHooks returns the outputs of quorumRead, noQuorum, clusterID and the member list. If commands are scheduled, noQuorum runs
// first: without a quorum the others may hang, and would block the only query that can report the loss.
func (c Client) runQuorumHooks(ctx context.Context, p profiles.Profile, pod Pod) []dboutput.Output {
	if c.statusDiagnosis != nil && p.Hooks.Acknowledgements != nil { // only a commit needs the followers of such a database
		if takesPart, isKnown := c.statusDiagnosis().TakesPartInCommits(pod.ID); isKnown {
			var read dboutput.Output
			if !takesPart {
				read = dboutput.Output{ExitCode: 1, Stderr: "the replica neither accepts writes nor follows a leader that does"}
			}
			return slices.Insert(c.runReportHooks(ctx, pod, p.Hooks.NoQuorum, p.Hooks.ClusterID, memberListHook(p)), 0, read)
		}
	}
	if c.Schedule == nil {
		return c.runReportHooks(ctx, pod, p.Hooks.QuorumRead, p.Hooks.NoQuorum, p.Hooks.ClusterID, memberListHook(p))
	}
	noQuorum, skipped := c.runReportHooks(ctx, pod, p.Hooks.NoQuorum)[0], dboutput.Output{Failure: "the replica has no quorum"}
	if dboutput.ReadQuorum(p.Hooks, pod.ID, skipped, noQuorum).Problem == "" {
		return []dboutput.Output{skipped, noQuorum, skipped, skipped}
	}
	return slices.Insert(c.runReportHooks(ctx, pod, p.Hooks.QuorumRead, p.Hooks.ClusterID, memberListHook(p)), 1, noQuorum)
}

func memberListHook(p profiles.Profile) *profiles.Hook {
	if p.Members.List == nil {
		return nil
	}
	return &p.Members.List.Hook
}

// parseMembers returns nil if the command failed or its output is not a member list.
func (c Client) parseMembers(p profiles.Profile, out dboutput.Output, states []regions.ClusterState) regions.DatabaseMembers {
	if p.Members.List == nil || out.Failure != "" || out.ExitCode != 0 {
		return nil
	}
	members, _ := planner.ReadMembers(c.Topology, *p.Members.List, out.Stdout, states...)
	return members
}
