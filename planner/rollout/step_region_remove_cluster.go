package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// ClusterCleaner deletes the objects of a removed cluster that are in no overlay. Each method is idempotent, and returns notes on what
// remains.
type ClusterCleaner interface {
	// DeleteDNSServer deletes the cluster's copy of the CA key, after verifying that a remaining cluster has the same key.
	DeleteDNSServer(ctx context.Context, cluster string) (notes []string, err error)
	// EndLeases deletes the cluster's Leases, except those with a different holder.
	EndLeases(ctx context.Context, cluster, holder string) (notes []string, err error)
	// EndAccess deletes the ServiceAccount with which the removed cluster's DNS server watches another cluster.
	EndAccess(ctx context.Context, cluster, removed string) (notes []string, err error)
}

// cleanUpClusterStep deletes what quorate created in a removed cluster. The state ConfigMap goes last, because the next plan has this
// step as long as it exists.
type cleanUpClusterStep struct{ stepBase }

func (w cleanUpClusterStep) performStep(ctx context.Context) error {
	if err := w.run.lock.requireOutsideLockQuorum(w.step.Cluster); err != nil {
		return err
	}
	seen, err := w.waitUntilClusterEmpty(ctx)
	if err != nil {
		return err
	}
	if err := w.journalIntent(ctx, w.step.Summary, seen); err != nil {
		return err
	}
	if err := w.deleteObjects(ctx, seen.states[w.step.Cluster]); err != nil {
		if w.isTombstoned() {
			return withHintIfDenied(err, hintIfDeleteDenied)
		}
		return withHintIfDenied(err, hintIfDeleteDenied+". To keep the cluster instead, add "+w.step.Cluster+" back to the topology and "+
			"run "+
			"`quorate apply`")
	}
	if w.run.Topology.IssuesCertificates() && !sharesKubernetesCluster(seen, w.run.Topology, w.step.Cluster) {
		if err := w.noteLeftovers(w.run.Cleaner.DeleteDNSServer(ctx, w.step.Cluster)); err != nil {
			return err
		}
	}
	if err := w.deleteLeases(ctx); err != nil {
		return err
	}
	return withHintIfDenied(w.deleteStateConfigMap(ctx), hintIfDeleteDenied)
}

// isTombstoned reports whether the cluster was removed earlier. It is then not part of the run's topology or lock.
func (w cleanUpClusterStep) isTombstoned() bool { return w.step.Payload.Tombstone != nil }

func (w cleanUpClusterStep) deleteLeases(ctx context.Context) error {
	if w.isTombstoned() {
		return w.deleteTombstonedLeases(ctx)
	}
	w.run.releaseEvictionBlock(ctx) // the renewal still includes this cluster
	w.run.lock.retireLease(ctx, w.run.Clock, w.step.Cluster)
	return w.noteLeftovers(w.run.Cleaner.EndLeases(ctx, w.step.Cluster, w.run.Run))
}

// waitUntilClusterEmpty waits until the cluster has no pods of replicas and no DNS record.
func (w cleanUpClusterStep) waitUntilClusterEmpty(ctx context.Context) (seen clusterSnapshot, err error) {
	clusters := w.run.activeClusters()
	if w.isTombstoned() {
		clusters = append(clusters, w.step.Cluster)
	}
	err = w.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: w.waitTimeout(), pollInterval: dnsServerPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			var err error
			if seen, err = w.run.observeAll(ctx, clusters); err != nil {
				return nil, err
			}
			state := seen.states[w.step.Cluster]
			// The PVC of a removed read replica counts as retained only once its pod has terminated.
			isStoppingReaders := len(planner.ExpectedReplicas(state)) == 0 && len(state.AllPods()) > len(state.MemberPods())
			if !isStoppingReaders && w.hasReplicas(state) {
				return nil, stalePlanError("cannot remove cluster " + state.Cluster + ": replicas or their PVCs have reappeared in it")
			}
			if len(state.AllPods()) > 0 {
				return []string{"pod " + state.AllPods()[0].ID.String() + " to terminate"}, nil
			}
			return w.describeRemainingDNSRecord(ctx), nil
		},
	})
	return seen, err
}

// hasReplicas ignores the membership changes that a tombstoned cluster has recorded, because none of its replicas is a member.
func (w cleanUpClusterStep) hasReplicas(state regions.ClusterState) bool {
	if w.isTombstoned() {
		return len(planner.ExpectedReplicas(state))+len(planner.ReplicaVolumes(state, w.run.Now())) > 0
	}
	return len(planner.ExpectedReplicas(state))+len(regions.PendingMembershipChanges(state))+len(regions.ReplicasWithPVCs(state,
		w.run.Topology.PoolNames())) > 0
}

