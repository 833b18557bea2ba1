package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// removeClusters runs before any apply, because the new overlays would lock out the members of removed clusters. It removes the members,
// then quorate's objects, and finally the entries in the other state ConfigMaps. The command can be re-run as long as a majority of those
// list the cluster.
func removeClusters(ps *planState, b *planBuilder) {
	if len(ps.removedClusters) == 0 || !checkClusterRemoval(ps, b) {
		return
	}
	forceRemoveMembers(ps, b)
	if ps.removedClustersHaveReplicas() {
		scaleDownAt(scaleDownFirst)(ps, b)
	}
	for _, l := range ps.removedClusters {
		if s := ps.findCluster(l.Name); s != nil {
			uninstallFromCluster(ps, b, s)
		}
		unregisterCluster(ps, b, l)
	}
	b.endChainAsBarrier()
}

// checkClusterRemoval adds a refusal for each blocker, and reports whether there was none.
func checkClusterRemoval(ps *planState, b *planBuilder) bool {
	before := len(b.plan.Refusals)
	refuseRemovalWhileUnavailable(ps, b)
	for _, l := range ps.removedClusters {
		if l.lost && !ps.canRemoveMembers() {
			b.addRefusal(Refusal{
				Code: "scale-in", Cluster: l.Name, Message: "cluster " + l.Name + " is no longer in the topology and is " +
					"unreachable, but its replicas may still be " +
					"database members",
				Hint: addBackToTopologyHint(l.Name) + "; " + ps.explainUnsupportedRemoval(),
			})
		}
	}
	if len(b.plan.Refusals) == before {
		refuseForcedRemovalWhileDown(ps, b)
	}
	if len(b.plan.Refusals) == before && ps.removedClustersHaveReplicas() && ps.hasMissingReplicas() {
		b.addRefusal(Refusal{
			Code: "replicas-down", Message: "cannot remove a cluster while replicas in the remaining clusters are down or missing",
			Hint: addBackToTopologyHint(removedClusterNames(ps.removedClusters)...) + " and run `quorate apply` to recover the " +
				"replicas; then retry the removal",
		})
	}
	return len(b.plan.Refusals) == before
}

// refuseRemovalWhileUnavailable refuses while any cluster that is not declared lost is unavailable. Every remaining cluster must record
// the removal.
func refuseRemovalWhileUnavailable(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		switch {
		case s.beingRemoved && s.unavailable == ReasonUnreachable && !ps.hasLockMajority(b):
			b.addRefusal(Refusal{
				Code: "silent-cluster", Cluster: s.name, Hint: addBackToTopologyHint(s.name) + ". " + ps.lostMajorityHint(),
				Message: "cannot remove cluster " + s.name + ": it is unreachable, and too few other clusters are reachable to acquire " +
					"the deployment lock",
			})
		case s.beingRemoved && s.unavailable == ReasonUnreachable:
			b.addRefusal(Refusal{
				Code: "silent-cluster", Cluster: s.name, Message: "cannot remove cluster " + s.name + ": it is unreachable",
				Hint: fmt.Sprintf("wait until context %s is reachable, or %s. If the cluster is permanently lost, force the removal of "+
					"its members: quorate apply --exclude-region %s", ShellQuote(texts.SafeValue(s.spec.Context)),
					addBackToTopologyHint(s.name),
					s.region),
			})
		case s.isUnavailable() && !s.spec.HasOnlyReadReplicas():
			b.refuseUnavailable([]string{s.name}, "", "removing a cluster requires all other clusters to be available, but "+
				b.plan.describeUnavailable())
			return
		}
	}
	if lost := slices.IndexFunc(ps.removedClusters, func(l removedCluster) bool { return l.lost }); lost >= 0 {
		refuseLosingLockQuorum(ps, b, ps.removedClusters[lost])
	}
}

// refuseLosingLockQuorum refuses to unregister a cluster whose vote later runs need for the lock, because --exclude-region could no
// longer name it.
func refuseLosingLockQuorum(ps *planState, b *planBuilder, lost removedCluster) {
	if !ps.hasLockMajority(b) || !ps.stage.IsInstalled() {
		b.addRefusal(Refusal{
			Code: "no-majority", Cluster: lost.Name,
			Message: fmt.Sprintf("cluster %s is unreachable, and cannot be removed, because too few clusters would remain to acquire "+
				"the deployment lock", lost.Name),
			Hint: addBackToTopologyHint(removedClusterNames(ps.removedClusters)...) + ". " + ps.lostMajorityHint(),
		})
	}
}

func removedClusterNames(removed []removedCluster) []string {
	return lists.Map(removed, func(l removedCluster) string { return l.Name })
}

