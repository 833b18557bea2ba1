package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// refuseScaleIn refuses a topology with fewer replicas than exist, counting leftover PVCs, if the plan cannot remove them: they were
// added manually, or quorate cannot decommission members of this database.
func refuseScaleIn(pic *picture, d *draft, s *site) {
	for _, p := range s.pools {
		switch {
		case p.want >= p.members, len(p.departs) > 0 && pic.spreading, predatesSpread(pic, d):
		case p.replicas() == p.members && p.byHand() && (len(s.pools) == 1 || len(s.cluster.Pools) > 0):
			d.refuse(Refusal{
				Code: "scale-in", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s was scaled to %d replicas outside quorate%s, but the topology specifies %d",
					s.name, p.name, p.members, scaledByText(*p.live), p.want),
				Hint: pic.manualScaleUpHint(p),
			})
		case p.replicas() == p.members:
			d.refuse(Refusal{
				Code: "scale-in", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s has %d replicas, but the topology specifies %d%s", s.name, p.name, p.members,
					p.want, ownersText(p.live.ReplicasManagers)),
				Hint: fmt.Sprintf("set the replica count back to %d in the topology; %s", p.members, pic.whyNoRemoval()),
			})
		default:
			d.refuse(Refusal{
				Code: "scale-in", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s has PVCs for %s, but the topology specifies only %d", s.name, p.name,
					replicaCount(p.members), p.want),
				Hint: fmt.Sprintf("set the replica count back to %d in the topology, so that quorate recreates the missing replicas. "+
					"If you are sure that the data of the extra replicas was permanently moved elsewhere, delete the extra PVCs "+
					"instead: %s", p.members, strings.Join(p.claimsFrom(p.want), ", ")),
			})
		}
	}
}

func (pic *picture) whyNoRemoval() string {
	switch {
	case !pic.initialised:
		return "replicas can be removed once the installation is finished"
	case pic.Topology.DeclaresMembers():
		return "to remove replicas, add " + dynamicLine + " under spec"
	case pic.canMove():
		return "the replica count was changed outside quorate. Run `quorate apply` with the live replica count first, then scale down"
	}
	return "quorate cannot scale down this database, because it cannot decommission members or move their data"
}

// manualScaleUpHint explains how to adopt a manual scale-up into the topology, and how to scale down again.
func (pic *picture) manualScaleUpHint(p *pool) string {
	s := p.site
	place := s.name + " in the topology"
	if at := pic.ReplicasAt[s.name]; at != "" {
		place += " (" + at + ")"
	}
	edit := fmt.Sprintf("replicas: %d", p.members)
	if len(s.cluster.Pools) > 0 {
		edit = fmt.Sprintf("pools: {%s: %d}", p.name, p.members)
	}
	claims := ""
	if names := p.claimsFrom(p.want); len(names) > 0 {
		claims = ", and then delete their PVCs (" + strings.Join(names, ", ") + ")"
	}
	if pic.canMove() {
		return fmt.Sprintf("set `%s` for %s and run `quorate apply`. To remove the extra replicas, lower the count again after that "+
			"run", edit, place)
	}
	return fmt.Sprintf("to keep the extra replicas, set `%s` for %s and run `quorate apply`. If you are sure that the extra replicas "+
		"never joined the database, you can remove them instead: kubectl --context %s -n %s scale statefulset %s --replicas=%d%s", edit,
		place, ShellWord(s.cluster.Context), s.cluster.Namespace, p.name, p.want, claims)
}

// noteHistory notes the replicas that were lost or removed manually, and that the plan recreates.
func noteHistory(pic *picture, d *draft, s *site) {
	name := s.name
	if s.emptied && !pic.Topology.RunsListMembers() {
		d.note("cluster " + name + " is empty, but the other clusters' state ConfigMaps show that it had replicas. These replicas count " +
			"as down and are recreated before any other change")
		return
	}
	for _, p := range s.pools {
		switch {
		case p.replicas() >= p.members, p.deleted(), pic.leaves(s.region): // stopped by an evacuation that this plan ends
		case p.created < p.returns():
			d.note(fmt.Sprintf("%s: an earlier run did not finish recreating the replicas of StatefulSet %s. The missing replicas count "+
				"as down and are started first", name, p.name))
		case p.created < p.members && pic.addsStaticMembers(p): // refused elsewhere
		case p.created < p.members:
			d.note(fmt.Sprintf("%s: the installation did not finish: %s of StatefulSet %s never started. The missing replicas count as "+
				"down and are started first", name, replicaCount(p.members-p.created), p.name))
		case FindSet(s.state, p.name) == nil:
			d.note(fmt.Sprintf("%s, but PVCs exist for %s. Each replica that has a PVC counts as down", s.missingSet(p.name),
				replicaCount(p.members)))
		default:
			d.note(fmt.Sprintf("%s: StatefulSet %s has %s, but PVCs exist for %d. The StatefulSet was scaled down outside quorate%s. "+
				"The missing replicas count as down", name, p.name, replicaCount(p.live.Replicas), p.members, scaledByText(*p.live)))
		}
	}
}

// checkNotLooked notes the resources that quorate has no permission to read. It refuses an installation if the database may already run
// in another namespace, because that would create a second database.
func checkNotLooked(pic *picture, d *draft, s *site) {
	state := s.state
	descriptions := map[string]string{
		regions.NotLookedCredentials: "the DNS server's credentials",
		regions.NotLookedVolumes:     "PVs, so each volume is assumed to be in the availability zone of its pod",
		regions.NotLookedElsewhere:   "state ConfigMaps in other namespaces",
	}
	for _, what := range state.NotLooked {
		d.note(fmt.Sprintf("%s: missing permission to read %s", s.name, cmp.Or(descriptions[what], what)))
	}
	if pic.initialised || pic.incomplete() || state.Record.Exists || !slices.Contains(state.NotLooked, regions.NotLookedElsewhere) {
		return
	}
	d.refuse(Refusal{
		Code: "cannot-look-elsewhere", Cluster: s.name,
		Message: fmt.Sprintf("%s: namespace %s has no state ConfigMap for %s, and quorate cannot check the other namespaces. If the "+
			"database already runs in another namespace, installing would create a second database", s.name, s.cluster.Namespace,
			d.plan.Deployment),
		Hint: "run the first installation with permission to list ConfigMaps in all namespaces",
	})
}

// refuseUnfinishedInit refuses a new pod template if an earlier run started to initialise the database without recording the result. The
// volumes may then hold data, and replacing all outdated pods at once is safe only for an empty database.
func refuseUnfinishedInit(pic *picture, d *draft, p *pool) bool {
	s := p.site
	run, replica := pic.initIntent()
	if run == "" && replica == "" {
		return false
	}
	d.refuse(Refusal{
		Code: "init-unfinished", Cluster: s.name,
		Message: fmt.Sprintf("%s: cannot change the pod template of StatefulSet %s, because its volumes may hold data. An earlier run "+
			"(%q) may have finished initialising the database in %s", s.name, p.name, run, replica),
		Hint: fmt.Sprintf("restore the previous pod template and run `quorate apply` to finish the initialisation. Then change the "+
			"template. If the log of %s proves that nothing was initialised, you can instead edit ConfigMap %s in every cluster: remove "+
			"the fields \"intentRun\" and \"intentReplica\" from database.json", replica, regions.RecordName(d.plan.Deployment)),
	})
	return true
}
