package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

func refuseNamespaceChange(ps *planState, b *planBuilder, s *targetCluster) {
	state := s.state
	elsewhere := slices.DeleteFunc(slices.Clone(state.ElsewhereNamespaces), func(namespace string) bool {
		return slices.ContainsFunc(ps.colocatedClusters(s), func(o *targetCluster) bool { return o.spec.Namespace == namespace })
	})
	if state.Stored.Exists || len(elsewhere) == 0 {
		return
	}
	b.addRefusal(Refusal{
		Code: "dropped-namespace", Cluster: s.name,
		Message: fmt.Sprintf("%s: the deployment runs in namespace %s, but the topology now specifies %s", s.name,
			strings.Join(elsewhere, ", "), s.spec.Namespace),
		Hint: "restore the previous namespace in the topology; quorate cannot move a database to another namespace",
	})
}

// colocatedClusters returns the topology's other clusters that are in the same Kubernetes cluster.
func (ps *planState) colocatedClusters(s *targetCluster) []*targetCluster {
	return slices.DeleteFunc(slices.Clone(ps.clusters), func(o *targetCluster) bool {
		return o.spec.Name == s.name || s.state.UID == "" || o.state.UID != s.state.UID
	})
}

// refuseDNSZoneChange refuses a different DNS zone. Peers know each replica by its name in the zone, so a rolling update cannot change it.
func refuseDNSZoneChange(ps *planState, b *planBuilder, s *targetCluster) {
	recorded, wanted := s.state.Stored.Database.Zone, ps.Topology.Spec.DNS.Zone
	if recorded == "" || recorded == wanted || regions.MatchesRecordedDNSZone(wanted, ps.clusterStates) {
		return
	}
	b.addRefusal(Refusal{
		Code: "zone-changed", Cluster: s.name,
		Message: fmt.Sprintf("%s: the replicas of %s address each other in DNS zone %s, but the topology now specifies %s", s.name,
			b.plan.Deployment, recorded, wanted),
		Hint: "restore the previous DNS zone in the topology. Changing the zone would leave some replicas with unresolvable DNS names " +
			"during the rolling update",
	})
}

// refuseLocalityChange refuses to switch between one StatefulSet per cluster and one per availability zone. Pods are named after their
// StatefulSet, so new pods with empty volumes would start beside the existing ones.
func refuseLocalityChange(ps *planState, b *planBuilder, s *targetCluster, statefulSets []string) {
	wanted, previous := ps.Topology.Spec.Locality.Zone, "statefulSetPerZone"
	if ps.Topology.HasStatefulSetPerZone() {
		previous = "podLabel or none"
	}
	b.addRefusal(Refusal{
		Code: "locality-changed", Cluster: s.name,
		Message: fmt.Sprintf("%s: %s was installed with locality.zone %s (StatefulSet %s), but the topology now specifies %s. This "+
			"changes the pod names, so a second set of replicas would start with empty volumes", s.name, b.plan.Deployment, previous,
			strings.Join(statefulSets, ", "), wanted),
		Hint: "set locality.zone back to " + previous + "; it can only be chosen before the first installation",
	})
}

// previousLocalityStatefulSets returns the StatefulSets that exist because locality.zone had another value, sorted.
func (ps *planState) previousLocalityStatefulSets(s *targetCluster) []string {
	var statefulSets []string
	for _, ref := range s.objectsDroppedFromOverlay() {
		if ps.isPreviousLocalityStatefulSet(ref) {
			statefulSets = append(statefulSets, ref.Name)
		}
	}
	for _, sts := range s.state.StatefulSets {
		if ps.Topology.IsOtherLocalityPool(sts.Name) && !slices.Contains(statefulSets, sts.Name) {
			statefulSets = append(statefulSets, sts.Name)
		}
	}
	slices.Sort(statefulSets)
	return statefulSets
}

func (ps *planState) isPreviousLocalityStatefulSet(ref regions.ObjectRef) bool {
	return ref.IsBuiltinKind("StatefulSet") && ps.Topology.IsOtherLocalityPool(ref.Name)
}

// refuseOverlappingDeployment refuses to install into another deployment's namespace or DNS zone. Most likely metadata.name was changed,
// and this would install a second database over the first.
func refuseOverlappingDeployment(ps *planState, b *planBuilder, s *targetCluster) {
	state := s.state
	if state.Stored.Exists {
		return
	}
	for _, n := range state.Neighbours {
		sameNamespace := n.Namespace == s.spec.Namespace
		sameZone := n.Zone != "" && n.Zone == ps.Topology.Spec.DNS.Zone
		if !sameNamespace && !sameZone {
			continue
		}
		shared := "namespace " + n.Namespace
		if sameZone {
			shared = "DNS zone " + n.Zone
		}
		b.addRefusal(Refusal{
			Code: "other-deployment", Cluster: s.name,
			Message: fmt.Sprintf("%s: cannot install %q: deployment %q (namespace %s) already uses %s", s.name, b.plan.Deployment,
				n.Deployment, n.Namespace, shared),
			Hint: "if you renamed the deployment, restore the previous metadata.name. If you want a second deployment, give it its own " +
				"namespace and DNS zone",
		})
	}
}
