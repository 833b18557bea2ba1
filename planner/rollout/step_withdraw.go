package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Withdrawal deletes the objects of a removed cluster that are in no overlay. Each method is idempotent, and returns notes on what
// remains.
type Withdrawal interface {
	// EndAuthority deletes the cluster's copy of the CA key, after verifying that a remaining cluster has the same key.
	EndAuthority(ctx context.Context, cluster string) (stays []string, err error)
	// EndLeases deletes the cluster's Leases, except those with a different holder.
	EndLeases(ctx context.Context, cluster, holder string) (stays []string, err error)
	// EndAccess deletes the ServiceAccount with which the removed cluster's DNS server watches another cluster.
	EndAccess(ctx context.Context, cluster, leaver string) (stays []string, err error)
}

// withdrawStep deletes what quorate created in a removed cluster. The state ConfigMap goes last, because the next plan has this step as
// long as it exists.
type withdrawStep struct{ stepBase }

func (w withdrawStep) perform(ctx context.Context) error {
	if err := w.lock.doesWithout(w.step.Cluster); err != nil {
		return err
	}
	seen, err := w.deserted(ctx)
	if err != nil {
		return err
	}
	if err := w.intend(w.step.Summary, seen); err != nil {
		return err
	}
	if err := w.deleteObjects(ctx, seen.states[w.step.Cluster]); err != nil {
		return ifDenied(err, nextIfDeleteDenied+". To keep the cluster instead, add "+w.step.Cluster+" back to the topology and run "+
			"`quorate apply`")
	}
	if w.Topology.IssuesCertificates() && !sharesCluster(seen, w.Topology, w.step.Cluster) {
		if err := w.noteLeftovers(w.Withdrawal.EndAuthority(ctx, w.step.Cluster)); err != nil {
			return err
		}
	}
	w.releaseEvictions(ctx) // the renewal still includes this cluster
	w.lock.letGo(ctx, w.Clock, w.step.Cluster)
	if err := w.noteLeftovers(w.Withdrawal.EndLeases(ctx, w.step.Cluster, w.Run)); err != nil {
		return err
	}
	return ifDenied(w.endRecord(ctx, seen.states[w.step.Cluster]), nextIfDeleteDenied)
}

// deserted waits until the cluster has no pods of replicas and no DNS record.
func (w withdrawStep) deserted(ctx context.Context) (seen view, err error) {
	err = w.waits().poll(ctx, wait{
		clusters: w.clusters(), deadline: w.timeout(), recheck: nameServerRecheck, yields: true,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen = w.observeAll(ctx, w.clusters())
			if missing := seen.silent(w.clusters()); len(missing) > 0 {
				return missing, nil
			}
			state := seen.states[w.step.Cluster]
			if len(planner.Expected(state))+len(regions.Moving(state))+len(regions.Claimed(state, w.Topology.PoolNames())) > 0 {
				return nil, outdated("cannot remove cluster " + state.Cluster + ": replicas or their PVCs have reappeared in it")
			}
			if len(state.Pods) > 0 {
				return []string{"pod " + state.Pods[0].ID.String() + " to terminate"}, nil
			}
			return w.stillNamed(ctx), nil
		},
	})
	return seen, err
}

func (w withdrawStep) stillNamed(ctx context.Context) []string {
	switch answer, err := w.Authority.Lookup(ctx, dns.ClusterName(w.Topology.Spec.DNS.Zone, w.step.Cluster)); {
	case err != nil:
		return []string{fmt.Sprintf("the DNS record of cluster %s to be removed: %v", w.step.Cluster, err)}
	case len(answer) > 0:
		return []string{"the DNS record of cluster " + w.step.Cluster + " to be removed"}
	}
	return nil
}

func (w withdrawStep) record() regions.ObjectRef {
	declared, _ := w.Topology.ClusterByName(w.step.Cluster)
	name := regions.RecordName(w.plan.Deployment)
	return regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: declared.Namespace, Name: name}
}

// deleteObjects deletes everything but the state ConfigMap, and waits until it is gone, including StatefulSets that an earlier run
// deleted.
func (w withdrawStep) deleteObjects(ctx context.Context, state regions.ClusterState) error {
	refs := slices.DeleteFunc(slices.Clone(w.step.Payload.Objects), func(ref regions.ObjectRef) bool { return ref == w.record() })
	for _, ref := range refs {
		var err error
		if ref.Is("StatefulSet") {
			err = w.endSet(ctx, ref.Name)
		} else {
			err = eraseStep(w).deleteObject(ctx, ref)
		}
		if err != nil {
			return err
		}
	}
	for _, name := range state.Ending {
		refs = append(refs, regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: w.record().Namespace, Name: name})
	}
	return w.awaitDeleted(ctx, refs...)
}

// endSet fails if the StatefulSet has replicas. Any PVCs that it would cascade to have been renamed or deleted by now.
func (w withdrawStep) endSet(ctx context.Context, name string) error {
	there := []string{w.step.Cluster}
	return w.waits().poll(ctx, wait{
		clusters: there, deadline: w.timeout(), recheck: guardRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := w.observeAll(ctx, there)
			set := planner.FindSet(seen.states[w.step.Cluster], name)
			if missing := seen.silent(there); len(missing) > 0 || set == nil {
				return missing, nil
			}
			if set.Replicas > 0 {
				return nil, fmt.Errorf("another client has scaled StatefulSet %s/%s up again", w.step.Cluster, name)
			}
			if err := w.Removal.End(ctx, w.step.Cluster, *set); err != nil {
				return retryChanged(fmt.Errorf("cannot delete StatefulSet %s in %s: %w", name, w.step.Cluster, err), w.step.Cluster)
			}
			return nil, w.wrote("StatefulSet/"+name, "")
		},
	})
}