func (w cleanUpClusterStep) describeRemainingDNSRecord(ctx context.Context) []string {
	if w.isTombstoned() {
		return nil // the DNS servers may no longer know the cluster
	}
	switch answer, err := w.run.DNS.Lookup(ctx, dns.ClusterName(w.run.Topology.Spec.DNS.Zone, w.step.Cluster)); {
	case err != nil:
		return []string{fmt.Sprintf("the DNS record of cluster %s to be removed: %v", w.step.Cluster, err)}
	case len(answer) > 0:
		return []string{"the DNS record of cluster " + w.step.Cluster + " to be removed"}
	}
	return nil
}

func (w cleanUpClusterStep) stateConfigMapRef() regions.ObjectRef {
	declared, _ := w.run.Topology.ClusterByName(w.step.Cluster)
	if w.isTombstoned() {
		declared.Namespace = w.step.Payload.Tombstone.Namespace
	}
	name := regions.StateConfigMapName(w.run.plan.Deployment)
	return regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: declared.Namespace, Name: name}
}

// deleteObjects deletes everything but the state ConfigMap, and waits until it is gone, including StatefulSets that an earlier run
// deleted.
func (w cleanUpClusterStep) deleteObjects(ctx context.Context, state regions.ClusterState) error {
	refs, last := splitScheduleRemains(w.run.plan.Deployment,
		lists.Difference(w.step.Payload.Objects, []regions.ObjectRef{w.stateConfigMapRef()}))
	for _, ref := range refs {
		var err error
		if ref.IsBuiltinKind("StatefulSet") {
			err = w.deleteEmptyStatefulSet(ctx, ref.Name)
		} else {
			err = deleteDataStep(w).deleteObject(ctx, ref)
		}
		if err != nil {
			return err
		}
	}
	for _, name := range state.Terminating {
		refs = append(refs, regions.ObjectRef{
			APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: w.stateConfigMapRef().Namespace,
			Name: name,
		})
	}
	if err := w.waitForDeletion(ctx, refs...); err != nil {
		return err
	}
	return w.deleteScheduleRemains(ctx, last)
}

// deleteEmptyStatefulSet fails if the StatefulSet has replicas. Any PVCs that it would cascade to have been renamed or deleted by now.
func (w cleanUpClusterStep) deleteEmptyStatefulSet(ctx context.Context, name string) error {
	clusters := []string{w.step.Cluster}
	return w.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: w.waitTimeout(), pollInterval: guardPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := w.run.observeAll(ctx, clusters)
			sts := planner.FindStatefulSet(seen.states[w.step.Cluster], name)
			if err != nil || sts == nil {
				return nil, err
			}
			if sts.Replicas > 0 {
				return nil, fmt.Errorf("another client has scaled StatefulSet %s/%s up again", w.step.Cluster, name)
			}
			if err := w.run.Destroyer.DeleteStatefulSet(ctx, w.step.Cluster, *sts); err != nil {
				return pendingIfRetryable(fmt.Errorf("cannot delete StatefulSet %s in %s: %w", name, w.step.Cluster, err), w.step.Cluster)
			}
			return nil, w.journalWrite("StatefulSet/"+name, "")
		},
	})
}

