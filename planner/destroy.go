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

// BuildDestroy builds the plan that terminates all replicas and deletes every object that quorate created. The PVCs, the state ConfigMap,
// the member list and the certificates are kept, so that an apply restores the same database. With deleteData they are deleted too,
// including retained PVCs.
func BuildDestroy(in Input, deleteData bool) *Plan {
	for _, region := range in.Topology.Spec.Regions {
		in.Returns = append(in.Returns, region.Name) // evacuated regions are included
	}
	ps := newPlanState(in)
	ps.allowsTombstoned = true
	for _, s := range ps.clusters {
		s.destroyed = true
	}
	return runPlanningPasses(ps, destroyRequest{deleteData}, []planningPass{func(ps *planState, b *planBuilder) {
		b.plan.Destroys = true
		noteDroppedClusters(ps, b)
		refuseUnsafeDestroy(ps, b, deleteData)
		if len(b.plan.Refusals) > 0 {
			return
		}
		b.stopAllReplicas(ps)
		b.addParallel(lists.FlatMap(ps.clusters, func(s *targetCluster) []Step { return b.deleteAllLoadBalancersSteps(ps, s, "") }))
		b.deleteAllObjects(ps)
		if deleteData {
			b.deleteAllData(ps)
			noteRemovedClusterVolumes(ps, b)
		}
		b.ensureLockNamespaces(ps)
	}})
}

// DestroyWaitConditions returns the conditions, as clauses, that a destroy must wait for: the deletion of terminating namespaces, for
// example after an interrupted destroy. It returns nil if waiting does not help.
func DestroyWaitConditions(in Input) []string {
	p := BuildDestroy(in, true)
	if terminating := p.ClustersWithTerminatingNamespace(); len(terminating) > 0 && len(p.UnreachableClusters()) == 0 &&
		len(p.Refusals) == 1 {
		return []string{"the namespace in " + strings.Join(terminating, ", ") + " is fully deleted"}
	}
	return nil
}

// ensureLockNamespaces recreates deleted namespaces, because the run needs a Lease in every cluster.
func (b *planBuilder) ensureLockNamespaces(ps *planState) {
	if len(b.plan.Steps) == 0 {
		return
	}
	for _, s := range ps.clusters {
		refs := slices.DeleteFunc(s.desiredRefs(), func(r regions.ObjectRef) bool {
			return !r.IsBuiltinKind("Namespace") || r.Name != s.spec.Namespace
		})
		if s.state.NamespaceExists || len(refs) == 0 {
			continue
		}
		b.addStep(Step{
			ID: s.name + "/namespace", Kind: KindNamespace, Cluster: s.name, Region: s.region,
			Summary: namespaceSummary(s, refs), Why: "the namespace is missing, and the deployment lock (a Lease) needs it",
			Payload: Payload{Objects: refs},
		})
	}
}

// refuseUnsafeDestroy refuses if a cluster is unavailable, if a GitOps controller would recreate the StatefulSets, or if terminating
// the pods would delete volumes that should be kept.
func refuseUnsafeDestroy(ps *planState, b *planBuilder, deleteData bool) {
	if unavailable := ps.unavailableClusters(); len(unavailable) > 0 {
		b.addRefusal(Refusal{
			Code: "silent-cluster", Cluster: unavailable[0], Message: "cannot delete the deployment from all clusters: " +
				b.plan.describeUnavailable(),
			Hint: ps.destroyUnavailableHint(b.plan),
		})
	}
	for _, s := range ps.clusters {
		checkGitOpsBeforeDeletion(ps, b, s, "destroy", ps.isScaleInProtected())
	}
	if !deleteData {
		refuseVolumeLossOnDestroy(ps, b)
	}
}

func (ps *planState) destroyUnavailableHint(p *Plan) string {
	if terminating := p.ClustersWithTerminatingNamespace(); len(terminating) > 0 && len(p.UnreachableClusters()) == 0 {
		c, _ := ps.Topology.ClusterByName(terminating[0])
		return fmt.Sprintf("re-run the command, which waits for the namespace deletion. If the deletion is stuck, see why: kubectl "+
			"--context %s describe namespace %s", ShellQuote(c.Context), c.Namespace)
	}
	return "wait until the cluster is reachable. If the cluster is permanently lost, remove it from the topology and lower spec.survive " +
		"to a goal that the remaining clusters can meet. Then re-run the command"
}

