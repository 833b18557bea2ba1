package planner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// The built-in manifests have a node affinity for a cluster's `zones`. A volume cannot leave its availability zone, so a replica outside
// them would never start again.

// allowedZones returns the availability zones that a pod template's node affinity lists, or nil.
func allowedZones(template map[string]any) (zones []string) {
	terms, _, _ := unstructured.NestedFieldNoCopy(specOf(template), "affinity", "nodeAffinity",
		"requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
	var decoded []struct {
		MatchExpressions []struct {
			Key, Operator string
			Values        []string
		}
	}
	text, _ := json.Marshal(terms)     // it was decoded from JSON
	_ = json.Unmarshal(text, &decoded) // the API server rejects any other form
	for _, term := range decoded {
		for _, e := range term.MatchExpressions {
			if e.Key == "topology.kubernetes.io/zone" && e.Operator == "In" {
				zones = append(zones, e.Values...)
			}
		}
	}
	return zones
}

// describeReplicaOutsideZones names a remaining replica whose volume the desired affinity may exclude, or returns "".
func (ps *planState) describeReplicaOutsideZones(p *pool) string {
	zones, state := allowedZones(podTemplate(p.cluster.desiredStatefulSet(p.name))), p.cluster.state
	if len(zones) == 0 || ps.Topology.HasStatefulSetPerZone() {
		return ""
	}
	for _, id := range p.firstReplicas(min(p.liveReplicas(), p.want)) {
		hasVolume := slices.ContainsFunc(state.PVCs, func(pvc regions.PVCState) bool {
			return pvc.Volume != "" && regions.IsPVCOfReplica(state, pvc, id)
		})
		switch pod := replicas.Of(state, id).Pod; {
		case pod == nil || pod.Node == "":
			if hasVolume {
				return fmt.Sprintf("%s is not scheduled, so its volume may be outside the cluster's `zones`", id)
			}
		case regions.ZoneOfPod(state, *pod) == "":
			return fmt.Sprintf("the volume of %s may be outside the cluster's `zones`, because its node has no zone label, or quorate "+
				"lacks the permission to list nodes", id)
		case !slices.Contains(zones, regions.ZoneOfPod(state, *pod)):
			return fmt.Sprintf("the volume of %s is in availability zone %s, outside the cluster's `zones` (%s)", id,
				texts.SafeValue(regions.ZoneOfPod(state, *pod)), strings.Join(zones, ", "))
		}
	}
	return ""
}

// zoneAffinityObstacle returns why the affinity must not be introduced as a default, or "".
func (ps *planState) zoneAffinityObstacle() string {
	for _, p := range ps.everyPool() {
		if problem := ps.describeReplicaOutsideZones(p); problem != "" {
			return problem + ". Add the replica's availability zone to `zones`, move the replica with `quorate replace`, or remove `zones`"
		}
	}
	return ""
}

// refuseReplicasOutsideZones covers an edit that narrows a cluster's `zones` once the deployment has the affinity.
func refuseReplicasOutsideZones(ps *planState, b *planBuilder) {
	if !ps.Topology.UsesProfileManifests() || !slices.ContainsFunc(ps.everyPool(), func(p *pool) bool {
		return p.live != nil && len(allowedZones(NewestTemplate(*p.live))) > 0
	}) {
		return
	}
	for _, p := range ps.everyPool() {
		if p.live == nil || !p.templateChanged {
			continue
		}
		if live := allowedZones(NewestTemplate(*p.live)); len(live) > 0 && len(lists.Difference(live, allowedZones(p.template))) == 0 {
			continue
		}
		if problem := ps.describeReplicaOutsideZones(p); problem != "" {
			b.addRefusal(Refusal{
				Code: "volume-outside-zones", Cluster: p.cluster.name, Message: problem,
				Hint: "restore the previous `zones`. To remove an availability zone, cordon its nodes, move each of its replicas with " +
					"`quorate replace`, and then delete it from `zones`",
			})
		}
	}
}
