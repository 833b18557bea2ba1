package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// takeOutLeavers runs before any apply, because the new overlays would lock out the members of removed clusters. It removes the members,
// then quorate's objects, and finally the entries in the other state ConfigMaps. The command can be re-run as long as a majority of those
// list the cluster.
func takeOutLeavers(pic *picture, d *draft) {
	if len(pic.leavers) == 0 || !mayTakeOut(pic, d) {
		return
	}
	if p := d.plan.Promise; p.AtRest.Survives[regions.FailureRegion] && p.Failure != regions.FailureRegion &&
		!regions.DeclaredLayout(pic.Topology).Exposure(nil).Survives[regions.FailureRegion] {
		d.note("the database tolerates the loss of a region now, but will not after this plan. To make quorate refuse such plans, set " +
			"`survive.failure: region`")
	}
	expel(pic, d)
	if pic.removedClustersHaveReplicas() {
		leaveAt(leaveFirst)(pic, d)
	}
	for _, l := range pic.leavers {
		if s := pic.findCluster(l.Name); s != nil {
			withdraw(pic, d, s)
		}
		forget(pic, d, l)
	}
	d.beforeAll()
}

// mayTakeOut adds a refusal for each blocker, and reports whether there was none.
func mayTakeOut(pic *picture, d *draft) bool {
	before := len(d.plan.Refusals)
	refuseUnseen(pic, d)
	for _, l := range pic.leavers {
		if l.lost && !pic.canMove() {
			d.refuse(Refusal{
				Code: "scale-in", Cluster: l.Name, Message: "cluster " + l.Name + " is unreachable, and its replicas may still be " +
					"database members",
				Hint: putBack(l.Name) + "; " + pic.whyNoRemoval(),
			})
		}
	}
	if len(d.plan.Refusals) == before && (pic.removedClustersHaveReplicas() && pic.lacksReplicas() ||
		len(pic.clustersToForceRemove()) > 0 && !pic.remainingClustersReady()) {
		d.refuse(Refusal{
			Code: "replicas-down", Message: "cannot remove a cluster while replicas in the remaining clusters are down or missing",
			Hint: putBack(namesOf(pic.leavers)...) + " and run `quorate apply` to recover the replicas; then retry the removal",
		})
	}
	return len(d.plan.Refusals) == before
}

// refuseUnseen refuses while any cluster that is not declared lost is unavailable. Every remaining cluster must record the removal.
func refuseUnseen(pic *picture, d *draft) {
	for _, s := range pic.sites {
		switch {
		case s.leaves && s.absent == Silent:
			d.refuse(Refusal{
				Code: "silent-cluster", Cluster: s.name, Message: "cannot remove cluster " + s.name + ": it is unreachable",
				Hint: fmt.Sprintf("wait until context %s is reachable, or %s. If the cluster is permanently lost, force the removal of "+
					"its members: quorate apply --exclude-region %s", ShellWord(regions.InLine(s.cluster.Context)), putBack(s.name),
					s.region),
			})
		case s.away():
			d.refuseAway([]string{s.name}, "", "removing a cluster requires all other clusters to be available, but "+d.plan.whyAway())
			return
		}
	}
	if lost := slices.IndexFunc(pic.leavers, func(l leaver) bool { return l.lost }); lost >= 0 {
		refuseLastVotes(pic, d, pic.leavers[lost])
	}
}

// refuseLastVotes refuses to unregister a cluster whose vote later runs need for the lock, because --exclude-region could no longer name
// it.
func refuseLastVotes(pic *picture, d *draft, lost leaver) {
	answers := func(cluster string) bool { return slices.Contains(d.plan.Answering(), cluster) }
	if lacking := regions.StandingNow(pic.wide, pic.answers).Lacking(answers); lacking != nil || !pic.initialised {
		d.refuse(Refusal{
			Code: "no-majority", Cluster: lost.Name,
			Message: fmt.Sprintf("cluster %s is unreachable, and cannot be removed, because too few clusters would remain to acquire "+
				"the deployment lock", lost.Name),
			Hint: putBack(lost.Name) + ". Until the cluster is reachable, run `quorate apply --exclude-region " + lost.Region + "`",
		})
	}
}

func (pic *picture) remainingClustersReady() bool {
	return !slices.ContainsFunc(pic.stateAfterClusterRemoval().pools(), func(p *pool) bool {
		return slices.ContainsFunc(p.firstReplicas(p.members), func(id regions.ReplicaID) bool { return !p.serves(id.Ordinal) })
	})
}

func namesOf(leavers []leaver) []string {
	var out []string
	for _, l := range leavers {
		out = append(out, l.Name)
	}
	return out
}

// clustersToForceRemove returns the removed clusters that may have members that will never run again.
func (pic *picture) clustersToForceRemove() []string {
	if !pic.initialised || !pic.canMove() {
		return nil
	}
	return namesOf(slices.DeleteFunc(slices.Clone(pic.leavers), func(l leaver) bool {
		if s := pic.findCluster(l.Name); s != nil { // its members are decommissioned normally while the database can identify them
			return !l.evacuated || len(s.state.Pods)+len(Expected(s.state)) > 0 || len(Expelled(pic.members(), nil)) == 0
		}
		return pic.members() != nil && len(Expelled(pic.members(), []string{l.Name})) == 0
	}))
}

