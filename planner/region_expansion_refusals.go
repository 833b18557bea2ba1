package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// refusePartialHostnameChange refuses an expansion in which a deferred update leaves a replica with its previous hostname, which new
// replicas could not reach.
func refusePartialHostnameChange(ps *planState, b *planBuilder) {
	notRenamed := slices.DeleteFunc(ps.replicasWithLocalHostnames(), func(id regions.ReplicaID) bool {
		return slices.ContainsFunc(b.plan.Steps, func(s Step) bool { return slices.Contains(s.restartedReplicas(), id) })
	})
	switch {
	case len(notRenamed) == 0 || !ps.addsReplicas() || len(b.plan.Refusals) > 0:
	case ps.hasUnavailableCluster():
		b.refuseUnavailable(ps.unavailableClusters(), "", "new replicas cannot join until every running replica has been restarted with "+
			"its hostname in the "+
			"DNS zone. That is not possible now, because "+b.plan.describeUnavailable())
	default:
		b.addRefusal(Refusal{
			Code: "not-spread", Cluster: notRenamed[0].Cluster,
			Message: "no new replica can join yet. First, " + joinIDs(notRenamed) + " must be restarted with a hostname in the DNS " +
				"zone, and " +
				"that restart is not possible now",
			Hint: "fix the problem that caused steps to be deferred, then re-run the command",
		})
	}
}

// refuseRevertToLocalHostnames refuses to replace the names in the DNS zone with cluster-local ones while another cluster has replicas,
// because the same names resolve to different pods there.
func refuseRevertToLocalHostnames(ps *planState, b *planBuilder) {
	t := ps.Topology
	if t.Spec.Base == "" || regions.HasRegionExpansion(t) || len(FindNameCollisions(t, ps.clusterStates)) > 0 {
		return
	}
	for _, p := range ps.allPools() {
		if p.liveReplicas() == 0 || p.cluster.beingRemoved {
			continue
		}
		name := p.firstHostnameIn(ps, p.cluster)
		if name == "" || !slices.ContainsFunc(currentAdvertisedAddresses(t, p.cluster.state), func(a advertisedAddresses) bool {
			return a.id == p.replicaID(0) && len(a.addresses) == 1 && a.addresses[0].Host != name
		}) {
			continue // its hostname is not known to change
		}
		shares := func(s *targetCluster) bool {
			return s != p.cluster && len(s.state.AllPods()) > 0 && p.firstHostnameIn(ps, s) == name
		}
		if at := slices.IndexFunc(ps.clusters, shares); at >= 0 {
			b.addRefusal(Refusal{
				Code: codeNameCollision, Cluster: p.cluster.name,
				Message: fmt.Sprintf("%s would advertise hostname %s, but the replicas in %s cannot reach %s by that name", p.replicaID(0),
					texts.SafeValue(name), ps.clusters[at].name, p.replicaID(0)),
				Hint: "apply the multi-region topology (spread: " + regions.RegionExpansionEnabled + "). To return to a single cluster, " +
					"first " +
					"remove the other clusters from the multi-region topology",
			})
			return
		}
	}
}

// firstHostnameIn returns the hostname that the pool's first replica would advertise in a cluster, or "" if it is unknown. A removed
// cluster has no template of its own.
func (p *pool) firstHostnameIn(ps *planState, s *targetCluster) string {
	sts := s.desiredStatefulSet(p.name)
	if s.beingRemoved {
		sts = p.cluster.desiredStatefulSet(p.name)
	}
	id := regions.ReplicaID{Cluster: s.name, Pool: p.name}
	if all := advertisedAddressesFunc(ps.Topology, s.spec, podTemplate(sts), fieldText(sts,
		"spec.serviceName"))(id).addresses; len(all) == 1 {
		return all[0].Host
	}
	return ""
}

// isPreExpansionTopology reports whether the topology was already refused as predating a multi-region expansion, which makes other refusals
// redundant.
func isPreExpansionTopology(ps *planState, b *planBuilder) bool {
	return len(ps.removedClusters) > 0 && slices.ContainsFunc(b.plan.Refusals, func(r Refusal) bool { return r.Code == codeNameCollision })
}
