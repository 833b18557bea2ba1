package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// refuseUnsupportedScaleDown refuses a topology with fewer replicas than exist, counting leftover PVCs, if the plan cannot remove them:
// they were added manually, or quorate cannot decommission members of this database.
func refuseUnsupportedScaleDown(ps *planState, b *planBuilder, s *targetCluster) {
	for _, p := range ps.poolsIn(s) {
		switch {
		case p.want >= p.members, len(p.removals) > 0 && ps.expandingRegions, isPreExpansionTopology(ps, b):
		case p.liveReplicas() == p.members && p.wasScaledManually() && (len(ps.poolsIn(s)) == 1 || len(s.spec.Pools) > 0):
			b.addRefusal(Refusal{
				Code: "scale-in", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s was scaled to %d replicas outside quorate%s, but the topology specifies %d",
					s.name, p.name, p.members, describeManualScaling(*p.live), p.want),
				Hint: ps.manualScaleUpHint(p),
			})
		case p.liveReplicas() == p.members:
			b.addRefusal(Refusal{
				Code: "scale-in", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s has %d replicas, but the topology specifies %d%s", s.name, p.name, p.members,
					p.want, describeReplicasManagers(p.live.ReplicasManagers)),
				Hint: fmt.Sprintf("set the replica count back to %d in the topology; %s", p.members, ps.explainUnsupportedRemoval()),
			})
		default:
			b.addRefusal(Refusal{
				Code: "scale-in", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s has PVCs for %s, but the topology specifies only %d", s.name, p.name,
					formatReplicaCount(p.members), p.want),
				Hint: fmt.Sprintf("set the replica count back to %d in the topology, so that quorate recreates the missing replicas. "+
					"If you are sure that the data of the extra replicas was permanently moved elsewhere, delete the extra PVCs "+
					"instead: %s", p.members, strings.Join(p.pvcNamesFromOrdinal(p.want), ", ")),
			})
		}
	}
}

func (ps *planState) explainUnsupportedRemoval() string {
	switch {
	case !ps.stage.IsInstalled():
		return "replicas can be removed once the installation is finished"
	case ps.Topology.HasStaticMembership():
		return "to remove replicas, add " + dynamicMembershipSetting + " under spec"
	case ps.canRemoveMembers():
		return "the replica count was changed outside quorate. Run `quorate apply` with the live replica count first, then scale down"
	}
	return "quorate cannot scale down this database, because it cannot decommission members or move their data"
}

// manualScaleUpHint explains how to adopt a manual scale-up into the topology, and how to scale down again.
func (ps *planState) manualScaleUpHint(p *pool) string {
	s := p.cluster
	location := s.name + " in the topology"
	if at := ps.ReplicasAt[s.name]; at != "" {
		location += " (" + at + ")"
	}
	edit := fmt.Sprintf("replicas: %d", p.members)
	if len(s.spec.Pools) > 0 {
		edit = fmt.Sprintf("pools: {%s: %d}", p.name, p.members)
	}
	pvcs := ""
	if names := p.pvcNamesFromOrdinal(p.want); len(names) > 0 {
		pvcs = ", and then delete their PVCs (" + strings.Join(names, ", ") + ")"
	}
	if ps.canRemoveMembers() {
		return fmt.Sprintf("set `%s` for %s and run `quorate apply`. To remove the extra replicas, lower the count again after that "+
			"run", edit, location)
	}
	return fmt.Sprintf("to keep the extra replicas, set `%s` for %s and run `quorate apply`. If you are sure that the extra replicas "+
		"never joined the database, you can remove them instead: kubectl --context %s -n %s scale statefulset %s --replicas=%d%s", edit,
		location, ShellQuote(s.spec.Context), s.spec.Namespace, p.name, p.want, pvcs)
}