// Expelled returns the members of clusters in which no replica runs. That includes dead members whose address the database no longer has,
// so the caller must ensure that all replicas in the other clusters are ready.
func Expelled(members regions.DatabaseMembers, clusters []string) regions.DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool {
		return m.Gone || !slices.Contains(clusters, m.Replica.Cluster) && (m.Live || m.Address != "")
	})
}

// expel removes members that are permanently down. That costs no live vote, so it comes first.
func expel(pic *picture, d *draft) {
	clusters := pic.clustersToForceRemove()
	if len(clusters) == 0 {
		return
	}
	var ids []regions.ReplicaID
	for _, m := range d.members.Layout.Members {
		if slices.Contains(clusters, m.ID.Cluster) {
			ids = append(ids, m.ID)
		}
	}
	d.link(Step{
		ID: "expel", Kind: KindExpel, Summary: "Remove the members in " + enumerate(clusters) + " from the database",
		Why: "these members are not known to be running, so they cannot transfer data or leadership first", Exposure: d.regroup(pic,
			nil, ids),
		Payload: Payload{Leavers: clusters},
	})
	checkHealth(pic, d, "expel")
}

// withdraw deletes quorate's objects in a cluster without replicas. It keeps namespaces and volumes.
func withdraw(pic *picture, d *draft, s *site) {
	noteStrange(d, s, s.state.Record.Inventory)
	refs := slices.Concat(pic.objectsToUninstall(s), []regions.ObjectRef{
		{APIVersion: "v1", Kind: "ConfigMap", Namespace: s.cluster.Namespace, Name: regions.RecordName(d.plan.Deployment)},
	})
	d.goes(s, refs)
	why := "also deletes the Lease; the namespace and volumes are kept"
	if pic.Topology.IssuesCertificates() {
		why = "also deletes the Lease and this cluster's copy of the CA key; the namespace and volumes are kept"
	}
	d.link(Step{
		ID: s.name + "/withdraw", Kind: KindWithdraw, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Delete %s from %s", count(len(refs), "object"), s.name), Why: why, Payload: Payload{Objects: refs},
	})
	if len(s.state.Claims)+len(s.state.Kept) > 0 {
		d.note(s.name + ": the cluster's PVs are retained; `quorate volumes` lists them and prints the commands to delete them")
	}
}

// objectsToUninstall excludes the state ConfigMap. Secrets and ConfigMaps come last, because a running DNS server or cert-manager would
// recreate them.
func (pic *picture) objectsToUninstall(s *site) []regions.ObjectRef {
	deployment := pic.Topology.Metadata.Name
	refs := slices.DeleteFunc(slices.Concat(s.owned(s.state.Record.Inventory), nameServerLeftovers(deployment, s)), hasData)
	add := func(version, kind string, names ...string) {
		for _, name := range names {
			refs = append(refs, regions.ObjectRef{APIVersion: version, Kind: kind, Namespace: s.cluster.Namespace, Name: name})
		}
	}
	for _, set := range s.state.StatefulSets {
		add("apps/v1", "StatefulSet", set.Name)
	}
	if pic.Topology.NameServerInCluster() != nil { // the list of its credentials may already be deleted
		add("v1", "Secret", regions.CredentialsName(deployment))
		add("v1", "ConfigMap", regions.CredentialsName(deployment))
	}
	if pic.Topology.RunsListMembers() {
		add("v1", "ConfigMap", regions.MemberListName(deployment))
	}
	if pic.Topology.MountsCertificates() {
		add("v1", "Secret", append(certificates.FilledByOthers(pic.Topology), regions.CertificatesName(deployment))...)
		add("v1", "ConfigMap", regions.CertificatesName(deployment))
	}
	slices.SortFunc(refs, regions.ObjectRef.Compare)
	refs = slices.Compact(refs)
	written := func(ref regions.ObjectRef) bool { return ref.Is("Secret") || ref.Is("ConfigMap") }
	return slices.Concat(slices.DeleteFunc(slices.Clone(refs), written), slices.DeleteFunc(refs, func(ref regions.ObjectRef) bool {
		return !written(ref) || ref.Is("ConfigMap") && ref.Name == regions.RecordName(deployment)
	}))
}

// forget deletes a cluster from the other state ConfigMaps, and revokes its DNS server's tokens.
func forget(pic *picture, d *draft, l leaver) {
	step := Step{
		ID: l.Name + "/forget", Kind: KindForget, Cluster: l.Name, Region: l.Region,
		Summary: "Remove " + l.Name + " from the other clusters' state ConfigMaps", Why: "a cluster added later under this name is " +
			"treated as new",
	}
	if pic.Topology.NameServerInCluster() != nil {
		step.Summary += " and revoke its tokens"
	}
	d.link(step)
	switch {
	case l.lost:
		d.note(pic.describeLostCluster(l))
	case l.Untouched != "" && pic.initialised && !pic.canMove():
		d.note(l.Name + ": " + l.Untouched + ". If the database still has members in that cluster, remove them with the database's own " +
			"tools")
	}
}

func (pic *picture) describeLostCluster(l leaver) string {
	text := []string{fmt.Sprintf("nothing is deleted in cluster %s, because it is unreachable (%s). If it recovers, delete namespace %s "+
		"there", l.Name, regions.OneLine(l.Untouched), l.Namespace)}
	if pic.Topology.IssuesCertificates() {
		text = append(text, "The cluster may still hold the CA key: if that key could be compromised, run `quorate certs rotate --ca`")
	}
	return strings.Join(text, ". ")
}
