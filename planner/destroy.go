package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// BuildDestroy builds the plan that terminates all replicas and deletes every object that quorate created. The PVCs, the state ConfigMap,
// the member list and the certificates are kept, so that an apply restores the same database. With deleteData they are deleted too,
// including retained PVCs.
func BuildDestroy(in Input, data bool) *Plan {
	for _, region := range in.Topology.Spec.Regions {
		in.Returns = append(in.Returns, region.Name) // evacuated regions are included
	}
	pic := newPicture(in)
	for _, s := range pic.sites {
		s.destroyed = true
	}
	return write(pic, []operation{listClusters, refuseWrongClusters, func(pic *picture, d *draft) {
		d.plan.Destroys = true
		noteDropped(pic, d)
		refuseDestroy(pic, d, data)
		if len(d.plan.Refusals) > 0 {
			return
		}
		d.stopAll(pic)
		d.removeAll(pic)
		if data {
			d.eraseAll(pic)
			noteRemovedClusters(pic, d)
		}
		d.makeRoomForLocks(pic)
	}})
}

// BeforeDestroy returns the conditions, as clauses, that a destroy must wait for: the deletion of terminating namespaces, for example
// after an interrupted destroy. It returns nil if waiting does not help.
func BeforeDestroy(in Input) []string {
	p := BuildDestroy(in, true)
	if going := p.NamespacesGoing(); len(going) > 0 && len(p.Mute()) == 0 && len(p.Refusals) == 1 {
		return []string{"the namespace in " + strings.Join(going, ", ") + " is fully deleted"}
	}
	return nil
}

// makeRoomForLocks recreates deleted namespaces, because the run needs a Lease in every cluster.
func (d *draft) makeRoomForLocks(pic *picture) {
	if len(d.plan.Steps) == 0 {
		return
	}
	for _, s := range pic.sites {
		refs := slices.DeleteFunc(s.desiredRefs(), func(r regions.ObjectRef) bool {
			return !r.Is("Namespace") || r.Name != s.cluster.Namespace
		})
		if s.state.NamespaceExists || len(refs) == 0 {
			continue
		}
		d.add(Step{
			ID: s.name + "/namespace", Kind: KindNamespace, Cluster: s.name, Region: s.region,
			Summary: namespaceSummary(s, refs), Why: "the namespace is missing, and the deployment lock (a Lease) needs it",
			Payload: Payload{Objects: refs},
		})
	}
}

// refuseDestroy refuses if a cluster is unavailable, or if deleting a StatefulSet would delete PVCs that should be kept.
func refuseDestroy(pic *picture, d *draft, data bool) {
	if away := pic.away(); len(away) > 0 {
		d.refuse(Refusal{
			Code: "silent-cluster", Cluster: away[0], Message: "cannot delete the deployment from all clusters: " + d.plan.whyAway(),
			Hint: pic.destroyUnavailableHint(d.plan),
		})
	}
	if !data {
		refuseDestroyedDisks(pic, d)
	}
	for _, p := range pic.pools() {
		if p.live != nil && p.live.TakesClaims && !data {
			d.refuse(Refusal{
				Code: "volumes-go", Cluster: p.site.name,
				Message: fmt.Sprintf("%s: cannot uninstall the database and keep its data: deleting StatefulSet %s would also delete "+
					"its PVCs (persistentVolumeClaimRetentionPolicy.whenDeleted)", p.site.name, p.name),
				Hint: "to keep the data, set whenDeleted to Retain and run `quorate apply` first. To delete the data too, run `quorate " +
					"destroy --delete-data " + d.plan.Deployment + "`",
			})
		}
	}
}

func (pic *picture) destroyUnavailableHint(p *Plan) string {
	if going := p.NamespacesGoing(); len(going) > 0 && len(p.Mute()) == 0 {
		c, _ := pic.Topology.ClusterByName(going[0])
		return fmt.Sprintf("re-run the command, which waits for the namespace deletion. If the deletion is stuck, see why: kubectl "+
			"--context %s describe namespace %s", ShellWord(c.Context), c.Namespace)
	}
	return "wait until the cluster is reachable. If the cluster is permanently lost, remove it from the topology and lower spec.survive " +
		"to a goal that the remaining clusters can meet. Then re-run the command"
}

// stopAll terminates the replicas in all clusters in parallel. Most databases cannot serve from one remaining cluster, whose replicas
// would wait for the others in vain.
func (d *draft) stopAll(pic *picture) {
	for _, s := range pic.sites {
		refs, replicas := s.toStop()
		if len(refs)+len(replicas) == 0 {
			continue
		}
		summary := fmt.Sprintf("Terminate %s in %s", replicaCount(len(replicas)), s.name)
		if len(replicas)+len(s.state.StatefulSets) == 0 {
			summary = "Wait for StatefulSet deletion in " + s.name
		}
		for _, name := range s.state.Ending {
			d.note(fmt.Sprintf("%s: StatefulSet %s is already being deleted, and quorate waits for the deletion to finish. If the "+
				"deletion is stuck, check its finalizers: kubectl --context %s -n %s get statefulset %s -o yaml", s.name, name,
				ShellWord(s.cluster.Context), s.cluster.Namespace, name))
		}
		d.goes(s, refs)
		d.last = append(d.last, d.add(Step{
			ID: s.name + "/stop", Kind: KindStop, Cluster: s.name, Region: s.region, Summary: summary,
			Why:     "PVCs are kept unless a later step deletes them",
			Payload: Payload{Objects: refs, Targets: replicas},
		}))
	}
}

