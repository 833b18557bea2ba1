package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// recordInventory writes the union of the old and the new inventory before
// anything is applied, so that a crash orphans nothing.
func (a applyStep) recordInventory(ctx context.Context) error {
	v, err := a.run.observeAll(ctx, a.run.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot identify the clusters: %w", err)
	}
	clusterID, err := recordedClusterID(v)
	if err != nil {
		return err
	}
	declared, _ := a.run.Topology.ClusterByName(a.step.Cluster)
	desired := a.run.Desired[a.step.Cluster]
	err = a.run.State.Update(ctx, a.step.Cluster, func(r *regions.StateConfigMap) error {
		r.Inventory = mergeInventory(planner.OwnedObjects(r.Inventory, a.run.plan.Deployment, declared.Namespace, desired), desired)
		if r.Database.Installed == "" {
			r.Schedules = regions.ScheduleControlToInherit(v.sortedStates())
		}
		r.Schedules.IsRestoredCopy = r.Schedules.IsRestoredCopy || a.run.Topology.HasSchedules() && a.run.plan.RestoresCopy()
		r.Database.Slots, r.Database.Zone = a.run.Slots, a.run.Topology.Spec.DNS.Zone
		r.NonVoting, r.StaleConfig = regions.NonVotingPoolsOf(a.run.Topology), r.StaleConfig.StillRunning(v.states[a.step.Cluster])
		r.Database.Released = stillReleasedPools(v.states[a.step.Cluster], r.Database.Released)
		if regions.IsClusterEmptied(a.run.Topology, a.step.Cluster, v.sortedStates()) {
			emptiedClusterRepair{a.run, a.step.Cluster}.recordExpectedReplicas(r)
		}
		if clusterID != "" {
			r.Database.ClusterID = clusterID
		}
		if !a.run.plan.Lifecycle().IsNew() && r.Database.Installed == "" {
			r.Database.Installed = a.run.Run
		}
		if a.run.plan.Lifecycle().IsNew() {
			r.Database.Unverified = a.run.Run // until it is installed; otherwise the next run might find nothing to do
		}
		for _, name := range planner.StaleClusterEntries(a.run.Topology, *r, regions.ClustersMissingFromTopology(a.run.Topology,
			v.sortedStates())) {
			r.ForgetCluster(name)
		}
		r.ReplicaIDs = regions.UpdatedReplicaIDs(a.run.Topology, r.ReplicaIDs, v.sortedStates())
		if a.run.Topology.Spec.ScaleInProtection == "" && a.run.By.Reverts == "" { // an explicit value has its own step
			r.ScaleIn = r.ScaleIn.WithProtection()
		}
		a.run.syncOwner(r, v)
		syncTombstones(r, a.run.Topology, v)
		return recordClusterUIDs(r, v)
	})
	if err != nil {
		return fmt.Errorf("cannot record the managed objects in the state ConfigMap in %s: %w", a.step.Cluster, err)
	}
	return nil
}

// recordNewClusters writes the inventory of the clusters that the run adds, before any other state ConfigMap lists them. Otherwise such a
// cluster would appear to have lost its replicas, which would count as down ([regions.IsClusterEmptied]).
func (x *planExecution) recordNewClusters(ctx context.Context) error {
	creates := func(o planner.ObjectChange) bool {
		return o.Action == planner.ActionCreate && o.Object.IsBuiltinKind("StatefulSet")
	}
	if x.plan.Lifecycle().IsNew() || !slices.ContainsFunc(x.plan.Objects, creates) {
		return nil
	}
	v, err := x.observeAll(ctx, x.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot identify the clusters: %w", err)
	}
	for _, state := range v.sortedStates() {
		if !state.IsEmpty() || regions.IsClusterEmptied(x.Topology, state.Cluster, v.sortedStates()) {
			continue
		}
		detail := "record that cluster " + state.Cluster + " is new"
		if err := x.Journal.Append(journal.Entry{Event: journal.StepIntended, Step: "new", Detail: detail}); err != nil {
			return err
		}
		err := x.State.Update(ctx, state.Cluster, func(r *regions.StateConfigMap) error {
			r.Inventory = mergeInventory(r.Inventory, x.Desired[state.Cluster])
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

// recordClusterUIDs pins the UID of each cluster, so that a kubeconfig context that points elsewhere is detected. The previous UID of a
// rebuilt cluster counts as outdated, even if this state ConfigMap has not recorded the rebuild.
func recordClusterUIDs(r *regions.StateConfigMap, v clusterSnapshot) error {
	r.Clusters = maps.Clone(r.Clusters)
	if r.Clusters == nil {
		r.Clusters = map[string]string{}
	}
	states := v.sortedStates()
	withRebuilds := slices.DeleteFunc(slices.Clone(states), func(s regions.ClusterState) bool { return len(s.Stored.Rebuilt) == 0 })
	for cluster, state := range v.states {
		rebuilt := regions.LatestClusterRebuild(cluster, withRebuilds)
		if pinned := r.Clusters[cluster]; pinned != "" && pinned != state.UID && !rebuilt.ReplacesUID(pinned, state.UID) &&
			!regions.MatchesRecordedUID(cluster, state.UID, states) {
			return fmt.Errorf("cluster %s is recorded with UID %s, but its kubeconfig context now points to a cluster with UID %s. If "+
				"the context is wrong, correct it. If the cluster was rebuilt, run `quorate plan`", cluster, pinned, state.UID)
		}
		r.Clusters[cluster] = state.UID
		if rebuilt.UID == state.UID && rebuilt.UID != "" {
			storeRebuildRecord(r, cluster, rebuilt)
		}
	}
	return nil
}

func mergeInventory(owned []regions.ObjectRef, desired []map[string]any) []regions.ObjectRef {
	out := slices.Clone(owned)
	for _, object := range desired {
		out = append(out, planner.RefOf(object))
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return slices.Compact(out)
}
