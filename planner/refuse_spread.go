package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// refuseHalfRenamed refuses an expansion in which a deferred update leaves a replica with its previous hostname, which new replicas could
// not reach.
func refuseHalfRenamed(pic *picture, d *draft) {
	left := slices.DeleteFunc(pic.replicasWithLocalHostnames(), func(id regions.ReplicaID) bool {
		return slices.ContainsFunc(d.plan.Steps, func(s Step) bool { return slices.Contains(s.Disrupts, id) })
	})
	switch {
	case len(left) == 0 || !pic.addsReplicas() || len(d.plan.Refusals) > 0:
	case pic.incomplete():
		d.refuseAway(pic.away(), "", "new replicas cannot join until every running replica has been restarted with its hostname in the "+
			"DNS zone. That is not possible now, because "+d.plan.whyAway())
	default:
		d.refuse(Refusal{
			Code: "not-spread", Cluster: left[0].Cluster,
			Message: "no new replica can join yet. First, " + joinIDs(left) + " must be restarted with a hostname in the DNS zone, and " +
				"that restart is not possible now",
			Hint: "fix the problem that caused steps to be deferred, then re-run the command",
		})
	}
}

// refuseFormerNames refuses to replace the names in the DNS zone with cluster-local ones while another cluster has replicas, because the
// same names resolve to different pods there.
func refuseFormerNames(pic *picture, d *draft) {
	t := pic.Topology
	if t.Spec.Base == "" || regions.Spreads(t) || len(SharedNames(t, pic.answers)) > 0 {
		return
	}
	for _, p := range pic.pools() {
		if p.replicas() == 0 || p.site.leaves {
			continue
		}
		name := p.nameIn(pic, p.site)
		if name == "" || !slices.ContainsFunc(advertisedNow(t, p.site.state), func(a advertised) bool {
			return a.id == p.id(0) && len(a.addresses) == 1 && a.addresses[0].Host != name
		}) {
			continue // its hostname is not known to change
		}
		shares := func(s *site) bool { return s != p.site && len(s.state.Pods) > 0 && p.nameIn(pic, s) == name }
		if at := slices.IndexFunc(pic.sites, shares); at >= 0 {
			d.refuse(Refusal{
				Code: codeSharedNames, Cluster: p.site.name,
				Message: fmt.Sprintf("%s would advertise hostname %s, but the replicas in %s cannot reach %s by that name", p.id(0),
					regions.InLine(name), pic.sites[at].name, p.id(0)),
				Hint: "apply the multi-region topology (spread: " + regions.SpreadEnabled + "). To return to a single cluster, first " +
					"remove the other clusters from the multi-region topology",
			})
			return
		}
	}
}

// nameIn returns the hostname that the pool's first replica would advertise in a cluster, or "" if it is unknown. A removed cluster has
// no template of its own.
func (p *pool) nameIn(pic *picture, s *site) string {
	set := s.desiredSet(p.name)
	if s.leaves {
		set = p.site.desiredSet(p.name)
	}
	id := regions.ReplicaID{Cluster: s.name, Pool: p.name}
	if all := advertisedBy(pic.Topology, s.cluster, podTemplate(set), textAt(set, "spec.serviceName"))(id).addresses; len(all) == 1 {
		return all[0].Host
	}
	return ""
}

// predatesSpread reports whether the topology was already refused as predating a multi-region expansion, which makes other refusals
// redundant.
func predatesSpread(pic *picture, d *draft) bool {
	return len(pic.leavers) > 0 && slices.ContainsFunc(d.plan.Refusals, func(r Refusal) bool { return r.Code == codeSharedNames })
}
