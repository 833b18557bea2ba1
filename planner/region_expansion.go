package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// A database that was installed for one cluster uses hostnames that resolve to different pods in every other cluster. With spec.spread, a
// normal update first gives its replicas names in the DNS zone, and only then do new replicas join. Surplus replicas are updated too,
// because the new ones must reach them, and are removed last.

func (ps *planState) replicasWithLocalHostnames() []regions.ReplicaID {
	if !regions.HasRegionExpansion(ps.Topology) {
		return nil
	}
	var out []regions.ReplicaID
	for _, state := range ps.clusterStates {
		hosts := CurrentHostnames(ps.Topology, state)
		for _, id := range ExpectedMembers(state) {
			if hosts[id] != Hostname(ps.Topology, id) {
				out = append(out, id)
			}
		}
	}
	return out
}

// isExpandingRegions reports whether the plan continues a multi-region expansion. Unfinished removals of members or clusters go first.
func (ps *planState) isExpandingRegions() bool {
	changes := regions.PendingMembershipChanges(ps.clusterStates...)
	inProgress := func(kind regions.MembershipChangeKind) bool {
		return slices.ContainsFunc(changes, func(m regions.MembershipChange) bool { return m.Kind == kind })
	}
	if !regions.HasRegionExpansion(ps.Topology) || !ps.stage.IsInstalled() || inProgress(regions.MemberLeaving) ||
		len(ps.removedClusters) > 0 {
		return false
	}
	return ps.hasExpansionStepsLeft() || inProgress(regions.MemberJoining) || ps.isAwaitingPlacement()
}

// hasExpansionStepsLeft reports whether hostnames, replicas or voters must still change before the database can place its data.
func (ps *planState) hasExpansionStepsLeft() bool {
	return len(ps.replicasWithLocalHostnames()) > 0 || ps.addsReplicas() || ps.isReplicationFactorTooLow()
}

// relaxGoalDuringExpansion lowers survive.whileUpdating to what the existing replicas can meet, because the new regions are added later.
func relaxGoalDuringExpansion(ps *planState, b *planBuilder) {
	p, layout := &b.plan.Goal, b.members.Layout.Baseline() // SurvivalGoal.Achievable covers the other rules
	if !ps.expandingRegions || layout.Model == regions.ModelNone {
		return
	}
	if !ps.hasExpansionStepsLeft() {
		layout.Replication = regions.RulesAfterRebalancing(layout.Replication) // the plan waits for the placement first
	}
	failures := append([]regions.Failure{regions.FailureNone}, regions.FailureKinds()...)
	at := slices.Index(failures, p.WhileUpdating)
	for at > 0 && slices.ContainsFunc(layout.Members, func(m regions.Member) bool {
		return !layout.FaultTolerance(map[regions.ReplicaID]bool{m.ID: true}).Survives[failures[at]]
	}) {
		at--
	}
	if at >= 0 && failures[at] != p.WhileUpdating {
		b.addNote(fmt.Sprintf("`survive.whileUpdating: %s` cannot be met until the new replicas are added. Until then, this run restarts "+
			"replicas under the weaker goal `survive.whileUpdating: %s`", p.WhileUpdating, failures[at]))
		p.WhileUpdating = failures[at]
	}
}

// refuseSingleClusterManifests refuses manifests with which a replica would not advertise its name in the DNS zone, or would not start.
func refuseSingleClusterManifests(ps *planState, b *planBuilder) {
	if !regions.HasRegionExpansion(ps.Topology) {
		return
	}
	for _, p := range ps.allPools() {
		if why := ps.singleClusterManifestProblem(p); why != "" {
			b.addRefusal(Refusal{
				Code: "not-spread", Cluster: p.cluster.name, Message: fmt.Sprintf("%s: StatefulSet %s %s", p.cluster.name, p.name, why),
				Hint: "run `quorate adopt --into` to generate a kustomize component that changes the container command. List that " +
					"component under spec.components in the topology",
			})
			return
		}
	}
}

func (ps *planState) singleClusterManifestProblem(p *pool) string {
	sts, c := p.cluster.desiredStatefulSet(p.name), p.cluster.spec
	pods, err := startup.ParsePodTemplate(podTemplate(sts), fieldText(sts, "spec.serviceName"), c.Namespace, c.DNSDomain())
	if sts == nil || err != nil {
		return "" // checked elsewhere
	}
	start, found := pods.FindInvocation()
	if !found {
		return "has no container command that quorate recognises as starting " + ps.Profile.CommandLine.Title
	}
	if conflicting := start.FlagsBlockingExpansion(); len(conflicting) > 0 {
		return "still sets " + strings.Join(conflicting, ", ") + ". To expand the database to more regions, quorate must control these " +
			"settings itself"
	}
	want := Hostname(ps.Topology, p.replicaID(0))
	if a := advertisedAddressesFunc(ps.Topology, c, podTemplate(sts), pods.Service)(p.replicaID(0)).addresses; len(a) != 1 ||
		a[0].Host != want {
		return "would not make pod " + p.replicaID(0).Pod() + " advertise the hostname " + want
	}
	return ""
}

