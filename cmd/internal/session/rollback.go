package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Back observes the clusters against an earlier run's topology. If run is empty, it picks the latest successful run with different
// StatefulSets or replica counts. If only a minority of clusters recorded the run, it calls confirmMinorityRun first.
func (s *Session) Back(
	ctx context.Context, run string, doubted func(regions.WayBack) error,
) (*Clusters, []planner.Observation, regions.WayBack, error) {
	none := func(err error) (*Clusters, []planner.Observation, regions.WayBack, error) {
		return nil, nil, regions.WayBack{}, err
	}
	w, observed, err := s.Look(ctx, false)
	if err == nil {
		err = w.WrongClusters(observed)
	}
	if err != nil {
		return none(err)
	}
	if len(planner.States(observed)) == 0 {
		return none(Silence(observed))
	}
	way, err := w.votesIn().WayBack(planner.States(observed), run, s.Now())
	if err != nil {
		return none(failure.Advise(failure.Invalid(err), "pick a run ID from `quorate history`, then run `quorate rollback --to RUN`. "+
			"Alternatively, restore the previous values in the topology and run `quorate apply`"))
	}
	if way.Doubt != "" {
		err = doubted(way)
	}
	if err != nil {
		return none(err)
	}
	back, observed, err := s.BackTo(ctx, w, way)
	return back, observed, way, err
}

// former builds an earlier run's topology with the current referenced files and kubeconfig contexts.
func (s *Session) former(now *Clusters, way regions.WayBack) (*Deployment, error) {
	text, err := now.whole(way)
	if err != nil {
		return nil, err
	}
	read, err := Parse(text, now.File)
	if err != nil {
		return nil, fmt.Errorf("cannot load the topology of run %s: %w", way.To.ID, err)
	}
	for i, region := range read.Topology.Spec.Regions {
		for j, c := range region.Clusters {
			if present, found := now.Topology.ClusterByName(c.Name); found {
				read.Topology.Spec.Regions[i].Clusters[j].Context = present.Context
			}
		}
	}
	d, err := s.Build(read)
	if err == nil && namesFiles(read.Topology) && planner.SetsDigest(d.Desired) != way.To.Sets {
		return nil, failure.Advise(failure.Invalid(fmt.Errorf("files referenced by the topology have changed since run %s", way.To.ID)),
			"restore the files to their state at the time of that run (for example with git), then re-run the command")
	}
	if left := unnamed(read.Topology, now.Topology); err == nil && len(left) > 0 {
		if d, err = s.Build(read); err == nil {
			d.LeftAlone = left
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot load the topology of run %s: %w", way.To.ID, err)
	}
	d.Resized = resized(read.Topology, regions.Staying(now.Topology))
	d.contexts = map[string]string{} // clusters added since that run are removed
	for _, c := range now.Topology.OrderedClusters() {
		d.contexts[c.Name] = c.Context
	}
	return d, nil
}

// resized returns the previous replica counts that differ from the current ones, in the syntax of `quorate scale`.
func resized(former, now *regions.Topology) []string {
	var out []string
	present := regions.SizesOf(now)
	for name, n := range regions.SizesOf(former) {
		if m, named := present[name]; named && m != n {
			out = append(out, fmt.Sprintf("%s=%d", name, n))
		}
	}
	slices.Sort(out)
	return out
}

func namesFiles(t *regions.Topology) bool {
	named := t.Spec.Base != "" || strings.HasPrefix(t.Spec.Profile, ".")
	named = named || additionFiles(t.Spec.Components, t.Spec.Patches)
	for _, c := range t.OrderedClusters() {
		named = named || additionFiles(c.Components, c.Patches)
	}
	return named
}

func additionFiles(components []string, patches []regions.Patch) bool {
	for _, p := range patches {
		if p.Path != "" {
			return true
		}
	}
	return len(components) > 0
}

// TopologyOf returns the topology file of an earlier run, without comments.
func (s *Session) TopologyOf(ctx context.Context, run string) (string, error) {
	w, observed, err := s.Look(ctx, false)
	if err == nil {
		err = w.WrongClusters(observed)
	}
	if err != nil {
		return "", err
	}
	if text := regions.TopologyOf(planner.States(observed), run, s.Now()); text != "" {
		return text, nil
	}
	return "", errors.Join(failure.Advise(failure.Invalid(fmt.Errorf("no cluster has a recorded topology for run %q", run)),
		"run `quorate history` to list the recorded runs"), Silence(observed))
}
