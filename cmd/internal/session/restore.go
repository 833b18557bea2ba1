package session

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// LostClusterSelection is how the user names the clusters that a restore or recovery continues without.
type LostClusterSelection struct {
	Lost []string // regions or clusters
	Keep []string // clusters; all others are lost
}

// ObserveForRecovery returns the input of planner.BuildRecovery: the deployment with overlays only for the remaining clusters, and the
// lost clusters as clusters that are being removed. It also returns the names of those that the user selected.
func (s *Session) ObserveForRecovery(ctx context.Context, file TopologyFile, selection LostClusterSelection) (
	w *Clusters, observed []planner.Observation, lost []string, err error,
) {
	d, err := s.BuildRemainingDeployment(file, selection)
	if err != nil {
		return nil, nil, nil, err
	}
	if w, err = s.createClusterClients(d); err != nil {
		return nil, nil, nil, err
	}
	if w.EndpointsErr != nil {
		return nil, nil, nil, failure.WithHint(failure.InvalidInput(w.EndpointsErr), HintSetAPIServers)
	}
	w.EnableSecretReads()
	if observed, err = w.observeRemainingClusters(ctx); err != nil {
		return nil, nil, nil, err
	}
	if observed, lost, err = w.addLostClusters(ctx, file.Topology, selection, observed); err != nil {
		return nil, nil, nil, err
	}
	w.IsMaintenance = len(regions.ClustersBeingRemoved(w.Topology)) > 0 // the file does not describe the result
	w.keepEvidence(w.CollectEvidence(ctx, observed, evidence.Reports), observed)
	return w, observed, lost, context.Cause(ctx)
}

// BuildRemainingDeployment builds the overlays of the clusters that a restore or recovery continues with.
func (s *Session) BuildRemainingDeployment(file TopologyFile, selection LostClusterSelection) (d *Deployment, err error) {
	if file.Topology, err = selection.remainingTopology(file.Topology); err != nil {
		return nil, err
	}
	return s.BuildDeployment(file)
}

// observeRemainingClusters diffs the clusters against their overlays, but skips the queries of an apply, which need a quorum.
func (w *Clusters) observeRemainingClusters(ctx context.Context) ([]planner.Observation, error) {
	w.comparesOverlays = true
	w.forgetEvidence()
	observed, err := w.observeAllClusters(ctx, true)
	if err != nil {
		return nil, err
	}
	if kind := planner.InstalledIssuerKind(w.PlanInput(observed)); kind != nil && len(w.Topology.Installed) == 0 {
		if err := w.setInstalledValues(kind, ""); err != nil {
			return nil, err
		}
		return w.observeRemainingClusters(ctx)
	}
	w.discoverCAIfNeeded(ctx, observed)
	if planner.SetTrustAnnotation(w.PlanInput(observed)) {
		return w.observeRemainingClusters(ctx) // as in Observe
	}
	w.checkUserProvidedSecrets(ctx, observed)
	w.keepEvidence(w.CollectEvidence(ctx, observed, evidence.ConfigMaps, evidence.RetainedVolumes), observed)
	return observed, nil
}

// observeAgainForRecovery repeats ObserveForRecovery with the same lost clusters.
func (w *Clusters) observeAgainForRecovery(ctx context.Context) ([]planner.Observation, error) {
	lost := slices.Clone(w.removedClusters.known)
	if err := w.setRemovedClusters(nil); err != nil {
		return nil, err
	}
	remaining, err := w.observeRemainingClusters(ctx)
	if err == nil {
		err = w.setRemovedClusters(lost)
	}
	if err != nil {
		return nil, err
	}
	return w.observeRemovedClusters(ctx, remaining)
}

func (l LostClusterSelection) selects(cluster, region string) bool {
	if len(l.Keep) > 0 {
		return !slices.Contains(l.Keep, cluster)
	}
	return slices.Contains(l.Lost, cluster) || slices.Contains(l.Lost, region)
}

// remainingTopology returns the topology without the selected clusters.
func (l LostClusterSelection) remainingTopology(t *regions.Topology) (*regions.Topology, error) {
	if unknown := lists.Difference(l.Keep, regions.ClusterNames(t)); len(unknown) > 0 {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("--keep: the topology has no cluster %q", unknown[0])),
			"name clusters of the topology ("+strings.Join(regions.ClusterNames(t), ", ")+"), or use a file that lists the clusters to "+
				"keep")
	}
	remaining := regions.RemainingTopology(t, l.selects)
	if len(remaining.Spec.Regions) == 0 {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("--lost %s: no cluster would remain", strings.Join(l.Lost, ","))),
			"to restore a snapshot into new clusters, list those clusters in the topology, and omit --lost")
	}
	return remaining, nil
}

// addLostClusters connects to and observes the clusters that the file or the remaining clusters' state lists, but that do not remain. If
// the user chooses a side, the other side's state may list further clusters.
func (w *Clusters) addLostClusters(ctx context.Context, file *regions.Topology, selection LostClusterSelection,
	remaining []planner.Observation,
) (observed []planner.Observation, selected []string, err error) {
	kept := w.Topology
	isOnOtherSide := func(s regions.ClusterState) bool { return kept.RegionOf(s.Cluster) == "" }
	others := regions.ClustersOutside(kept, file, planner.ReachableStates(remaining), selection.selects, load.ParseRecorded)
	for found := true; found; {
		if err := w.setRemovedClusters(others); err != nil {
			return nil, nil, err
		}
		if observed, err = w.observeRemovedClusters(ctx, remaining); err != nil {
			return nil, nil, err
		}
		otherSide := lists.Filter(planner.ReachableStates(observed), isOnOtherSide)
		added := regions.ClustersToRemove(w.Topology, otherSide, load.ParseRecorded)
		if found = len(selection.Keep) > 0 && len(added) > 0; found {
			others = slices.Concat(others, added)
		}
	}
	known := slices.Clone(regions.ClusterNames(file))
	for _, other := range others {
		if known = append(known, other.Region, other.Cluster.Name); selection.selects(other.Cluster.Name, other.Region) {
			selected = append(selected, other.Cluster.Name)
		}
	}
	if unknown := lists.Difference(selection.Lost, known); len(unknown) > 0 && len(planner.ReachableStates(remaining)) == len(remaining) {
		err := fmt.Errorf("--lost: the deployment has no region or cluster %q", unknown[0])
		return nil, nil, failure.WithHint(failure.InvalidInput(err), "check the names with `quorate status`")
	}
	return observed, selected, nil
}

// LastRestore reads the record of the latest restore from the first remaining cluster. It returns nil if there is none.
func (w *Clusters) LastRestore(ctx context.Context) *regions.RestoreRecord {
	c, scope := w.clientAndScope(regions.ClusterNames(regions.WithoutRemovedClusters(w.Topology))[0])
	state, err := c.ReadState(ctx, scope.Namespace, scope.Deployment)
	if err != nil {
		w.Log.WarnContext(ctx, "could not read the result of the restore; `quorate status` shows it", "err", err)
	}
	return state.Restore
}
