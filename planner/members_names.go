package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// refuseLongMemberNames refuses to add a member whose name the database cannot use. An existing one gets a note, so that its deployment
// stays operable.
func refuseLongMemberNames(ps *planState, b *planBuilder) {
	rule := ps.Topology.ProfileFacts().MemberName
	if rule.MaxBytes == 0 || !ps.CheckManifests {
		return
	}
	for _, r := range ps.Topology.MemberReplicas() {
		name, excess := rule.Expand(r.ID.Pod(), r.ID.Cluster)
		p := ps.findPool(r.ID)
		if excess == 0 || p == nil || p.cluster.isUnavailable() || p.cluster.beingRemoved {
			continue
		}
		text := fmt.Sprintf("the name of member %s is too long (%d bytes; at most %d): %s", name, len(name), rule.MaxBytes,
			texts.SafeLine(rule.Reason))
		if ps.IsRollback || r.ID.Ordinal < max(p.members, p.liveReplicas()) || ps.isRecordedMember(r.ID) {
			b.addNote(fmt.Sprintf("%s. Move it to a cluster with a shorter name [%s]", text, load.CodeMemberNameTooLong))
			continue
		}
		b.addRefusal(Refusal{
			Code: load.CodeMemberNameTooLong, Cluster: r.ID.Cluster, Message: text,
			Hint: fmt.Sprintf("shorten the cluster's name to %d characters, and keep its kubeconfig context in the field \"context\". "+
				"Before the installation, you can also shorten metadata.name", max(1, len(r.ID.Cluster)-excess)),
		})
	}
}

// isRecordedMember reports whether the topology of the latest run has a replica, whose cluster may have been rebuilt since.
func (ps *planState) isRecordedMember(id regions.ReplicaID) bool {
	latest, found := regions.LatestTopology(ps.clusterStates, ps.Now)
	if !found {
		return false
	}
	t, _ := load.Parse([]byte(latest.Text), "topology.yaml")
	return t != nil && slices.ContainsFunc(t.Replicas(), func(r regions.Replica) bool { return r.ID == id })
}