// stopAllReplicas terminates the replicas in all clusters in parallel. Most databases cannot serve from one remaining cluster, whose
// replicas would wait for the others in vain.
func (b *planBuilder) stopAllReplicas(ps *planState) {
	for _, s := range ps.clusters {
		refs, replicas := s.workloadsToStop()
		if len(refs)+len(replicas) == 0 {
			continue
		}
		summary := fmt.Sprintf("Terminate %s in %s", formatReplicaCount(len(replicas)), s.name)
		if len(replicas)+len(s.state.StatefulSets) == 0 {
			summary = "Wait for StatefulSet deletion in " + s.name
		}
		for _, name := range s.state.Terminating {
			b.addNote(fmt.Sprintf("%s: StatefulSet %s is already being deleted, and quorate waits for the deletion to finish. If the "+
				"deletion is stuck, check its finalizers: kubectl --context %s -n %s get statefulset %s -o yaml", s.name, name,
				ShellQuote(s.spec.Context), s.spec.Namespace, name))
		}
		b.listAsDeleted(s, refs)
		b.chainTail = append(b.chainTail, b.addStep(Step{
			ID: s.name + "/stop", Kind: KindStop, Cluster: s.name, Region: s.region, Summary: summary,
			Why:     "PVCs are kept unless a later step deletes them",
			Payload: Payload{Objects: refs, Targets: replicas},
		}))
	}
}

// workloadsToStop returns the cluster's StatefulSets, including terminating ones, and all running or requested replicas.
func (s *targetCluster) workloadsToStop() (statefulSets []regions.ObjectRef, replicas []regions.ReplicaID) {
	names := slices.Clone(s.state.Terminating)
	for _, sts := range s.state.StatefulSets {
		names = append(names, sts.Name)
		for ordinal := range sts.Replicas {
			replicas = append(replicas, regions.ReplicaID{Cluster: s.name, Pool: sts.Name, Ordinal: ordinal})
		}
	}
	for _, name := range names {
		statefulSets = append(statefulSets, regions.ObjectRef{
			APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: s.spec.Namespace,
			Name: name,
		})
	}
	for _, pod := range s.state.AllPods() {
		if !slices.Contains(replicas, pod.ID) { // orphaned by the user or by an interrupted run
			replicas = append(replicas, pod.ID)
		}
	}
	return statefulSets, replicas
}

// deleteAllObjects deletes the remaining objects that quorate created, except those that hold data.
func (b *planBuilder) deleteAllObjects(ps *planState) {
	before := b.chainTail
	var removed []string
	for _, s := range ps.clusters {
		noteUnownedInventory(b, s, s.state.Stored.Inventory)
		refs := s.objectsToUninstall(b.plan.Deployment)
		slices.SortFunc(refs, regions.ObjectRef.Compare)
		refs = slices.Compact(refs)
		if len(refs) == 0 {
			continue
		}
		b.listAsDeleted(s, refs)
		removed = append(removed, b.addStep(Step{
			ID: s.name + "/retire", Kind: KindPrune, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Delete %s from %s", texts.Count(len(refs), "object"), s.name), Payload: Payload{Objects: refs},
		}, before...))
	}
	if len(removed) > 0 {
		b.chainTail = removed
	}
}

func (s *targetCluster) objectsToUninstall(deployment string) []regions.ObjectRef {
	return slices.DeleteFunc(slices.Concat(s.ownedObjects(deployment, s.state.Stored.Inventory), dnsServerAccessObjects(deployment, s)),
		isNeverPruned(deployment))
}

