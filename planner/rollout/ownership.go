package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// recordOwnership writes the union of the old and the new inventory before
// anything is applied, so that a crash orphans nothing.
func (a applyStep) recordOwnership(ctx context.Context) error {
	v := a.observeAll(ctx, a.clusters())
	if err := v.firstError(); err != nil {
		return fmt.Errorf("cannot identify the clusters: %w", err)
	}
	founded, err := databaseOf(v)
	if err != nil {
		return err
	}
	declared, _ := a.Topology.ClusterByName(a.step.Cluster)
	desired := a.Desired[a.step.Cluster]
	err = a.Records.Update(ctx, a.step.Cluster, func(r *regions.Record) error {
		r.Inventory = union(planner.Owned(r.Inventory, declared.Namespace, desired), desired)
		r.Database.Slots, r.Database.Zone = a.Slots, a.Topology.Spec.DNS.Zone
		r.Database.Released = stillReleased(v.states[a.step.Cluster], r.Database.Released)
		if regions.Emptied(a.Topology, a.step.Cluster, v.all()) {
			returning{a.execution, a.step.Cluster}.begins(r)
		}
		if founded != "" {
			r.Database.ClusterID = founded
		}
		if a.plan.Promise.InForce && r.Database.Installed == "" {
			r.Database.Installed = a.Run
		}
		if !a.plan.Promise.InForce {
			r.Database.Unverified = a.Run // until it is installed; otherwise the next run might find nothing to do
		}
		for _, name := range planner.Strangers(a.Topology, *r, regions.Dropped(a.Topology, v.all())) {
			r.Forget(name)
		}
		return pin(r, v)
	})
	if err != nil {
		return fmt.Errorf("cannot record the managed objects in the state ConfigMap in %s: %w", a.step.Cluster, err)
	}
	return nil
}

// introduce writes the inventory of the clusters that the run adds, before any other state ConfigMap lists them. Otherwise such a cluster
// would appear to have lost its replicas, which would count as down ([regions.Emptied]).
func (x *execution) introduce(ctx context.Context) error {
	creates := func(o planner.ObjectChange) bool {
		return o.Action == planner.ActionCreate && o.Object.Is("StatefulSet")
	}
	if !x.plan.Promise.InForce || !slices.ContainsFunc(x.plan.Objects, creates) {
		return nil
	}
	v := stepBase{execution: x}.observeAll(ctx, x.clusters())
	if err := v.firstError(); err != nil {
		return fmt.Errorf("cannot identify the clusters: %w", err)
	}
	for _, state := range v.all() {
		if !state.Empty() || regions.Emptied(x.Topology, state.Cluster, v.all()) {
			continue
		}
		detail := "record that cluster " + state.Cluster + " is new"
		if err := x.Journal.Append(journal.Entry{Event: journal.StepIntended, Step: "new", Detail: detail}); err != nil {
			return err
		}
		err := x.Records.Update(ctx, state.Cluster, func(r *regions.Record) error {
			r.Inventory = union(r.Inventory, x.Desired[state.Cluster])
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s: %w", detail, err)
		}
		if err := x.Journal.Append(journal.Entry{Event: journal.StepDone, Step: "new"}); err != nil {
			return err
		}
	}
	return nil
}

// pin pins the UID of each cluster, so that a kubeconfig context that points elsewhere is detected. The previous UID of a rebuilt cluster
// counts as outdated, even if this state ConfigMap has not recorded the rebuild.
func pin(r *regions.Record, v view) error {
	r.Clusters = maps.Clone(r.Clusters)
	if r.Clusters == nil {
		r.Clusters = map[string]string{}
	}
	states := v.all()
	telling := slices.DeleteFunc(slices.Clone(states), func(s regions.ClusterState) bool { return len(s.Record.Rebuilt) == 0 })
	for cluster, state := range v.states {
		word := regions.RebuiltNow(cluster, telling)
		if pinned := r.Clusters[cluster]; pinned != "" && pinned != state.UID && !word.Replaces(pinned, state.UID) &&
			!regions.Identified(cluster, state.UID, states) {
			return fmt.Errorf("cluster %s is recorded with UID %s, but its kubeconfig context now points to a cluster with UID %s. If "+
				"the context is wrong, correct it. If the cluster was rebuilt, run `quorate plan`", cluster, pinned, state.UID)
		}
		r.Clusters[cluster] = state.UID
		if word.UID == state.UID && word.UID != "" {
			keepWord(r, cluster, word)
		}
	}
	return nil
}

func union(owned []regions.ObjectRef, desired []map[string]any) []regions.ObjectRef {
	out := slices.Clone(owned)
	for _, object := range desired {
		out = append(out, planner.RefOf(object))
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return slices.Compact(out)
}
