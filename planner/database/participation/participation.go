// Package participation decides whether a database needs a replica, from the replicas' own reports and those of their kubelets. Pod
// readiness is no evidence: an unready replica may vote and acknowledge commits, and a ready one may do neither.
//
// Start with [Observe]. verdict.go has the rules.
package participation

import (
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// Answer is a fact that may not be known. A failed query leaves it Unknown.
type Answer int

// The answers.
const (
	Unknown Answer = iota
	Yes
	No
)

// Role is a replica's own view of its part in replication (hooks.acknowledgements). It is empty if the query failed.
type Role string

// The roles.
const (
	Leader   Role = "leader"
	Follower Role = "follower"
	Detached Role = "detached" // it neither accepts nor receives writes
)

// Report is what one running replica reports.
type Report struct {
	Replica regions.ReplicaID
	// PodUID and Restarts identify the process that was queried.
	PodUID   string
	Restarts int
	// Votes is Yes if the replica's voter is part of a working quorum, and No if the voter itself reports that it is not.
	Votes Answer
	Role  Role
	// Acknowledgers are the followers that can acknowledge a leader's commits. The value is false for one that lags.
	Acknowledgers map[regions.ReplicaID]bool
	// MayLackData is the reason why a replica that answers queries may not have its share of a range-based database's votes and data.
	MayLackData string
	// Dead are the replicas that such a database lists as dead. They may still have votes, even if their pods and PVCs no longer exist.
	Dead []regions.Member
	// Problem is the reason why a query failed. It may contain untrusted text.
	Problem string
}

// ParseAcknowledgements parses the output of hooks.acknowledgements. It ignores the names of replication clients that are not replicas.
func ParseAcknowledgements(stdout string) (Role, map[regions.ReplicaID]bool, error) {
	lines := strings.Split(strings.TrimSpace(stdout), "\n")
	role, acknowledgers := Role(strings.TrimSpace(lines[0])), map[regions.ReplicaID]bool{}
	if !slices.Contains([]Role{Leader, Follower, Detached}, role) {
		return "", nil, errors.New("the first line of hooks.acknowledgements is not leader, follower or detached")
	}
	for _, line := range lines[1:] {
		name, isLagging := strings.CutSuffix(strings.TrimSpace(line), " lagging")
		pod, cluster, _ := strings.Cut(name, ".")
		if id, err := regions.ParseReplicaID(cluster + "/" + pod); err == nil && role == Leader {
			acknowledgers[id] = !isLagging
		}
	}
	return role, acknowledgers, nil
}

// Health attributes the failures of the database's health check to ready replicas.
type Health struct {
	// Unhealthy are the replicas without which the check passes.
	Unhealthy []regions.ReplicaID
	// FailsEverywhere is set instead if the check shows no replica to be healthy. Problem is its first problem in either case.
	FailsEverywhere bool
	Problem         string
}

// Evidence is everything that a View is built from.
type Evidence struct {
	Hooks  profiles.Hooks
	Layout regions.Layout
	States []regions.ClusterState // of the reachable clusters
	// Reports count only if IsQueried is set. Otherwise the pods' status and Health have to stand in for them.
	Reports   []Report
	IsQueried bool
	Health    Health
}

// replica is what one replica contributes.
type replica struct {
	votes        Answer
	awaitsQuorum bool // its voter runs, and reports that it has no quorum
	mayLackData  string
	// commits is whether it is the leader or can acknowledge the leader's commits. isCurrent is set if both sides and the voters
	// confirm that.
	commits   Answer
	isCurrent bool
	lags      bool
	isLeader  bool
	isStopped bool // its database container
	problem   string
}

// View is what every member contributes at one moment.
type View struct {
	layout        regions.Layout
	countsCommits bool
	replicas      map[regions.ReplicaID]replica
	vanished      []regions.Member // dead members that the layout lacks
}

// Observe combines the evidence. A kubelet's report takes precedence, because the clusters are read after the database is queried.
func Observe(e Evidence) View {
	v := View{layout: e.Layout, countsCommits: e.IsQueried && e.Hooks.Acknowledgements != nil, replicas: map[regions.ReplicaID]replica{}}
	reports := e.currentReports()
	for _, m := range e.Layout.Members {
		r := replica{problem: "its cluster is unavailable"}
		if at := slices.IndexFunc(e.States, func(s regions.ClusterState) bool { return s.Cluster == m.ID.Cluster }); at >= 0 {
			r = e.observeReplica(e.States[at], m.ID, reports[m.ID])
		}
		if v.countsCommits && !r.isStopped {
			r.observeCommits(m.ID, reports)
		}
		v.replicas[m.ID] = r
	}
	for _, m := range lists.FlatMap(e.Reports, func(r Report) []regions.Member { return r.Dead }) {
		if _, isKnown := v.replicas[m.ID]; !isKnown && !slices.Contains(v.vanished, m) {
			v.vanished = append(v.vanished, m)
		}
	}
	if !e.IsQueried && !v.HasQuorum() { // a ready pod does not show that a quorum works
		return v.edited(v.selectIDs(votesWithout(nil)), func(r *replica) { r.votes = Unknown })
	}
	return v
}

// currentReports omits the reports of processes that have ended since.
func (e Evidence) currentReports() map[regions.ReplicaID]Report {
	out := map[regions.ReplicaID]Report{}
	for _, state := range e.States {
		for _, r := range e.Reports {
			pod := regions.FindPod(state, r.Replica)
			if state.Cluster == r.Replica.Cluster && !isStopped(state, pod, "") && pod.UID == r.PodUID && pod.Restarts == r.Restarts {
				out[r.Replica] = r
			} else if state.Cluster == r.Replica.Cluster && pod != nil && pod.UID == r.PodUID && e.Hooks.Voting != nil {
				r.Role, r.Acknowledgers = "", nil // the voter is another process
				out[r.Replica] = r
			}
		}
	}
	return out
}

func (e Evidence) observeReplica(state regions.ClusterState, id regions.ReplicaID, report Report) replica {
	pod := regions.FindPod(state, id)
	r := replica{votes: report.Votes, mayLackData: report.MayLackData, problem: report.Problem, isStopped: isStopped(state, pod, "")}
	if r.isStopped {
		r.commits = No
	}
	switch {
	case isStopped(state, pod, e.Hooks.Voting.ContainerName()):
		r.votes = No
	case e.IsQueried:
		r.awaitsQuorum = report.Votes == No
	case pod.IsUp() && !slices.Contains(e.Health.Unhealthy, id), pod.Waiting != "" && pod.Container == regions.ContainerRunning:
		r.votes = Yes
	default:
		r.problem = "it is not healthy, and cannot be queried"
	}
	return r
}

// observeCommits prefers the leader's view to the replica's own. A leader lists a follower for a while after losing the connection, so a
// follower is current only if it confirms that, and reaches the other voters.
func (r *replica) observeCommits(id regions.ReplicaID, reports map[regions.ReplicaID]Report) {
	role := reports[id].Role
	if r.isLeader = role == Leader; r.isLeader {
		r.commits, r.isCurrent = Yes, r.votes == Yes
		return
	}
	if role == Detached {
		r.commits = No
		return
	}
	for _, report := range reports {
		if isCaughtUp, isListed := report.Acknowledgers[id]; isListed {
			r.commits, r.lags, r.isCurrent = Yes, !isCaughtUp, role == Follower && r.votes == Yes
			return
		}
		if report.Role == Leader {
			r.commits = No
		}
	}
}

// isStopped reports whether a container is known not to run, or is being stopped. An empty name stands for the database container.
func isStopped(state regions.ClusterState, pod *regions.PodState, container string) bool {
	switch {
	case pod == nil:
		return true
	case quorum.IsOnFailedNode(state, *pod):
		return false
	case pod.Terminating:
		return true
	}
	reported := pod.Container
	if container != "" {
		reported = pod.Sidecars[container]
	}
	if reported != "" {
		return reported == regions.ContainerStopped
	}
	return pod.Phase != "Running" && pod.Phase != "Unknown" || pod.Waiting != "" && pod.Container != regions.ContainerRunning
}

// IsStopped reports whether the kubelet shows that a replica neither serves nor votes, so that no query is needed.
func IsStopped(h profiles.Hooks, state regions.ClusterState, id regions.ReplicaID) bool {
	pod := regions.FindPod(state, id)
	return isStopped(state, pod, "") && isStopped(state, pod, h.Voting.ContainerName())
}