// toStop returns the cluster's StatefulSets, including terminating ones, and all running or requested replicas.
func (s *site) toStop() (sets []regions.ObjectRef, replicas []regions.ReplicaID) {
	names := slices.Clone(s.state.Ending)
	for _, set := range s.state.StatefulSets {
		names = append(names, set.Name)
		for ordinal := range set.Replicas {
			replicas = append(replicas, regions.ReplicaID{Cluster: s.name, Pool: set.Name, Ordinal: ordinal})
		}
	}
	for _, name := range names {
		sets = append(sets, regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: s.cluster.Namespace, Name: name})
	}
	for _, pod := range s.state.Pods {
		if !slices.Contains(replicas, pod.ID) { // orphaned by the user or by an interrupted run
			replicas = append(replicas, pod.ID)
		}
	}
	return sets, replicas
}

// removeAll deletes the remaining objects that quorate created, except those that hold data.
func (d *draft) removeAll(pic *picture) {
	before := d.last
	var removed []string
	for _, s := range pic.sites {
		noteStrange(d, s, s.state.Record.Inventory)
		refs := slices.DeleteFunc(slices.Concat(s.owned(s.state.Record.Inventory), nameServerLeftovers(d.plan.Deployment, s)), hasData)
		slices.SortFunc(refs, regions.ObjectRef.Compare)
		refs = slices.Compact(refs)
		if len(refs) == 0 {
			continue
		}
		d.goes(s, refs)
		removed = append(removed, d.add(Step{
			ID: s.name + "/retire", Kind: KindRetire, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Delete %s from %s", count(len(refs), "object"), s.name), Payload: Payload{Objects: refs},
		}, before...))
	}
	if len(removed) > 0 {
		d.last = removed
	}
}

// nameServerLeftovers returns the in-cluster DNS server's credentials and RBAC objects, which are not part of the overlay.
func nameServerLeftovers(deployment string, s *site) []regions.ObjectRef {
	nameServer := s.state.Authority
	if nameServer == nil {
		return nil
	}
	var out []regions.ObjectRef
	for receiver := range nameServer.Accounts {
		for _, object := range regions.HolderObjects(deployment, s.cluster.Namespace, receiver) {
			out = append(out, RefOf(object))
		}
	}
	if !slices.ContainsFunc(nameServer.Credentials, func(c regions.Credential) bool { return c.Account != "" }) {
		return out
	}
	for _, object := range regions.PublisherObjects(deployment, s.cluster.Namespace) {
		out = append(out, RefOf(object))
	}
	for _, kind := range []string{"ConfigMap", "Secret"} {
		out = append(out, regions.ObjectRef{
			APIVersion: "v1", Kind: kind, Namespace: s.cluster.Namespace, Name: regions.CredentialsName(deployment),
		})
	}
	return out
}

// eraseAll deletes the state ConfigMap last, so that an interrupted command can be re-run.
func (d *draft) eraseAll(pic *picture) {
	before := d.last
	for _, s := range pic.sites {
		var refs []regions.ObjectRef
		add := func(kind, namespace, name string) {
			refs = append(refs, regions.ObjectRef{APIVersion: "v1", Kind: kind, Namespace: namespace, Name: name})
		}
		former := d.deletableVolumes(s)
		var volumes []Discard
		for _, claim := range s.state.Claims {
			if !slices.ContainsFunc(former, func(k regions.KeptDisk) bool { return k.Claim == claim.Name && k.UID == claim.UID }) {
				add("PersistentVolumeClaim", s.cluster.Namespace, claim.Name)
				volumes = append(volumes, pic.replicaVolume(s, claim)...)
			}
		}
		claims, before := len(refs), before
		if len(former) > 0 {
			before = []string{d.discard(pic, s.name+"/discard", former, before...)}
		}
		if s.hasCertificates() {
			add("Secret", s.cluster.Namespace, regions.CertificatesName(d.plan.Deployment))
			add("ConfigMap", s.cluster.Namespace, regions.CertificatesName(d.plan.Deployment))
			for _, name := range certificates.FilledByOthers(pic.Topology) { // they outlive their Certificates and contain keys
				add("Secret", s.cluster.Namespace, name)
			}
		}
		if list := s.state.MemberList; list != nil && list.ResourceVersion != "" {
			add("ConfigMap", s.cluster.Namespace, regions.MemberListName(d.plan.Deployment))
		}
		if s.state.Record.Exists || len(former)+len(volumes) > 0 { // deleting volumes creates a state ConfigMap
			add("ConfigMap", s.cluster.Namespace, regions.RecordName(d.plan.Deployment))
		}
		if len(refs) == 0 {
			continue
		}
		d.goes(s, refs)
		d.add(Step{
			ID: s.name + "/erase", Kind: KindErase, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Delete the data in %s (%s)", s.name, count(claims, "PVC")),
			Why:     "the data can only be recovered from a backup",
			Payload: Payload{Objects: refs, Discards: volumes},
		}, before...)
	}
}

func (s *site) hasCertificates() bool {
	c := s.state.Certificates
	return c != nil && (s.state.Record.Exists || c.Trusted != "" || len(c.Chains) > 0)
}

func (d *draft) goes(s *site, refs []regions.ObjectRef) {
	for _, ref := range refs {
		d.plan.Objects = append(d.plan.Objects, ObjectChange{Cluster: s.name, Object: ref, Action: ActionDelete})
	}
}