// deleteStateConfigMap keeps a minimal ConfigMap if PVCs were retained under their original names, because a re-added cluster would
// otherwise start replicas on them. The same goes for retained PVs without a PVC, which nothing else in the namespace names.
func (w cleanUpClusterStep) deleteStateConfigMap(ctx context.Context) error {
	state, err := w.run.Retention.Find(ctx, w.step.Cluster)
	if err != nil {
		return fmt.Errorf("cannot list the retained PVs in %s: %w", w.step.Cluster, err)
	}
	isLeft := func(k regions.RetainedVolume) bool { return k.HasReplicaName }
	if !state.Stored.Exists || len(state.Retained) == 0 && !slices.ContainsFunc(state.RetainedPVCs, isLeft) {
		return deleteDataStep(w).deleteObjectsAndWait(ctx, []regions.ObjectRef{w.stateConfigMapRef()})
	}
	err = w.run.State.Update(ctx, w.step.Cluster, func(r *regions.StateConfigMap) error {
		*r = regions.StateConfigMap{
			Exists: r.Exists, Epoch: r.Epoch, Runs: r.Runs, Topologies: r.Topologies, RetainedInPlace: r.RetainedInPlace,
			Retained: r.Retained,
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot clear the state ConfigMap in %s: %w", w.step.Cluster, err)
	}
	return w.journalWrite(w.stateConfigMapRef().String(), "")
}

// sharesKubernetesCluster reports whether a remaining cluster is another namespace of the same Kubernetes cluster. The two then share the
// CA key.
func sharesKubernetesCluster(v clusterSnapshot, t *regions.Topology, removed string) bool {
	uid := v.states[removed].UID
	return slices.ContainsFunc(regions.ClusterNames(regions.WithoutRemovedClusters(t)), func(name string) bool {
		if state, read := v.states[name]; read {
			return state.UID == uid
		}
		return slices.ContainsFunc(v.sortedStates(), func(s regions.ClusterState) bool { return s.Stored.Clusters[name] == uid })
	})
}

// noteLeftovers takes the result of a Withdrawal method. It emits a note for each object that was not deleted, and returns the error.
func (b stepBase) noteLeftovers(notes []string, err error) error {
	for _, text := range notes {
		b.run.emitEvent(Event{Type: EventNote, Cluster: b.step.Cluster, Message: text})
	}
	return err
}

// deregisterClusterStep removes a cluster from the other state ConfigMaps. Once a majority has dropped it, no plan finds it, so its
// tokens are revoked and its tombstone is written first.
type deregisterClusterStep struct{ stepBase }

func (f deregisterClusterStep) performStep(ctx context.Context) error {
	seen, err := f.run.observeAll(ctx, f.run.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot read the remaining clusters: %w", err)
	}
	if err := f.journalIntent(ctx, f.step.Summary, seen); err != nil {
		return err
	}
	registeredIn := slices.DeleteFunc(f.run.activeClusters(), func(cluster string) bool {
		return seen.states[cluster].Stored.Clusters[f.step.Cluster] == ""
	})
	for _, cluster := range registeredIn {
		if f.run.Topology.InClusterDNSServer() == nil || regions.IsClusterBeingRemoved(f.run.Topology, cluster) {
			continue
		}
		if err := f.noteLeftovers(f.run.Cleaner.EndAccess(ctx, cluster, f.step.Cluster)); err != nil {
			return err
		}
	}
	if err := f.recordTombstones(ctx, seen); err != nil {
		return err
	}
	if err := f.recordRemovedCluster(ctx, seen); err != nil {
		return err
	}
	for _, cluster := range registeredIn {
		if err := f.run.State.Update(ctx, cluster,
			func(r *regions.StateConfigMap) error { r.ForgetCluster(f.step.Cluster); return nil }); err != nil {
			return fmt.Errorf("cannot remove the cluster from the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// recordRemovedCluster records the cluster's retained PVs in every remaining cluster, before any of them drops it. It also copies the
// earlier entries that a majority has, so that they survive when clusters are replaced one by one.
func (f deregisterClusterStep) recordRemovedCluster(ctx context.Context, seen clusterSnapshot) error {
	known, _ := regions.RecordedClusterRemovals(seen.sortedStates())
	removed, read, err := f.readRemovedCluster(ctx, seen)
	switch {
	case err != nil:
		return err
	case len(removed.Volumes) > 0, !read && !slices.ContainsFunc(known, removed.IsSameCluster):
		known = known.WithClusters(removed)
	case len(known) == 0:
		return nil
	}
	for _, cluster := range f.run.activeClusters() {
		if !seen.states[cluster].Stored.Exists {
			continue
		}
		err := f.run.State.Update(ctx, cluster,
			func(r *regions.StateConfigMap) error { r.Removed = r.Removed.WithClusters(known...); return nil })
		if err != nil {
			return fmt.Errorf("cannot record the retained PVs of %s in %s: %w", f.step.Cluster, cluster, err)
		}
	}
	return nil
}

// readRemovedCluster describes the removed cluster. read is false if it was not cleaned up, so that its retained PVs are unknown.
func (f deregisterClusterStep) readRemovedCluster(ctx context.Context, seen clusterSnapshot) (removed regions.ClusterRemovalRecord,
	read bool, err error,
) {
	planned := planner.RemovedClusterView{Name: f.step.Cluster}
	if at := slices.IndexFunc(f.run.plan.RemovedClusters,
		func(l planner.RemovedClusterView) bool { return l.Name == f.step.Cluster }); at >= 0 {
		planned = f.run.plan.RemovedClusters[at]
	}
	removed = regions.ClusterRemovalRecord{
		Name: f.step.Cluster, Context: planned.Context, Namespace: planned.Namespace,
		UID: f.recordedUID(planned, seen),
	}
	if planned.LeavesTombstone() {
		return removed, false, nil
	}
	state, err := f.run.Retention.Find(ctx, f.step.Cluster)
	if err != nil && planned.Untouched == "" {
		return removed, false, fmt.Errorf("cannot list the retained PVs in %s: %w", f.step.Cluster, err)
	}
	if read = err == nil && state.UID == removed.UID; read {
		for _, disk := range regions.AllRetainedVolumes(state) {
			removed.Volumes = append(removed.Volumes, disk.Ref())
		}
	}
	return removed, read, nil
}
