package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// A database that was installed for one cluster uses hostnames that resolve to different pods in every other cluster. With spec.spread, a
// normal update first gives its replicas names in the DNS zone, and only then do new replicas join. Surplus replicas are updated too,
// because the new ones must reach them, and are removed last.

func (pic *picture) replicasWithLocalHostnames() []regions.ReplicaID {
	if !regions.Spreads(pic.Topology) {
		return nil
	}
	var out []regions.ReplicaID
	for _, state := range pic.answers {
		hosts := HostsNow(pic.Topology, state)
		for _, id := range Expected(state) {
			if hosts[id] != Host(pic.Topology, id) {
				out = append(out, id)
			}
		}
	}
	return out
}

// isExpandingRegions reports whether the plan continues a multi-region expansion. Unfinished removals of members or clusters go first.
func (pic *picture) isExpandingRegions() bool {
	moves := regions.Moving(pic.answers...)
	half := func(kind regions.MoveKind) bool {
		return slices.ContainsFunc(moves, func(m regions.Move) bool { return m.Kind == kind })
	}
	if !regions.Spreads(pic.Topology) || !pic.initialised || half(regions.MoveLeaves) || len(pic.leavers) > 0 {
		return false
	}
	return pic.hasExpansionStepsLeft() || half(regions.MoveJoins) || pic.isAwaitingPlacement()
}

// hasExpansionStepsLeft reports whether hostnames, replicas or voters must still change before the database can place its data.
func (pic *picture) hasExpansionStepsLeft() bool {
	return len(pic.replicasWithLocalHostnames()) > 0 || pic.addsReplicas() || pic.isReplicationFactorTooLow()
}

// promiseOnTheWay lowers survive.whileUpdating to what the existing replicas can meet, because the new regions are added later.
func promiseOnTheWay(pic *picture, d *draft) {
	p, layout := &d.plan.Promise, d.members.Layout
	if !pic.spreading || layout.Model == regions.ModelNone {
		return
	}
	if !pic.hasExpansionStepsLeft() {
		layout.Replication = regions.Placed(layout.Replication) // the plan waits for the placement first
	}
	failures := append([]regions.Failure{regions.FailureNone}, regions.Failures()...)
	at := slices.Index(failures, p.WhileUpdating)
	for at > 0 && slices.ContainsFunc(layout.Members, func(m regions.Member) bool {
		return !layout.Exposure(map[regions.ReplicaID]bool{m.ID: true}).Survives[failures[at]]
	}) {
		at--
	}
	if at >= 0 && failures[at] != p.WhileUpdating {
		d.note(fmt.Sprintf("`survive.whileUpdating: %s` cannot be met until the new replicas are added. Until then, this run restarts "+
			"replicas under the weaker goal `survive.whileUpdating: %s`", p.WhileUpdating, failures[at]))
		p.WhileUpdating = failures[at]
	}
}

// refuseUnspread refuses manifests with which a replica would not advertise its name in the DNS zone, or would not start.
func refuseUnspread(pic *picture, d *draft) {
	if !regions.Spreads(pic.Topology) {
		return
	}
	for _, p := range pic.pools() {
		if why := pic.singleClusterManifestProblem(p); why != "" {
			d.refuse(Refusal{
				Code: "not-spread", Cluster: p.site.name, Message: fmt.Sprintf("%s: StatefulSet %s %s", p.site.name, p.name, why),
				Hint: "run `quorate adopt --into` to generate a kustomize component that changes the container command. List that " +
					"component under spec.components in the topology",
			})
			return
		}
	}
}

func (pic *picture) singleClusterManifestProblem(p *pool) string {
	set, c := p.site.desiredSet(p.name), p.site.cluster
	pods, err := startup.Of(podTemplate(set), textAt(set, "spec.serviceName"), c.Namespace, c.DNSDomain())
	if set == nil || err != nil {
		return "" // checked elsewhere
	}
	start, found := pods.Start()
	if !found {
		return "has no container command that quorate recognises as starting " + pic.Profile.Running.Title
	}
	if left := start.Unspread(); len(left) > 0 {
		return "still sets " + strings.Join(left, ", ") + ". To expand the database to more regions, quorate must control these " +
			"settings itself"
	}
	want := Host(pic.Topology, p.id(0))
	if a := advertisedBy(pic.Topology, c, podTemplate(set), pods.Service)(p.id(0)).addresses; len(a) != 1 || a[0].Host != want {
		return "would not make pod " + p.id(0).Pod() + " advertise the hostname " + want
	}
	return ""
}

