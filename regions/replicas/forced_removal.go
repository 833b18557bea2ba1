package replicas

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// KeepsQuorum reports whether a quorum group keeps its quorum while the departing members are removed one at a time, in any order. If a
// remaining voter is down, the result does not rely on the departing members, whose state is unknown.
func KeepsQuorum(members, departing regions.DatabaseMembers, states []regions.ClusterState) bool {
	voters := lists.Filter(members, func(m regions.DatabaseMember) bool { return !m.Removed && !m.Learner })
	remaining := lists.Filter(voters, func(m regions.DatabaseMember) bool { return !slices.Contains(departing.IDs(), m.ID) })
	up := lists.Filter(remaining, func(m regions.DatabaseMember) bool {
		return slices.ContainsFunc(states, func(s regions.ClusterState) bool {
			pod := regions.FindPod(s, m.Replica)
			return s.Cluster == m.Replica.Cluster && pod != nil && pod.IsUp()
		})
	})
	return len(up) == len(remaining) || len(remaining) == len(voters) || 2*len(up) > len(voters)-1
}

// Unidentified returns the dead members whose address the database no longer has. Each may belong to any replica that is down.
func Unidentified(members regions.DatabaseMembers) regions.DatabaseMembers {
	return lists.Filter(members, func(m regions.DatabaseMember) bool { return !m.Removed && !m.Live && m.Address == "" })
}

// DecommissioningMember returns a replica's current member if the database is decommissioning it, and otherwise nothing. It ignores the
// members of the replica's previous volumes.
func DecommissioningMember(members regions.DatabaseMembers, id regions.ReplicaID) regions.DatabaseMembers {
	if own := members.ForReplica(id); len(own) > 0 && own[len(own)-1].Removing {
		return own[len(own)-1:]
	}
	return nil
}

// InterruptedRemoval is an unfinished run that removed a cluster which the topology lists again. A forced removal writes nothing to that
// cluster, so only the other clusters' run history shows it. The database shows how far the run got.
type InterruptedRemoval struct {
	Run string
	// ScaledSince is set if a later run changed the cluster's replica count, so that a replica without a member may be a new one.
	ScaledSince bool
}

// InterruptedRemovals returns the interrupted removals that a majority of clusters recorded, by cluster.
func InterruptedRemovals(t *regions.Topology, states []regions.ClusterState, now time.Time) map[string]InterruptedRemoval {
	clusters := clustersWithRecordedRemoval(t, states)
	if len(clusters) == 0 {
		return nil
	}
	runs, _ := regions.NewStateQuorum(t, nil).RecordedRuns(states, now) // corrupt entries are skipped
	runs = lists.Filter(runs, func(run regions.KnownRun) bool { return run.Unconfirmed == "" })
	out := map[string]InterruptedRemoval{}
	for _, cluster := range clusters {
		latest := func(kind regions.ChangeKind) int {
			return slices.IndexFunc(runs, func(run regions.KnownRun) bool {
				return slices.ContainsFunc(regions.RecordedChanges(states, run.ID),
					func(c regions.Change) bool { return c.Kind == kind && c.Where == cluster })
			})
		}
		if removal, scaling := latest(regions.ChangeClusterRemoved), latest(regions.ChangeReplicas); removal >= 0 &&
			runs[removal].Outcome != regions.OutcomeDone {
			out[cluster] = InterruptedRemoval{Run: runs[removal].ID, ScaledSince: scaling >= 0 && scaling < removal}
		}
	}
	return out
}

// clustersWithRecordedRemoval returns the clusters of the topology file that any recorded run planned to remove.
func clustersWithRecordedRemoval(t *regions.Topology, states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		for _, run := range s.Stored.Changes {
			for _, c := range run.Changes {
				if c.Kind == regions.ChangeClusterRemoved && t.RegionOf(c.Where) != "" && !regions.IsClusterBeingRemoved(t, c.Where) {
					out = append(out, c.Where)
				}
			}
		}
	}
	return lists.SortedUnique(out)
}

// ReasonMemberRemoved explains why a replica for which [InterruptedRemoval.HasRemoved] is true must be replaced.
const ReasonMemberRemoved = "an interrupted cluster removal has already removed its member from the database, which cannot be undone"

// HasRemoved reports whether the run removed the member of a replica that still has its volume. The zero value has removed none.
func (r InterruptedRemoval) HasRemoved(state regions.ClusterState, id regions.ReplicaID) bool {
	if pod := regions.FindPod(state, id); r.Run == "" || r.ScaledSince || pod != nil && pod.IsUp() {
		return false
	}
	return state.Members != nil && len(state.Members.ForReplica(id))+len(Unidentified(state.Members)) == 0 &&
		state.Stored.MembershipChangeOf(id) == nil && len(regions.VolumesToRetain(state, id, time.Time{})) > 0
}
