package dbclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/participation"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// Participation queries every replica that may be running, ready or not, for its vote and its part in commits. A failed query only leaves
// a report incomplete, so the error is nil unless a command was forbidden.
func (c Client) Participation(ctx context.Context, p profiles.Profile, states []regions.ClusterState) ([]participation.Report, error) {
	var mu sync.Mutex
	var denied error
	exec := c.Exec
	c.Exec = func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
		out, err := exec(ctx, id, argv)
		mu.Lock()
		defer mu.Unlock()
		if err != nil && c.Forbidden != nil && c.Forbidden(err) {
			denied = err
		}
		return out, err
	}
	pods := c.possiblyRunningPods(states)
	reports := make([]participation.Report, len(pods))
	c.RunConcurrently(len(pods), dboutput.QuorumQueryConcurrency, func(i int) {
		state := states[slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == pods[i].ID.Cluster })]
		reports[i] = c.forNodeOf(pods[i], states).queryParticipation(ctx, p.Hooks, pods[i])
		c.findMissingData(ctx, p, pods[i], states, &reports[i])
		observed := regions.FindPod(state, pods[i].ID)
		reports[i].PodUID, reports[i].Restarts = observed.UID, observed.Restarts
	})
	mu.Lock() // a scheduled command may still be running
	defer mu.Unlock()
	return reports, denied
}

func (c Client) queryParticipation(ctx context.Context, h profiles.Hooks, pod Pod) participation.Report {
	if h.Voting != nil {
		h.QuorumRead, h.NoQuorum, h.OwnStatus = &h.Voting.QuorumRead, &h.Voting.NoQuorum, nil
	}
	status := h.NoQuorum
	if h.OwnStatus != nil {
		status = &h.OwnStatus.Status
	}
	outputs := c.runReportHooks(ctx, pod, h.QuorumRead, status, h.Acknowledgements)
	quorum := dboutput.ReadQuorum(h, pod.ID, outputs[0], outputs[1])
	own := regions.ReplicaReport{HasQuorumRead: quorum.HasQuorumRead, NoLeader: !quorum.HasQuorumRead &&
		quorum.Problem == "", Problem: quorum.Problem}
	if h.OwnStatus != nil { // it still shows a vote while an alarm fails all reads
		own = dboutput.ReadOwnStatus(*h.OwnStatus, pod.ID, outputs[1], outputs[0])
	}
	report := participation.Report{Replica: pod.ID, Problem: own.Problem}
	switch {
	case own.Learner, own.NoLeader:
		report.Votes = participation.No
	case own.HasQuorum():
		report.Votes = participation.Yes
	}
	if h.Acknowledgements != nil {
		report.Problem = cmp.Or(readAcknowledgements(outputs[2], &report), report.Problem)
	}
	return report
}

// findMissingData reads the member list of a range-based database, whose dead members keep their votes until those are re-replicated.
// Only a member's removal proves that they are. A replica with an empty volume answers queries before that, as a new member.
func (c Client) findMissingData(ctx context.Context, p profiles.Profile, pod Pod, all []regions.ClusterState, into *participation.Report) {
	if into.Votes != participation.Yes || c.Topology.Spec.Survive.Model != regions.ModelRanges || p.Members.List == nil {
		return
	}
	run := func(hook profiles.Hook) (string, error) { return c.query(ctx, pod, hook) }
	members, err := planner.QueryMembers(c.Topology, p.Members, run, all...)
	own := slices.IndexFunc(members, func(m regions.DatabaseMember) bool { return m.Replica == pod.ID && !m.Removed })
	switch older := replicas.Unidentified(members[:max(own, 0)]); { // the newest member is listed last
	case err != nil:
		into.MayLackData = "cannot list the members: " + err.Error()
	case len(members.ForReplica(pod.ID)) > 1:
		into.MayLackData = "restarted with an empty volume: run `quorate replace " + pod.ID.String() + "`"
	case len(older) > 0:
		into.MayLackData = "may have replaced dead member " + older[0].ID + ": decommission that member with `quorate client`"
	}
	for _, m := range members {
		if !m.Live && !m.Removed && m.Replica != (regions.ReplicaID{}) && c.Topology.IsVotingPool(m.Replica.Pool) {
			into.Dead = append(into.Dead, regions.Member{ID: m.Replica, Region: c.Topology.RegionOf(m.Replica.Cluster)})
		}
	}
}

// readAcknowledgements returns why the output of hooks.acknowledgements is unusable.
func readAcknowledgements(out dboutput.Output, into *participation.Report) (problem string) {
	if out.Failure != "" || out.ExitCode != 0 {
		first, _, _ := strings.Cut(strings.TrimSpace(out.Stderr), "\n")
		return cmp.Or(out.Failure, fmt.Sprintf("exit code %d: %s", out.ExitCode, first))
	}
	var err error
	if into.Role, into.Acknowledgers, err = participation.ParseAcknowledgements(out.Stdout); err != nil {
		return err.Error()
	}
	return ""
}
