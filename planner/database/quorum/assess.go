// Package quorum determines whether a database has a quorum, from the observed clusters and from what each replica reports about itself.
// It distinguishes a quorum that is certainly lost from one that cannot be observed, and detects a split brain. Start with [Assess].
//
// The package is pure. Package planner/database/dbclient collects the reports.
package quorum

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Verdict is whether a database has a quorum.
type Verdict string

// The verdicts.
const (
	// Held means that exactly one group of replicas is known to have a quorum.
	Held Verdict = "held"
	// Presumed means that no replica confirmed a quorum, but enough pods are ready, and none of those contradicts it.
	Presumed Verdict = "presumed"
	// Lost means that the voters that report no leader, or that are seen stopped, leave too few others for a quorum.
	Lost Verdict = "lost"
	// Unknown means that the voters that cannot be observed could still form a quorum.
	Unknown Verdict = "unknown"
	// SplitBrain means that at least two groups each have a quorum under their own member list.
	SplitBrain Verdict = "split-brain"
)

// Input is the evidence for an assessment.
type Input struct {
	Topology *regions.Topology
	// States are the reachable clusters, and may include some that the topology does not list. All other clusters are unreachable.
	States []regions.ClusterState
	// Reports has the running replicas' reports. For a replica without one, as with a profile that has no quorum check, the readiness
	// of its pod stands in for the report.
	Reports []regions.ReplicaReport
	// Replication has the rules that the database reported, if any.
	Replication []regions.ReplicationRule
}

// Assessment is the result of Assess.
type Assessment struct {
	Verdict Verdict
	// Groups have a quorum: one if it is Held, several in a SplitBrain, and otherwise none.
	Groups []Group
	// Unobserved are the voters that may be part of a quorum, but did not confirm it. It is set only if the verdict is Unknown.
	Unobserved []regions.ReplicaID
	// LostRegions have no voter that is known to run. It is set only if the quorum is Lost, the other regions' voters are too few to
	// regain it, and there is such a region.
	LostRegions []string
}

// Assess determines whether the database has a quorum. A replica's own confirmation outweighs any count of pods, because the member list
// may have been changed manually, and an unreachable API server does not stop replicas.
func Assess(in Input) Assessment {
	e := newEvidence(in)
	groups := findGroups(lists.Filter(in.Reports, func(r regions.ReplicaReport) bool { return !e.isBeingRestored(r.Replica.Cluster) }))
	if len(groups) > 1 {
		return Assessment{Verdict: SplitBrain, Groups: groups}
	}
	if len(groups) == 0 {
		groups = findGroups(in.Reports)
		groups = groups[:min(1, len(groups))]
	}
	serves := slices.ContainsFunc(in.Reports, func(r regions.ReplicaReport) bool { return r.HasQuorumRead })
	switch {
	case !serves && e.isLost(): // a member still names its leader for an election timeout after the others have stopped
		return Assessment{Verdict: Lost, LostRegions: e.lostRegions()}
	case len(groups) == 1:
		return Assessment{Verdict: Held, Groups: groups}
	case e.isPresumed():
		return Assessment{Verdict: Presumed}
	}
	return Assessment{Verdict: Unknown, Unobserved: lists.Filter(e.voters(), func(id regions.ReplicaID) bool { return !e.isExcluded(id) })}
}

// evidence is an Input, indexed.
type evidence struct {
	Input
	states  map[string]regions.ClusterState
	reports map[regions.ReplicaID]regions.ReplicaReport
	layout  regions.Layout
	unready map[regions.ReplicaID]bool
}

func newEvidence(in Input) evidence {
	e := evidence{Input: in, states: map[string]regions.ClusterState{}, reports: map[regions.ReplicaID]regions.ReplicaReport{}}
	for _, state := range in.States {
		e.states[state.Cluster] = state
	}
	for _, r := range in.Reports {
		e.reports[r.Replica] = r
	}
	members := regions.ObservedMembership(in.Topology, in.States, regions.SurplusCountsAsMember).WithPendingChanges(in.States, nil)
	e.layout, e.unready = members.Layout, members.Down
	e.layout.Replication = regions.DistinctRules(in.Replication)
	return e
}

// isBeingRestored reports whether a restore is exchanging the cluster's volumes. Its replicas then differ from the others by design.
func (e evidence) isBeingRestored(cluster string) bool {
	restore := e.states[cluster].Stored.Restore
	return restore.IsUnfinished() && restore.Phase != regions.RestoreFenced
}

// voterLists returns the voters according to each replica that reported a member list, or else according to the clusters. A voter that
// is not a known replica has the zero ID.
func (e evidence) voterLists() [][]regions.ReplicaID {
	var out [][]regions.ReplicaID
	for _, r := range e.Reports {
		if r.Members != nil && e.layout.Model == regions.ModelQuorumGroup {
			out = append(out, Group{Members: r.Members}.Voters())
		}
	}
	if len(out) == 0 {
		out = append(out, e.layoutMembers())
	}
	return out
}

