package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// ReadMembers reads what the profile's command for the list of members printed, and finds the replica of each member by its address. The
// states tell of replicas that run under other names than the topology gives them.
func ReadMembers(
	t *regions.Topology, how kustomize.MemberTable, stdout string, states ...regions.ClusterState,
) (regions.DatabaseMembers, error) {
	members, err := answers.ReadMembers(how, stdout)
	clusters, now := regions.ClusterNames(t), map[regions.ReplicaID]string{}
	for _, state := range states {
		if t.Spec.Base != "" {
			maps.Copy(now, HostsNow(t, state))
		}
	}
	for i, m := range members {
		members[i].Replica = replicaCalled(t, clusters, now, m.Host)
	}
	return members, err
}

// replicaCalled returns the replica that has a name, whether the topology declares it or not; zero if none has. A member is given its
// address before it restarts, so it may have the name in the zone under which it does not run yet, or any more.
func replicaCalled(t *regions.Topology, clusters []string, now map[regions.ReplicaID]string, host string) regions.ReplicaID {
	pod, _, _ := strings.Cut(host, ".")
	var found []regions.ReplicaID
	for _, cluster := range clusters {
		id, err := regions.ParseReplicaID(cluster + "/" + pod)
		if err == nil && id.Possible() && (Host(t, id) == host || now[id] == host || dns.ReplicaName(t, id) == host+".") {
			found = append(found, id)
		}
	}
	if len(found) != 1 {
		return regions.ReplicaID{} // replicas of several clusters may share a name
	}
	return found[0]
}

// WithMembers returns the observations with what the database says of its members: the list that most of the answers give, one
// from each cluster. If there is no such list, nothing is known.
func WithMembers(observed []Observation, said []regions.DatabaseMembers) []Observation {
	members, agreed := regions.AgreedMembers(said)
	if !agreed {
		return observed
	}
	out := slices.Clone(observed)
	for i := range out {
		if out[i].Unreachable == "" {
			out[i].State.Members = members
		}
	}
	return out
}

// AsksMembers reports whether a plan depends on the database's own list of its members (WithMembers).
func AsksMembers(in Input) bool {
	states := in.states()
	if in.Profile.Members.List == nil || !regions.HoldsData(in.Topology, states) {
		return false
	}
	return in.Topology.RunsListMembers() || len(regions.Moving(states...)) > 0 || len(Departing(in)) > 0 ||
		len(regions.LeavingClusters(in.Topology)) > 0
}

// Departing returns the replicas that a plan for an apply would remove. It then depends on the room on the disks of the others
// (Input.Room), and on the rights on volumes in their clusters (Input.VolumesDenied).
func Departing(in Input) []regions.ReplicaID {
	return identities(newPicture(in).withMoves().departing())
}