// checkConnectivityBeforeUpdate checks that the running replicas reach each other by their new hostnames before any of them depends on
// those.
func checkConnectivityBeforeUpdate(ps *planState, b *planBuilder) {
	addConnectivityCheck(ps, b, "reach")
}

// checkConnectivityBeforeRepair makes that check before a repair renames a replica. Without a quorum, the replicas could not respond.
func checkConnectivityBeforeRepair(ps *planState, b *planBuilder) {
	if regions.HasRegionExpansion(ps.Topology) && ps.outdatedReplicas().countUpdatedByRepair() > 0 && b.hasQuorum() {
		addConnectivityCheck(ps, b, "before/reach")
	}
}

// addConnectivityCheck checks the replicas that are ready at this point of the plan.
func addConnectivityCheck(ps *planState, b *planBuilder, id string) {
	if len(ps.replicasWithLocalHostnames()) == 0 || ps.Profile.Hooks.MemberIdentity == nil {
		return
	}
	running := lists.FlatMap(ps.allPools(), func(p *pool) []regions.ReplicaID { return p.firstReplicas(p.liveReplicas()) })
	running = slices.DeleteFunc(running, func(id regions.ReplicaID) bool { return b.members.Down[id] })
	if len(running) == 0 {
		return
	}
	why := "tested from inside the pods before the names are used"
	if ps.Topology.Secure() {
		why += "; the certificates must also be valid for these names"
	}
	b.chainStep(Step{
		ID: id, Kind: KindCheckConnectivity, Summary: "Check that the replicas can reach each other by their DNS names in " +
			ps.Topology.Spec.DNS.Zone,
		Why: why, Payload: Payload{Targets: running},
	})
}

// noteRegionExpansionCosts also warns if traffic between regions is unencrypted.
func noteRegionExpansionCosts(ps *planState, b *planBuilder) {
	p := b.plan.Goal
	// from then on it is a normal scale-up
	if !ps.expandingRegions || len(ps.replicasWithLocalHostnames()) == 0 && p.SteadyState.Survives[p.Failure] {
		return
	}
	if costs := ps.describeExpansionCosts(b.plan); len(costs) > 0 {
		b.addNote("cost of the multi-region expansion: " + strings.Join(costs, "; "))
	}
	switch {
	case len(ps.replicasWithLocalHostnames()) == 0 || ps.Topology.Secure():
	case ps.Profile.Certificates.Optional:
		b.addNote("TLS is disabled, so traffic between regions is unencrypted; you can enable TLS in separate runs after the " +
			"multi-region " +
			"expansion")
	default:
		b.addNote("TLS is disabled, so traffic between regions is unencrypted; TLS cannot be enabled later without migrating the data " +
			"to a " +
			"new database")
	}
}

func (ps *planState) describeExpansionCosts(p *Plan) []string {
	var out []string
	restarts, added, volumes, bytes := 0, 0, 0, int64(0)
	for _, s := range p.Steps {
		restarts += len(s.restartedReplicas())
	}
	for _, s := range ps.clusters {
		for _, v := range s.volumesOfNewReplicas() {
			volumes, bytes = volumes+1, bytes+regions.QuantityBytes(v.Size)
		}
		for _, pool := range s.pools {
			added += max(0, pool.want-pool.created)
		}
	}
	if restarts > 0 {
		out = append(out, texts.Count(restarts, "restart")+", one at a time")
	}
	if added > 0 {
		out = append(out, ps.describeDataTransfer(added))
	}
	if volumes > 0 {
		out = append(out, fmt.Sprintf("%s, %s in total", texts.Count(volumes, "new volume"), regions.FormatQuantity(bytes)))
	}
	if n := len(p.RemovedReplicas()); n > 0 {
		out = append(out, "the volumes of the "+formatReplicaCount(n)+" to be removed are retained until you delete them")
	}
	return out
}

func (ps *planState) describeDataTransfer(added int) string {
	text := fmt.Sprintf("each new replica (%d in total) receives a full copy of the data across regions", added)
	if ps.Topology.Spec.Survive.Model == regions.ModelRanges {
		voters, all := ps.Topology.Spec.Survive.Voters, len(ps.desiredReplicas())
		text = fmt.Sprintf("filling %s copies about %.1f times the database's data size between regions", texts.Count(added, "new replica"),
			float64(voters*added)/float64(all))
	}
	return text
}
