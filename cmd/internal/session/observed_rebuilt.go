package session

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
)

// ValidateRebuiltFlag rejects --rebuilt for clusters that are not in the topology.
func (s *Session) ValidateRebuiltFlag(d *Deployment) error {
	names := d.ClusterNames()
	for _, name := range slices.Sorted(maps.Keys(s.PlanOptions.Rebuilt)) {
		if !slices.Contains(names, name) {
			return failure.InvalidInput(fmt.Errorf("--rebuilt %s: no such cluster in %s (clusters: %s)", name, d.File, strings.Join(names,
				", ")))
		}
	}
	return nil
}

// RecordRebuiltClusterUIDs limits --rebuilt to the clusters as currently observed, so that another rebuild must be confirmed again.
func (s *Session) RecordRebuiltClusterUIDs(w *Clusters, observed []planner.Observation) {
	s.PlanOptions.Rebuilt = w.PlanInput(observed).RebuiltClusterUIDs()
}

// markEmptyClustersUnreachable treats a cluster as unreachable if its context points to an empty, different cluster. Whether that was
// rebuilt or is the wrong cluster is not known yet, and it must not block the others.
func (w *Clusters) markEmptyClustersUnreachable(observed []planner.Observation) []planner.Observation {
	in := w.PlanInput(observed)
	in.Observed = planner.MaskUnusableClusters(in)
	for _, r := range in.WrongClusters() {
		if r.Stranger == nil || !r.Stranger.Empty {
			continue
		}
		at := slices.IndexFunc(in.Observed, func(o planner.Observation) bool { return o.Cluster == r.Cluster })
		in.Observed[at] = planner.Observation{Cluster: r.Cluster, Unreachable: r.Message + "; " + r.Hint}
	}
	return in.Observed
}
