package session

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
)

// checkRebuilt refuses --rebuilt for clusters that the topology does not have.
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

// Showing limits what the operator said with --rebuilt to the clusters that are shown now: if one is rebuilt once more, it
// has to be said again.
func (s *Session) Showing(w *Clusters, observed []planner.Observation) {
	s.Given.Rebuilt = w.Input(observed).Shown()
}

// withoutEmpty returns the observations, in which a cluster counts as silent if an empty one answers in its place. An empty
// cluster has nothing to say about the deployment, and nobody knows yet whether it was rebuilt or is the wrong one. The
// others go on.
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
