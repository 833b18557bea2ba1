package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// ReadMembers parses the output of the profile's member list command, and matches members to replicas by address. The states identify
// replicas whose hostnames differ from those in the topology.
func ReadMembers(
	t *regions.Topology, how kustomize.MemberTable, stdout string, states ...regions.ClusterState,
) (regions.DatabaseMembers, error) {
	members, err := answers.ReadMembers(how, stdout)
	clusters, ever := regions.ClusterNames(t), hostsEver(t, states)
	for i, m := range members {
		found := ever[m.Host]
		if len(found) == 0 {
			found = replicasCalled(t, clusters, m.Host)
		}
		if len(found) == 1 { // replicas in different clusters may share a hostname
			members[i].Replica = found[0]
		}
	}
	return members, err
}

// QueryMembers lists the members through one replica, and marks those that have a corruption alarm. run returns the output of a hook
// in that replica. If the profile has alarms, the result proves a quorum even in versions that list members from their local state.
func QueryMembers(
	t *regions.Topology, how kustomize.Members, run func(kustomize.Hook) (string, error), states ...regions.ClusterState,
) (regions.DatabaseMembers, error) {
	stdout, err := run(how.List.Hook)
	if err != nil {
		return nil, err
	}
	members, err := ReadMembers(t, *how.List, stdout, states...)
	if err != nil || how.Recovery == nil {
		return members, err
	}
	if stdout, err = run(how.Recovery.Alarms); err != nil {
		return nil, err
	}
	ids, unidentified := how.Recovery.CorruptMembers(stdout)
	for i, m := range members {
		members[i].Corrupt = unidentified || slices.Contains(ids, m.ID)
	}
	for _, id := range ids {
		if !slices.Contains(members.IDs(), id) {
			members = append(members, regions.DatabaseMember{ID: id, Gone: true, Corrupt: true})
		}
	}
	return members, nil
}

// MemberSources returns the replicas of one cluster to try, in order, for QueryMembers: the first ready one. A corruption alarm makes
// every member unready, so if no pod is ready in any cluster, it returns all running ones.
func MemberSources(how kustomize.Members, state regions.ClusterState, all []regions.ClusterState) []regions.ReplicaID {
	if id, found := replicas.FirstUp(state, replicas.WithPods(state)); found {
		return []regions.ReplicaID{id}
	}
	hasReady := func(s regions.ClusterState) bool { return slices.ContainsFunc(s.Pods, regions.PodState.Up) }
	if how.Recovery == nil || slices.ContainsFunc(all, hasReady) {
		return nil
	}
	var out []regions.ReplicaID
	for _, pod := range state.Pods {
		if pod.Running() {
			out = append(out, pod.ID)
		}
	}
	return out
}

// replicasCalled returns the replicas, declared or not, to which the topology assigns a hostname. A member's address is updated before it
// restarts, so it may be listed under a name in the DNS zone that its pod does not use.
func replicasCalled(t *regions.Topology, clusters []string, host string) []regions.ReplicaID {
	pod, _, _ := strings.Cut(host, ".")
	var found []regions.ReplicaID
	for _, cluster := range clusters {
		id, err := regions.ParseReplicaID(cluster + "/" + pod)
		if err == nil && id.Possible() && (Host(t, id) == host || dns.ReplicaName(t, id) == host+".") {
			found = append(found, id)
		}
	}
	return found
}

// hostsEver indexes the replicas of the user's own manifests by the hostname in each revision of their StatefulSet. A replica that was
// down during a rename is still listed under its previous hostname.
func hostsEver(t *regions.Topology, states []regions.ClusterState) map[string][]regions.ReplicaID {
	if t.Spec.Base == "" {
		return nil
	}
	out := map[string][]regions.ReplicaID{}
	note := func(a advertised) {
		if len(a.addresses) == 1 && !slices.Contains(out[a.addresses[0].Host], a.id) {
			out[a.addresses[0].Host] = append(out[a.addresses[0].Host], a.id)
		}
	}
	for _, state := range states {
		c, _ := t.ClusterByName(state.Cluster)
		for _, set := range state.StatefulSets {
			for _, revision := range set.Revisions {
				of := advertisedBy(t, c, revision.Template, set.Service)
				for ordinal := range set.Replicas {
					note(of(regions.ReplicaID{Cluster: state.Cluster, Pool: set.Name, Ordinal: ordinal}))
				}
			}
		}
	}
	return out
}

// WithMembers returns the observations with the member list that a majority of the responses, one per cluster, agree on. Without a
// majority it returns them unchanged.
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

// AsksMembers reports whether a plan depends on the database's member list (see WithMembers).
func AsksMembers(in Input) bool {
	states := in.states()
	if in.Profile.Members.List == nil || !regions.HoldsData(in.Topology, states) {
		return false
	}
	return in.Topology.RunsListMembers() || len(regions.Moving(states...)) > 0 || len(Departing(in)) > 0 ||
		len(regions.LeavingClusters(in.Topology)) > 0
}

// Departing returns the replicas that an apply would remove. If there are any, the plan needs Input.Room and Input.VolumesDenied.
func Departing(in Input) []regions.ReplicaID {
	return identities(newPicture(in).withMoves().departing())
}