// endRecord keeps a minimal ConfigMap if PVCs were retained under their original names, because a re-added cluster would otherwise start
// replicas on them. The same goes for retained PVs without a PVC, which nothing else in the namespace names.
func (w withdrawStep) endRecord(ctx context.Context, state regions.ClusterState) (err error) {
	if w.Retention != nil {
		if state, err = w.Retention.Find(ctx, w.step.Cluster); err != nil {
			return fmt.Errorf("cannot list the retained PVs in %s: %w", w.step.Cluster, err)
		}
	}
	if len(state.Retained) == 0 && !slices.ContainsFunc(state.Kept, func(k regions.KeptDisk) bool { return k.Left }) {
		return eraseStep(w).deleteAll(ctx, []regions.ObjectRef{w.record()})
	}
	err = w.Records.Update(ctx, w.step.Cluster, func(r *regions.Record) error {
		*r = regions.Record{Exists: r.Exists, Epoch: r.Epoch, Runs: r.Runs, Topologies: r.Topologies, Left: r.Left, Retained: r.Retained}
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot clear the state ConfigMap in %s: %w", w.step.Cluster, err)
	}
	return w.wrote(w.record().String(), "")
}

// sharesCluster reports whether a remaining cluster is another namespace of the same Kubernetes cluster. The two then share the CA key.
func sharesCluster(v view, t *regions.Topology, leaver string) bool {
	return slices.ContainsFunc(v.all(), func(s regions.ClusterState) bool {
		return s.UID == v.states[leaver].UID && !regions.Leaves(t, s.Cluster)
	})
}

// noteLeftovers takes the result of a Withdrawal method. It emits a note for each object that was not deleted, and returns the error.
func (b stepBase) noteLeftovers(notes []string, err error) error {
	for _, text := range notes {
		b.emit(Event{Type: EventNote, Cluster: b.step.Cluster, Message: text})
	}
	return err
}

// forgetStep removes a cluster from the other state ConfigMaps. Once a majority has dropped it, no plan finds it, so its tokens are
// revoked first.
type forgetStep struct{ stepBase }

func (f forgetStep) perform(ctx context.Context) error {
	seen := f.observeAll(ctx, f.clusters())
	if err := seen.firstError(); err != nil {
		return fmt.Errorf("cannot read the remaining clusters: %w", err)
	}
	if err := f.intend(f.step.Summary, seen); err != nil {
		return err
	}
	knowing := slices.DeleteFunc(f.clusters(), func(cluster string) bool {
		return seen.states[cluster].Record.Clusters[f.step.Cluster] == ""
	})
	for _, cluster := range knowing {
		if f.Topology.NameServerInCluster() == nil || regions.Leaves(f.Topology, cluster) {
			continue
		}
		if err := f.noteLeftovers(f.Withdrawal.EndAccess(ctx, cluster, f.step.Cluster)); err != nil {
			return err
		}
	}
	if err := f.recordRemoved(ctx, seen); err != nil {
		return err
	}
	for _, cluster := range knowing {
		if err := f.Records.Update(ctx, cluster, func(r *regions.Record) error { r.Forget(f.step.Cluster); return nil }); err != nil {
			return fmt.Errorf("cannot remove the cluster from the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// recordRemoved records the cluster's retained PVs in every remaining cluster, before any of them drops it. It also copies the earlier
// entries that a majority has, so that they survive when clusters are replaced one by one.
func (f forgetStep) recordRemoved(ctx context.Context, seen view) error {
	if f.Retention == nil {
		return nil
	}
	known, _ := regions.RemovedClustersOf(seen.all())
	removed, read, err := f.readRemoved(ctx, seen)
	switch {
	case err != nil:
		return err
	case len(removed.Volumes) > 0, !read && !slices.ContainsFunc(known, removed.Is):
		known = known.With(removed)
	case len(known) == 0:
		return nil
	}
	for _, cluster := range f.clusters() {
		if !seen.states[cluster].Record.Exists {
			continue
		}
		err := f.Records.Update(ctx, cluster, func(r *regions.Record) error { r.Removed = r.Removed.With(known...); return nil })
		if err != nil {
			return fmt.Errorf("cannot record the retained PVs of %s in %s: %w", f.step.Cluster, cluster, err)
		}
	}
	return nil
}

// readRemoved describes the removed cluster. read is false if it is unreachable, so that its retained PVs are unknown.
func (f forgetStep) readRemoved(ctx context.Context, seen view) (removed regions.RemovedCluster, read bool, err error) {
	var leaver planner.LeaverView
	if at := slices.IndexFunc(f.plan.Leavers, func(l planner.LeaverView) bool { return l.Name == f.step.Cluster }); at >= 0 {
		leaver = f.plan.Leavers[at]
	}
	removed = regions.RemovedCluster{
		Name: f.step.Cluster, Context: leaver.Context, Namespace: leaver.Namespace,
		UID: regions.Dropped(regions.Staying(f.Topology), seen.all())[f.step.Cluster],
	}
	if leaver.Untouched != "" && slices.Contains(f.plan.Without, leaver.Region) {
		return removed, false, nil
	}
	state, err := f.Retention.Find(ctx, f.step.Cluster)
	if err != nil && leaver.Untouched == "" {
		return removed, false, fmt.Errorf("cannot list the retained PVs in %s: %w", f.step.Cluster, err)
	}
	if read = err == nil && state.UID == removed.UID; read {
		for _, disk := range regions.AllRetained(state) {
			removed.Volumes = append(removed.Volumes, disk.Disk())
		}
	}
	return removed, read, nil
}
