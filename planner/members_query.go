package planner

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// ReadMembers parses the output of the profile's member list command, and matches members to replicas by address. The states identify
// replicas whose hostnames differ from those in the topology.
func ReadMembers(t *regions.Topology, cfg profiles.MemberTable, out string, all ...regions.ClusterState) (regions.DatabaseMembers, error) {
	members, err := dboutput.ReadMembers(cfg, out)
	clusters := regions.ClusterNames(t)
	if cfg.AddressValue != "" {
		for i, m := range members {
			members[i] = matchMemberByName(t, cfg.AddressValue, clusters, m)
		}
		return members, err
	}
	past := replicasByPastHostnames(t, all)
	for i, m := range members {
		found := past[m.Host]
		if len(found) == 0 {
			found = replicasWithHostname(t, clusters, m.Host)
		}
		if len(found) == 1 { // replicas in different clusters may share a hostname
			members[i].Replica = found[0]
		}
	}
	return members, err
}

// matchMemberByName sets the replica and the generation of a member whose address is a name of the given pattern. An address with a space
// is the database's way of saying that it has forgotten the name of a member that is down.
func matchMemberByName(t *regions.Topology, pattern string, clusters []string, m regions.DatabaseMember) regions.DatabaseMember {
	if m.Address == "" || strings.ContainsFunc(m.Address, unicode.IsSpace) {
		m.Address, m.Host, m.Live = "", "", false
		return m
	}
	name, generation, ok := profiles.CutGeneration(pattern, m.Host)
	pattern = strings.TrimSuffix(pattern, profiles.PlaceholderGeneration)
	var found []regions.ReplicaID
	for _, digits := range digitsPattern.FindAllString(name, -1) { // one of them is the ordinal
		for _, cluster := range clusters {
			for _, pool := range t.PoolNames() {
				id, err := regions.ParseReplicaID(cluster + "/" + pool + "-" + digits)
				if err == nil && id.HasPlausibleOrdinal() && profiles.ExpandPlaceholders(pattern, Hostname(t, id), 0) == name {
					found = append(found, id)
				}
			}
		}
	}
	if found = slices.Compact(found); ok && len(found) == 1 {
		m.Replica, m.Generation = found[0], generation
	}
	return m
}

var digitsPattern = regexp.MustCompile(`[0-9]+`)

// QueryMembers lists the members through one replica, and marks those that have a corruption alarm. run returns the output of a hook
// in that replica. If the profile has alarms, the result proves a quorum even in versions that list members from their local state.
func QueryMembers(
	t *regions.Topology, cfg profiles.Members, run func(profiles.Hook) (string, error), states ...regions.ClusterState,
) (regions.DatabaseMembers, error) {
	stdout, err := run(cfg.List.Hook)
	if err != nil {
		return nil, err
	}
	members, err := ReadMembers(t, *cfg.List, stdout, states...)
	if err != nil || cfg.Recovery == nil {
		return members, err
	}
	if stdout, err = run(cfg.Recovery.Alarms); err != nil {
		return nil, err
	}
	ids, unidentified := cfg.Recovery.CorruptMembers(stdout)
	for i, m := range members {
		members[i].Corrupt = unidentified || slices.Contains(ids, m.ID)
	}
	for _, id := range ids {
		if !slices.Contains(members.IDs(), id) {
			members = append(members, regions.DatabaseMember{ID: id, Removed: true, Corrupt: true})
		}
	}
	return members, nil
}

// MemberQueryReplicas returns the replicas of one cluster to try, in order, for QueryMembers: the first ready one. A corruption alarm makes
// every member unready, and a sidecar can work while its pod is not ready. If no pod is ready in any cluster, it then returns all
// running ones.
func MemberQueryReplicas(cfg profiles.Members, state regions.ClusterState, all []regions.ClusterState) []regions.ReplicaID {
	if id, found := replicas.FirstUp(state, replicas.WithPods(state)); found {
		return []regions.ReplicaID{id}
	}
	hasReady := func(s regions.ClusterState) bool { return slices.ContainsFunc(s.MemberPods(), regions.PodState.IsUp) }
	if cfg.Recovery == nil && (cfg.List == nil || cfg.List.Container == "") || slices.ContainsFunc(all, hasReady) {
		return nil
	}
	var out []regions.ReplicaID
	for _, pod := range state.MemberPods() {
		if pod.Running() {
			out = append(out, pod.ID)
		}
	}
	return out
}

// replicasWithHostname returns the replicas, declared or not, to which the topology assigns a hostname. A member's address is updated
// before it restarts, so it may be listed under a name in the DNS zone that its pod does not use.
func replicasWithHostname(t *regions.Topology, clusters []string, host string) []regions.ReplicaID {
	pod, _, _ := strings.Cut(host, ".")
	var found []regions.ReplicaID
	for _, cluster := range clusters {
		id, err := regions.ParseReplicaID(cluster + "/" + pod)
		if err == nil && id.HasPlausibleOrdinal() && (Hostname(t, id) == host || dns.ReplicaName(t, id) == host+".") {
			found = append(found, id)
		}
	}
	return found
}

// replicasByPastHostnames indexes the replicas of the user's own manifests by the hostname in each revision of their StatefulSet. A
// replica that was down during a rename is still listed under its previous hostname.
func replicasByPastHostnames(t *regions.Topology, states []regions.ClusterState) map[string][]regions.ReplicaID {
	if t.Spec.Base == "" {
		return nil
	}
	out := map[string][]regions.ReplicaID{}
	note := func(a advertisedAddresses) {
		if len(a.addresses) == 1 && !slices.Contains(out[a.addresses[0].Host], a.id) {
			out[a.addresses[0].Host] = append(out[a.addresses[0].Host], a.id)
		}
	}
	for _, state := range states {
		c, _ := t.ClusterByName(state.Cluster)
		for _, sts := range state.StatefulSets {
			for _, revision := range sts.Revisions {
				of := advertisedAddressesFunc(t, c, revision.Template, sts.Service)
				for ordinal := range sts.Replicas {
					note(of(regions.ReplicaID{Cluster: state.Cluster, Pool: sts.Name, Ordinal: ordinal}))
				}
			}
		}
	}
	return out
}

// WithMembers returns the observations with the member list that a majority of the responses, one per cluster, agree on. Without a
// majority it returns them unchanged.
func WithMembers(observed []Observation, responses []regions.DatabaseMembers) []Observation {
	members, agreed := regions.MajorityMemberList(responses)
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

// NeedsMemberList reports whether a plan depends on the database's member list (see WithMembers).
func NeedsMemberList(in Input) bool {
	states := in.availableStates()
	if in.Profile.Members.List == nil || !regions.DatabaseHasData(in.Topology, states) {
		return false
	}
	return in.Topology.HasDynamicMembership() || len(regions.PendingMembershipChanges(states...)) > 0 || len(ReplicasToRemove(in)) > 0 ||
		len(regions.ClustersBeingRemoved(in.Topology)) > 0 || len(in.interruptedRemovals()) > 0
}

// ReplicasToRemove returns the replicas that an apply would remove. If there are any, the plan needs Input.Headroom and
// Input.VolumesDenied.
func ReplicasToRemove(in Input) []regions.ReplicaID {
	return replicaIDs(newPlanState(in).withMembershipChanges().replicasToRemove())
}
