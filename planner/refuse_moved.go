package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

func refuseMovedNamespace(pic *picture, d *draft, s *site) {
	state := s.state
	elsewhere := slices.DeleteFunc(slices.Clone(state.ElsewhereNamespaces), func(namespace string) bool {
		return slices.ContainsFunc(pic.colocatedClusters(s), func(o *site) bool { return o.cluster.Namespace == namespace })
	})
	if state.Record.Exists || len(elsewhere) == 0 {
		return
	}
	d.refuse(Refusal{
		Code: "dropped-namespace", Cluster: s.name,
		Message: fmt.Sprintf("%s: the deployment runs in namespace %s, but the topology now specifies %s", s.name,
			strings.Join(elsewhere, ", "), s.cluster.Namespace),
		Hint: "restore the previous namespace in the topology; quorate cannot move a database to another namespace",
	})
}

// colocatedClusters returns the topology's other clusters that are in the same Kubernetes cluster.
func (pic *picture) colocatedClusters(s *site) []*site {
	return slices.DeleteFunc(slices.Clone(pic.sites), func(o *site) bool {
		return o.cluster.Name == s.name || s.state.UID == "" || o.state.UID != s.state.UID
	})
}

// refuseMovedZone refuses a different DNS zone. Peers know each replica by its name in the zone, so a rolling update cannot change it.
func refuseMovedZone(pic *picture, d *draft, s *site) {
	recorded, wanted := s.state.Record.Database.Zone, pic.Topology.Spec.DNS.Zone
	if recorded == "" || recorded == wanted || regions.InZone(wanted, pic.answers) {
		return
	}
	d.refuse(Refusal{
		Code: "zone-changed", Cluster: s.name,
		Message: fmt.Sprintf("%s: the replicas of %s address each other in DNS zone %s, but the topology now specifies %s", s.name,
			d.plan.Deployment, recorded, wanted),
		Hint: "restore the previous DNS zone in the topology. Changing the zone would leave some replicas with unresolvable DNS names " +
			"during the rolling update",
	})
}

// refuseMovedLocality refuses to switch between one StatefulSet per cluster and one per availability zone. Pods are named after their
// StatefulSet, so new pods with empty volumes would start beside the existing ones.
func refuseMovedLocality(pic *picture, d *draft, s *site, sets []string) {
	wanted, former := pic.Topology.Spec.Locality.Zone, "statefulSetPerZone"
	if pic.Topology.SetPerZone() {
		former = "podLabel or none"
	}
	d.refuse(Refusal{
		Code: "locality-changed", Cluster: s.name,
		Message: fmt.Sprintf("%s: %s was installed with locality.zone %s (StatefulSet %s), but the topology now specifies %s. This "+
			"changes the pod names, so a second set of replicas would start with empty volumes", s.name, d.plan.Deployment, former,
			strings.Join(sets, ", "), wanted),
		Hint: "set locality.zone back to " + former + "; it can only be chosen before the first installation",
	})
}

// previousLocalityStatefulSets returns the StatefulSets that exist because locality.zone had another value, sorted.
func (pic *picture) previousLocalityStatefulSets(s *site) []string {
	var sets []string
	for _, ref := range s.dropped() {
		if pic.isPreviousLocalityStatefulSet(ref) {
			sets = append(sets, ref.Name)
		}
	}
	for _, set := range s.state.StatefulSets {
		if pic.Topology.IsFormerPool(set.Name) && !slices.Contains(sets, set.Name) {
			sets = append(sets, set.Name)
		}
	}
	slices.Sort(sets)
	return sets
}

func (pic *picture) isPreviousLocalityStatefulSet(ref regions.ObjectRef) bool {
	return ref.Is("StatefulSet") && pic.Topology.IsFormerPool(ref.Name)
}

// refuseNeighbours refuses to install into another deployment's namespace or DNS zone. Most likely metadata.name was changed, and this
// would install a second database over the first.
func refuseNeighbours(pic *picture, d *draft, s *site) {
	state := s.state
	if state.Record.Exists {
		return
	}
	for _, n := range state.Neighbours {
		sameNamespace := n.Namespace == s.cluster.Namespace
		sameZone := n.Zone != "" && n.Zone == pic.Topology.Spec.DNS.Zone
		if !sameNamespace && !sameZone {
			continue
		}
		shared := "namespace " + n.Namespace
		if sameZone {
			shared = "DNS zone " + n.Zone
		}
		d.refuse(Refusal{
			Code: "other-deployment", Cluster: s.name,
			Message: fmt.Sprintf("%s: cannot install %q: deployment %q (namespace %s) already uses %s", s.name, d.plan.Deployment,
				n.Deployment, n.Namespace, shared),
			Hint: "if you renamed the deployment, restore the previous metadata.name. If you want a second deployment, give it its own " +
				"namespace and DNS zone",
		})
	}
}