func (e evidence) layoutMembers() []regions.ReplicaID {
	return lists.Map(e.layout.Members, func(m regions.Member) regions.ReplicaID { return m.ID })
}

// voters returns the replicas that vote according to any list, sorted.
func (e evidence) voters() []regions.ReplicaID {
	all := lists.Difference(slices.Concat(e.voterLists()...), []regions.ReplicaID{{}})
	slices.SortFunc(all, regions.ReplicaID.Compare)
	return slices.Compact(all)
}

// lacksMajorityWithout reports whether, in every member list, the voters that do not match are not a majority.
func (e evidence) lacksMajorityWithout(matches func(regions.ReplicaID) bool) bool {
	return !slices.ContainsFunc(e.voterLists(), func(voters []regions.ReplicaID) bool {
		return 2*len(lists.Filter(voters, matches)) < len(voters)
	})
}

// hasQuorumWithout reports whether every quorum group has a quorum in the worst case, without the matching replicas.
func (e evidence) hasQuorumWithout(matches func(regions.ReplicaID) bool) bool {
	down := map[regions.ReplicaID]bool{}
	for _, id := range lists.Filter(e.layoutMembers(), matches) {
		down[id] = true
	}
	return e.layout.FaultTolerance(down).HasQuorum()
}

func (e evidence) isLost() bool {
	switch e.layout.Model {
	case regions.ModelQuorumGroup:
		return e.lacksMajorityWithout(e.isExcluded)
	case regions.ModelRanges:
		// The worst-case placement may put a range's voters on a minority of the replicas, which proves nothing about the unreachable rest.
		allReachable := !slices.ContainsFunc(e.layoutMembers(), e.isUnreachable)
		return !e.hasQuorumWithout(e.isExcluded) && (allReachable || e.lacksMajorityWithout(e.isExcluded))
	default:
		return false // the database may not need a quorum
	}
}

func (e evidence) isPresumed() bool {
	isDoubtful := func(id regions.ReplicaID) bool {
		report, queried := e.reports[id]
		return e.unready[id] || queried && !report.Unqueried
	}
	return e.hasQuorumWithout(isDoubtful) && len(lists.Filter(e.layoutMembers(), isDoubtful)) < len(e.layout.Members)
}

func (e evidence) findPod(id regions.ReplicaID) *regions.PodState {
	return regions.FindPod(e.states[id.Cluster], id)
}

func (e evidence) isUnreachable(id regions.ReplicaID) bool {
	_, reachable := e.states[id.Cluster]
	return !reachable
}

// isExcluded reports whether a voter is certainly not part of a quorum.
func (e evidence) isExcluded(id regions.ReplicaID) bool {
	report, queried := e.reports[id]
	pod := e.findPod(id)
	switch {
	case report.Responded():
		return report.NoLeader
	case e.isUnreachable(id):
		return false
	case isSeenStopped(e.states[id.Cluster], pod):
		return true
	}
	return !queried && e.unready[id] && !IsOnFailedNode(e.states[id.Cluster], *pod)
}

// isSeenStopped reports whether the database's container is known not to run. pod is nil if there is none.
func isSeenStopped(state regions.ClusterState, pod *regions.PodState) bool {
	switch {
	case pod == nil:
		return true
	case IsOnFailedNode(state, *pod):
		return false
	case pod.Container != "":
		return pod.Container == regions.ContainerStopped
	}
	return pod.Phase != "Running" && pod.Phase != "Unknown" || pod.Waiting != ""
}

// IsOnFailedNode reports whether a pod's node is not ready or no longer exists. Its kubelet then reports nothing, so the containers may be
// running whatever the pod's status is. It returns false if the nodes could not be listed.
func IsOnFailedNode(state regions.ClusterState, pod regions.PodState) bool {
	return pod.Node != "" && len(state.Nodes) > 0 &&
		!slices.ContainsFunc(state.Nodes, func(n regions.NodeState) bool { return n.Name == pod.Node && n.Ready })
}

// isKnownToRun reports whether the replica responded, or its kubelet reports a running container.
func (e evidence) isKnownToRun(id regions.ReplicaID) bool {
	state, pod := e.states[id.Cluster], e.findPod(id)
	return e.reports[id].Responded() || !isSeenStopped(state, pod) && !IsOnFailedNode(state, *pod)
}

func (e evidence) lostRegions() []string {
	regionOf := func(id regions.ReplicaID) string { return e.Topology.RegionOf(id.Cluster) }
	voters := e.voters()
	surviving := lists.Map(lists.Filter(voters, e.isKnownToRun), regionOf)
	lost := lists.Difference(lists.SortedUnique(lists.Map(voters, regionOf)), append(surviving, ""))
	if len(surviving) == 0 || !e.lacksMajorityWithout(func(id regions.ReplicaID) bool { return slices.Contains(lost, regionOf(id)) }) {
		return nil
	}
	return lost
}