// uninstallFromCluster deletes quorate's objects in a cluster without replicas. It keeps namespaces and volumes.
func uninstallFromCluster(ps *planState, b *planBuilder, s *targetCluster) {
	b.addParallel(b.deleteAllLoadBalancersSteps(ps, s, "the cluster has no members"))
	noteUnownedInventory(b, s, s.state.Stored.Inventory)
	refs := slices.Concat(ps.objectsToUninstall(s), []regions.ObjectRef{
		{APIVersion: "v1", Kind: "ConfigMap", Namespace: s.spec.Namespace, Name: regions.StateConfigMapName(b.plan.Deployment)},
	})
	b.listAsDeleted(s, refs)
	why := "also deletes the Lease; the namespace and volumes are kept"
	if ps.Topology.IssuesCertificates() {
		why = "also deletes the Lease and this cluster's copy of the CA key; the database's namespace and volumes are kept"
	}
	b.chainStep(Step{
		ID: s.name + "/withdraw", Kind: KindUninstallCluster, Cluster: s.name, Region: s.region,
		Summary: fmt.Sprintf("Delete %s from %s", texts.Count(len(refs), "object"), s.name), Why: why, Payload: Payload{Objects: refs},
	})
	if len(s.state.PVCs)+len(s.state.RetainedPVCs) > 0 {
		b.addNote(s.name + ": the cluster's PVs are retained; `quorate volumes` lists them and prints the commands to delete them")
	}
}

// objectsToUninstall excludes the state ConfigMap. Secrets and ConfigMaps come last, because a running DNS server or cert-manager would
// recreate them.
func (ps *planState) objectsToUninstall(s *targetCluster) []regions.ObjectRef {
	deployment := ps.Topology.Metadata.Name
	refs := s.objectsToUninstall(deployment)
	add := func(version, kind string, names ...string) {
		for _, name := range names {
			refs = append(refs, regions.ObjectRef{APIVersion: version, Kind: kind, Namespace: s.spec.Namespace, Name: name})
		}
	}
	for _, sts := range s.state.StatefulSets {
		add("apps/v1", "StatefulSet", sts.Name)
	}
	if ps.Topology.InClusterDNSServer() != nil { // the list of its credentials may already be deleted
		add("v1", "Secret", regions.CredentialsSecretName(deployment))
		add("v1", "ConfigMap", regions.CredentialsSecretName(deployment))
	}
	if ps.Topology.HasDynamicMembership() {
		add("v1", "ConfigMap", regions.MemberListName(deployment))
	}
	if len(ps.Profile.GeneratedSecrets) > 0 {
		add("v1", "Secret", regions.GeneratedSecretName(deployment))
	}
	add("v1", "Secret", ps.Topology.ConnectionSecretNames()...)
	if ps.Topology.MountsCertificates() {
		add("v1", "Secret", append(certificates.CertManagerSecretNames(ps.Topology), regions.CertificatesName(deployment))...)
		add("v1", "ConfigMap", regions.CertificatesName(deployment))
	}
	slices.SortFunc(refs, regions.ObjectRef.Compare)
	refs = slices.Compact(refs)
	written := func(ref regions.ObjectRef) bool { return ref.IsBuiltinKind("Secret") || ref.IsBuiltinKind("ConfigMap") }
	return slices.Concat(slices.DeleteFunc(slices.Clone(refs), written), slices.DeleteFunc(refs, func(ref regions.ObjectRef) bool {
		return !written(ref) || ref.IsBuiltinKind("ConfigMap") && ref.Name == regions.StateConfigMapName(deployment)
	}))
}

// unregisterCluster deletes a cluster from the other state ConfigMaps, and revokes its DNS server's tokens.
func unregisterCluster(ps *planState, b *planBuilder, l removedCluster) {
	step := Step{
		ID: l.Name + "/forget", Kind: KindUnregisterCluster, Cluster: l.Name, Region: l.Region,
		Summary: "Remove " + l.Name + " from the other clusters' state ConfigMaps", Why: "a cluster added later under this name is " +
			"treated as new",
	}
	if ps.Topology.InClusterDNSServer() != nil {
		step.Summary += " and revoke its tokens"
	}
	b.chainStep(step)
	switch {
	case l.lost:
		b.addNote(ps.describeLostCluster(l))
	case l.Untouched != "" && ps.stage.IsInstalled() && !ps.canRemoveMembers():
		b.addNote(l.Name + ": " + l.Untouched + ". If the database still has members in that cluster, remove them with the database's " +
			"own " +
			"tools")
	}
}

func (ps *planState) describeLostCluster(l removedCluster) string {
	text := []string{fmt.Sprintf("nothing is deleted in cluster %s, because it is unreachable (%s). It gets a tombstone. If it returns, "+
		"run `quorate apply --clean-up %s`", l.Name, texts.SafeLine(l.Untouched), l.Name)}
	if ps.Topology.IssuesCertificates() {
		text = append(text, "The cluster may still hold the CA key: if that key could be compromised, run `quorate certs rotate --ca`")
	}
	return strings.Join(text, ". ")
}
