package session

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
)

// checkRebuilt rejects --rebuilt for clusters that are not in the topology.
func (s *Session) checkRebuilt(d *Deployment) error {
	names := d.Names()
	for _, name := range slices.Sorted(maps.Keys(s.Given.Rebuilt)) {
		if !slices.Contains(names, name) {
			return failure.Invalid(fmt.Errorf("--rebuilt %s: no such cluster in %s (clusters: %s)", name, d.File, strings.Join(names,
				", ")))
		}
	}
	return nil
}

// Showing limits --rebuilt to the clusters as currently observed, so that another rebuild must be confirmed again.
func (s *Session) Showing(w *Clusters, observed []planner.Observation) {
	s.Given.Rebuilt = w.Input(observed).Shown()
}

// withoutEmpty treats a cluster as unreachable if its context points to an empty, different cluster. Whether that was rebuilt or is the
// wrong cluster is not known yet, and it must not block the others.
func (w *Clusters) withoutEmpty(observed []planner.Observation) []planner.Observation {
	in := w.Input(observed)
	in.Observed = planner.SetAside(in)
	for _, r := range in.WrongClusters() {
		if r.Stranger == nil || !r.Stranger.Empty {
			continue
		}
		at := slices.IndexFunc(in.Observed, func(o planner.Observation) bool { return o.Cluster == r.Cluster })
		in.Observed[at] = planner.Observation{Cluster: r.Cluster, Unreachable: r.Message + "; " + r.Hint}
	}
	return in.Observed
}