// noteMissingReplicas notes the replicas that were lost or removed manually, and that the plan recreates.
func noteMissingReplicas(ps *planState, b *planBuilder, s *targetCluster) {
	name := s.name
	if s.emptied && !ps.Topology.HasDynamicMembership() {
		b.addNote("cluster " + name + " is empty, but the other clusters' state ConfigMaps show that it had replicas. These replicas " +
			"count " +
			"as down and are recreated before any other change")
		return
	}
	for _, p := range s.pools {
		switch {
		case p.liveReplicas() >= p.members, p.wasDeletedWithPVCs(), ps.isMarkedEvacuated(s.region):
			// stopped by an evacuation that this plan ends
		case p.created < p.recordedReplicasToRestore():
			b.addNote(fmt.Sprintf("%s: an earlier run did not finish recreating the replicas of StatefulSet %s. The missing replicas "+
				"count "+
				"as down and are started first", name, p.name))
		case p.created < p.members && ps.addsStaticMembers(p): // refused elsewhere
		case p.created < p.members:
			b.addNote(fmt.Sprintf("%s: the installation did not finish: %s of StatefulSet %s never started. The missing replicas count as "+
				"down and are started first", name, formatReplicaCount(p.members-p.created), p.name))
		case FindStatefulSet(s.state, p.name) == nil:
			b.addNote(fmt.Sprintf("%s, but PVCs exist for %s. Each replica that has a PVC counts as down",
				s.missingStatefulSetMessage(p.name),
				formatReplicaCount(p.members)))
		default:
			b.addNote(fmt.Sprintf("%s: StatefulSet %s has %s, but PVCs exist for %d. The StatefulSet was scaled down outside quorate%s. "+
				"The missing replicas count as down", name, p.name, formatReplicaCount(p.live.Replicas), p.members,
				describeManualScaling(*p.live)))
		}
	}
}

// checkUnreadableResources notes the resources that quorate has no permission to read. It refuses an installation if the database may
// already run in another namespace, because that would create a second database.
func checkUnreadableResources(ps *planState, b *planBuilder, s *targetCluster) {
	state := s.state
	descriptions := map[string]string{
		regions.UnreadDNSCredentials:  "the DNS server's credentials",
		regions.UnreadPVAffinity:      "PVs, so each volume is assumed to be in the availability zone of its pod",
		regions.UnreadOtherNamespaces: "state ConfigMaps in other namespaces",
	}
	for _, what := range state.Forbidden {
		b.addNote(fmt.Sprintf("%s: missing permission to read %s", s.name, cmp.Or(descriptions[what], what)))
	}
	if ps.stage.IsInstalled() || state.Stored.Exists || !slices.Contains(state.Forbidden, regions.UnreadOtherNamespaces) ||
		ps.hasUnavailableCluster() {
		return
	}
	b.addRefusal(Refusal{
		Code: "cannot-look-elsewhere", Cluster: s.name,
		Message: fmt.Sprintf("%s: namespace %s has no state ConfigMap for %s, and quorate cannot check the other namespaces. If the "+
			"database already runs in another namespace, installing would create a second database", s.name, s.spec.Namespace,
			b.plan.Deployment),
		Hint: "run the first installation with permission to list ConfigMaps in all namespaces",
	})
}

// refuseUnfinishedInit refuses a new pod template if an earlier run started to initialise the database without recording the result. The
// volumes may then hold data, and replacing all outdated pods at once is safe only for an empty database.
func refuseUnfinishedInit(ps *planState, b *planBuilder, p *pool) bool {
	s := p.cluster
	run, replica := ps.recordedInitAttempt()
	if run == "" && replica == "" {
		return false
	}
	b.addRefusal(Refusal{
		Code: codeInitUnfinished, Cluster: s.name,
		Message: fmt.Sprintf("%s: cannot change the pod template of StatefulSet %s, because its volumes may hold data. An earlier run "+
			"(%q) may have finished initialising the database in %s", s.name, p.name, run, replica),
		Hint: fmt.Sprintf("restore the previous pod template and run `quorate apply` to finish the initialisation. Then change the "+
			"template. If the log of %s proves that nothing was initialised, you can instead edit ConfigMap %s in every cluster: remove "+
			"the fields \"intentRun\" and \"intentReplica\" from database.json", replica, regions.StateConfigMapName(b.plan.Deployment)),
	})
	return true
}