// dnsServerAccessObjects returns the in-cluster DNS server's credentials and RBAC objects, which are not part of the overlay.
func dnsServerAccessObjects(deployment string, s *targetCluster) []regions.ObjectRef {
	dnsServer := s.state.DNSServer
	if dnsServer == nil {
		return nil
	}
	var out []regions.ObjectRef
	for receiver := range dnsServer.Accounts {
		for _, object := range regions.PerClusterDNSAccountRBAC(deployment, s.spec.Namespace, receiver) {
			out = append(out, RefOf(object))
		}
	}
	// The Secret can exist without a token, for example after a recovery to one cluster.
	hasTokens := slices.ContainsFunc(dnsServer.Credentials, func(c regions.Credential) bool { return c.Account != "" })
	if !hasTokens && !dnsServer.Exists && dnsServer.Account == "" {
		return out
	}
	for _, object := range regions.CredentialStatusRBAC(deployment, s.spec.Namespace) {
		out = append(out, RefOf(object))
	}
	for _, kind := range []string{"ConfigMap", "Secret"} {
		out = append(out, regions.ObjectRef{
			APIVersion: "v1", Kind: kind, Namespace: s.spec.Namespace, Name: regions.CredentialsSecretName(deployment),
		})
	}
	return out
}

// deleteAllData deletes the state ConfigMap last, so that an interrupted command can be re-run.
func (b *planBuilder) deleteAllData(ps *planState) {
	before := b.chainTail
	for _, s := range ps.clusters {
		var refs []regions.ObjectRef
		add := func(kind, namespace, name string) {
			refs = append(refs, regions.ObjectRef{APIVersion: "v1", Kind: kind, Namespace: namespace, Name: name})
		}
		retained := b.deletableVolumes(s)
		var volumes []VolumeToDelete
		for _, pvc := range s.state.PVCs {
			if !slices.ContainsFunc(retained, func(k regions.RetainedVolume) bool { return k.PVC == pvc.Name && k.UID == pvc.UID }) {
				add("PersistentVolumeClaim", s.spec.Namespace, pvc.Name)
				volumes = append(volumes, ps.replicaVolume(s, pvc)...)
			}
		}
		pvcs, before := len(refs), before
		if len(retained) > 0 {
			before = []string{b.deleteRetainedPVCs(ps, s.name+"/discard", retained, before...)}
		}
		if s.mayHaveCertificates() {
			add("Secret", s.spec.Namespace, regions.CertificatesName(b.plan.Deployment))
			add("ConfigMap", s.spec.Namespace, regions.CertificatesName(b.plan.Deployment))
			for _, name := range certificates.CertManagerSecretNames(ps.Topology) { // they outlive their Certificates and contain keys
				add("Secret", s.spec.Namespace, name)
			}
		}
		for _, name := range ps.sharedSecretsIn(s) {
			add("Secret", s.spec.Namespace, name)
		}
		if list := s.state.MemberList; list != nil && list.ResourceVersion != "" {
			add("ConfigMap", s.spec.Namespace, regions.MemberListName(b.plan.Deployment))
		}
		if s.state.Stored.Exists || len(retained)+len(volumes) > 0 { // deleting volumes creates a state ConfigMap
			add("ConfigMap", s.spec.Namespace, regions.StateConfigMapName(b.plan.Deployment))
		}
		if len(refs) == 0 {
			continue
		}
		b.listAsDeleted(s, refs)
		b.addStep(Step{
			ID: s.name + "/erase", Kind: KindDeleteData, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Delete the data in %s (%s)", s.name, texts.Count(pvcs, "PVC")),
			Why:     "the data can only be recovered from a backup",
			Payload: Payload{Objects: refs, Discards: volumes},
		}, before...)
	}
}

func (s *targetCluster) mayHaveCertificates() bool {
	c := s.state.Certificates
	return c != nil && (s.state.Stored.Exists || c.Trusted != "" || len(c.Chains) > 0)
}

func (b *planBuilder) listAsDeleted(s *targetCluster, refs []regions.ObjectRef) {
	for _, ref := range refs {
		b.plan.Objects = append(b.plan.Objects, ObjectChange{Cluster: s.name, Object: ref, Action: ActionDelete})
	}
}
