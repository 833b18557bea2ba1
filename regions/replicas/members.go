package replicas

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// HasQuorumWithout reports whether the voters whose pods are up form a quorum without one replica, whose vote still counts.
func HasQuorumWithout(id regions.ReplicaID, members regions.DatabaseMembers, states []regions.ClusterState) bool {
	voters := lists.Filter(members, func(m regions.DatabaseMember) bool { return !m.Removed && !m.Learner })
	others := lists.Filter(voters, func(m regions.DatabaseMember) bool { return m.Replica != id && m.Live && isUp(m.Replica, states) })
	return 2*len(others) > len(voters)
}

// UnstartedVoters returns the voters that may still need the bootstrap member list. A database with a startup state may list its initial
// members before they have run, so each counts until its pod is up.
func UnstartedVoters(members regions.DatabaseMembers, states []regions.ClusterState) regions.DatabaseMembers {
	awaited := func(id regions.ReplicaID) bool {
		return !isUp(id, states) && slices.ContainsFunc(states, func(s regions.ClusterState) bool {
			return s.Cluster == id.Cluster && s.MemberList.IsStartupState() && slices.Contains(s.MemberList.BootstrapMembers(), id)
		})
	}
	return lists.Filter(members, func(m regions.DatabaseMember) bool {
		return !m.Removed && !m.Learner && (!m.Started || awaited(m.Replica))
	})
}

// IsStoppedForRemoval reports whether a replica's removal is recorded and its StatefulSet no longer includes it.
func IsStoppedForRemoval(state regions.ClusterState, id regions.ReplicaID) bool {
	change := state.Stored.MembershipChangeOf(id)
	return change != nil && change.Kind == regions.MemberLeaving && slices.ContainsFunc(state.StatefulSets,
		func(sts regions.StatefulSetState) bool { return sts.Name == id.Pool && sts.Replicas <= id.Ordinal })
}

func isUp(id regions.ReplicaID, states []regions.ClusterState) bool {
	return slices.ContainsFunc(states, func(s regions.ClusterState) bool {
		return s.Cluster == id.Cluster && Of(s, id).IsUp()
	})
}
