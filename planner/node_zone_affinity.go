package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// The built-in manifests have a node affinity for a cluster's `zones`. A volume cannot leave its availability zone, so a replica outside
// them would never start again.

// describeReplicaOutsideZones names a remaining replica whose volume the affinity would exclude, or returns "". An unscheduled pod is left
// to the scheduler, which reports the conflict.
func (ps *planState) describeReplicaOutsideZones(p *pool) string {
	zones, state := p.cluster.spec.Zones, p.cluster.state
	if !hasMarker(p.cluster.desiredStatefulSet(p.name), regions.ZoneAffinityMarker) || ps.Topology.HasStatefulSetPerZone() {
		return ""
	}
	for _, id := range p.firstReplicas(min(p.liveReplicas(), p.want)) {
		r := replicas.Of(state, id)
		if r.Pod == nil || r.Pod.Node == "" {
			continue
		}
		switch zone := regions.ZoneOfPod(state, *r.Pod); {
		case zone == "":
			return fmt.Sprintf("the availability zone of the volume of %s is unknown, and may be outside the cluster's `zones`", id)
		case !slices.Contains(zones, zone):
			return fmt.Sprintf("the volume of %s is in availability zone %s, outside the cluster's `zones` (%s)", id, texts.SafeValue(zone),
				strings.Join(zones, ", "))
		}
	}
	return ""
}

// zoneAffinityObstacle returns why the affinity must not be introduced as a default, or "".
func (ps *planState) zoneAffinityObstacle() string {
	for _, p := range ps.everyPool() {
		if problem := ps.describeReplicaOutsideZones(p); problem != "" {
			return problem + ". Add its zone there, or move the replica with `quorate replace`"
		}
	}
	return ""
}

// refuseReplicasOutsideZones covers an edit of `zones` once the StatefulSet has the affinity.
func refuseReplicasOutsideZones(ps *planState, b *planBuilder) {
	for _, p := range ps.everyPool() {
		if p.live == nil || !p.templateChanged || !hasMarker(NewestTemplate(*p.live), regions.ZoneAffinityMarker) ||
			equalValues(specOf(NewestTemplate(*p.live))["affinity"], specOf(p.template)["affinity"]) {
			continue
		}
		if problem := ps.describeReplicaOutsideZones(p); problem != "" && ps.Topology.UsesProfileManifests() {
			b.addRefusal(Refusal{
				Code: "volume-outside-zones", Cluster: p.cluster.name, Message: problem,
				Hint: "keep that zone in `zones` for now. To leave it, cordon its nodes, move each of its replicas with `quorate " +
					"replace`, and then remove the zone",
			})
		}
	}
}