// proveNames checks that the running replicas reach each other by their new hostnames before any of them depends on those.
func proveNames(pic *picture, d *draft) { reach(pic, d, "reach") }

// proveNamesEarly makes that check before a repair renames a replica. Without a quorum, the replicas could not respond.
func proveNamesEarly(pic *picture, d *draft) {
	if regions.Spreads(pic.Topology) && pic.outdatedReplicas().updatedByRepair() > 0 && d.serves() {
		reach(pic, d, "before/reach")
	}
}

// reach checks the replicas that are ready at this point of the plan.
func reach(pic *picture, d *draft, id string) {
	if len(pic.replicasWithLocalHostnames()) == 0 || pic.Profile.Hooks.Who == nil {
		return
	}
	var running []regions.ReplicaID
	for _, p := range pic.pools() {
		running = append(running, p.firstReplicas(p.replicas())...)
	}
	running = slices.DeleteFunc(running, func(id regions.ReplicaID) bool { return d.members.Down[id] })
	if len(running) == 0 {
		return
	}
	why := "tested from inside the pods before the names are used"
	if pic.Topology.Secure() {
		why += "; the certificates must also be valid for these names"
	}
	d.link(Step{
		ID: id, Kind: KindReach, Summary: "Check that the replicas can reach each other by their DNS names in " +
			pic.Topology.Spec.DNS.Zone,
		Why: why, Payload: Payload{Targets: running},
	})
}

// noteTheWay also warns if traffic between regions is unencrypted.
func noteTheWay(pic *picture, d *draft) {
	p := d.plan.Promise
	// from then on it is a normal scale-up
	if !pic.spreading || len(pic.replicasWithLocalHostnames()) == 0 && p.AtRest.Survives[p.Failure] {
		return
	}
	if costs := pic.describeExpansionCosts(d.plan); len(costs) > 0 {
		d.note("cost of the multi-region expansion: " + strings.Join(costs, "; "))
	}
	switch {
	case len(pic.replicasWithLocalHostnames()) == 0 || pic.Topology.Secure():
	case pic.Profile.Certificates.Optional:
		d.note("TLS is disabled, so traffic between regions is unencrypted; you can enable TLS in separate runs after the multi-region " +
			"expansion")
	default:
		d.note("TLS is disabled, so traffic between regions is unencrypted; TLS cannot be enabled later without migrating the data to a " +
			"new database")
	}
}

func (pic *picture) describeExpansionCosts(p *Plan) []string {
	var out []string
	restarts, added, disks, bytes := 0, 0, 0, int64(0)
	for _, s := range p.Steps {
		restarts += len(s.Disrupts)
	}
	for _, s := range pic.sites {
		for _, v := range s.newVolumes() {
			disks, bytes = disks+1, bytes+regions.Bytes(v.Size)
		}
		for _, pool := range s.pools {
			added += max(0, pool.want-pool.created)
		}
	}
	if restarts > 0 {
		out = append(out, count(restarts, "restart")+", one at a time")
	}
	if added > 0 {
		out = append(out, pic.describeDataTransfer(added))
	}
	if disks > 0 {
		out = append(out, fmt.Sprintf("%s, %s in total", count(disks, "new volume"), regions.SizeText(bytes)))
	}
	if n := len(p.Removed()); n > 0 {
		out = append(out, "the volumes of the "+replicaCount(n)+" to be removed are retained until you delete them")
	}
	return out
}

func (pic *picture) describeDataTransfer(added int) string {
	text := fmt.Sprintf("each new replica (%d in total) receives a full copy of the data across regions", added)
	if pic.Topology.Spec.Survive.Model == regions.ModelRanges {
		voters, all := pic.Topology.Spec.Survive.Voters, len(pic.wanted())
		text = fmt.Sprintf("filling %s copies about %.1f times the database's data size between regions", count(added, "new replica"),
			float64(voters*added)/float64(all))
	}
	return text
}
