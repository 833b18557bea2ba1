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
	"quorate.dev/quorate/regions/load"
	"quorate.dev/quorate/regions/schedules"
)

// PrepareRollback observes the clusters against an earlier run's topology. If run is empty, it picks the latest successful run with
// different StatefulSets or replica counts. If only a minority of clusters recorded the run, it calls confirmMinorityRun first.
func (s *Session) PrepareRollback(
	ctx context.Context, run string, confirmMinorityRun func(regions.RollbackTarget) error,
) (*Clusters, []planner.Observation, regions.RollbackTarget, error) {
	fail := func(err error) (*Clusters, []planner.Observation, regions.RollbackTarget, error) {
		return nil, nil, regions.RollbackTarget{}, err
	}
	w, observed, err := s.LoadAndObserve(ctx, false)
	if err == nil {
		err = w.VerifyClusterIdentities(observed)
	}
	if err != nil {
		return fail(err)
	}
	if len(planner.ReachableStates(observed)) == 0 {
		return fail(UnreachableError(observed))
	}
	target, err := w.votingClusters().FindRollbackTarget(planner.ReachableStates(observed), run, s.Now(), load.ParseRecorded)
	if err != nil {
		return fail(failure.WithHint(failure.InvalidInput(err), "pick a run ID from `quorate history`, then run `quorate rollback --to "+
			"RUN`. "+
			"Alternatively, restore the previous values in the topology and run `quorate apply`"))
	}
	if target.Unconfirmed != "" {
		err = confirmMinorityRun(target)
	}
	if err != nil {
		return fail(err)
	}
	clusters, observed, err := s.ObserveForRollback(ctx, w, target)
	return clusters, observed, target, err
}

// buildPreviousDeployment builds an earlier run's topology with the current referenced files and kubeconfig contexts.
func (s *Session) buildPreviousDeployment(current *Clusters, target regions.RollbackTarget) (*Deployment, error) {
	text, err := current.restoreSecretValues(target)
	if err != nil {
		return nil, err
	}
	parsed, err := ParseTopology(text, current.File, s.AlsoRead...)
	if err != nil {
		return nil, fmt.Errorf("cannot load the topology of run %s: %w", target.To.ID, err)
	}
	keepContexts(parsed.Topology, current.Topology)
	if err := keepSchedules(parsed.Topology, current.Topology); err != nil {
		return nil, err
	}
	d, err := s.BuildDeployment(parsed)
	if err == nil && referencesLocalFiles(parsed.Topology) && planner.RollbackDigest(d.Topology,
		d.Desired) != target.To.StatefulSetsDigest &&
		!slices.Contains(d.earlierDigests(), target.To.StatefulSetsDigest) {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("files referenced by the topology have changed since run %s",
			target.To.ID)),
			"restore the files to their state at the time of that run (for example with git), then re-run the command")
	}
	if skipped := dropUnlistedClusters(parsed.Topology, current.Topology); err == nil && len(skipped) > 0 {
		if d, err = s.BuildDeployment(parsed); err == nil {
			d.SkippedClusters = skipped
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot load the topology of run %s: %w", target.To.ID, err)
	}
	keepCurrentJobs(d, current.Deployment)
	d.ReplicaChanges = describeReplicaChanges(parsed.Topology, regions.WithoutRemovedClusters(current.Topology))
	d.contextOverrides = map[string]string{} // clusters added since that run are removed
	for _, c := range current.Topology.OrderedClusters() {
		d.contextOverrides[c.Name] = c.Context
	}
	return d, nil
}

// keepSchedules gives a recorded topology, which has none, the current schedules and monitor with their current image.
func keepSchedules(previous, current *regions.Topology) error {
	if !current.HasSchedules() {
		return nil
	}
	previous.Spec.Schedules, previous.Spec.Monitor = current.Spec.Schedules, current.Spec.Monitor
	previous.Spec.HelperImage = current.HelperImage()
	if s := current.Spec.Schedules; s != nil && s.Backup != nil && current.Spec.Archive != nil && previous.Spec.Archive == nil {
		return failure.WithHint(failure.UnsafePlan(errors.New("refused: the rollback would remove spec.archive, and with it the backups")),
			"restore the other values in the topology file, and run `quorate apply`")
	}
	return nil
}

// keepCurrentJobs keeps the current patches on the objects in the schedules' namespace, because their pods may not start without them.
// The roles follow the previous topology.
func keepCurrentJobs(previous, current *Deployment) {
	namespace := schedules.Namespace(current.Topology.Metadata.Name)
	for cluster, objects := range previous.Desired {
		for _, object := range current.Desired[cluster] {
			ref := planner.RefOf(object)
			at := slices.IndexFunc(objects, func(o map[string]any) bool { return planner.RefOf(o) == ref })
			if at >= 0 && ref.Namespace == namespace && !strings.HasPrefix(ref.Kind, "Role") {
				objects[at] = object
			}
		}
	}
}

// keepContexts gives the previous topology's clusters their current kubeconfig contexts.
func keepContexts(previous, current *regions.Topology) {
	for i, region := range previous.Spec.Regions {
		for j, c := range region.Clusters {
			if present, found := current.ClusterByName(c.Name); found {
				previous.Spec.Regions[i].Clusters[j].Context = present.Context
			}
		}
	}
}

// describeReplicaChanges returns the previous replica counts that differ from the current ones, in the syntax of `quorate scale`.
func describeReplicaChanges(previous, current *regions.Topology) []string {
	var out []string
	present := regions.ReplicaCounts(current)
	for name, n := range regions.ReplicaCounts(previous) {
		if m, named := present[name]; named && m != n {
			out = append(out, fmt.Sprintf("%s=%d", name, n))
		}
	}
	slices.Sort(out)
	return out
}

func referencesLocalFiles(t *regions.Topology) bool {
	named := t.Spec.Base != "" || t.UsesProfileDirectory()
	named = named || hasComponentOrPatchFiles(t.Spec.Components, t.Spec.Patches)
	for _, c := range t.OrderedClusters() {
		named = named || hasComponentOrPatchFiles(c.Components, c.Patches)
	}
	return named
}

func hasComponentOrPatchFiles(components []string, patches []regions.Patch) bool {
	for _, p := range patches {
		if p.Path != "" {
			return true
		}
	}
	return len(components) > 0
}

// ReadRecordedTopology returns the topology file of an earlier run, without comments.
func (s *Session) ReadRecordedTopology(ctx context.Context, run string) (string, error) {
	w, observed, err := s.LoadAndObserve(ctx, false)
	if err == nil {
		err = w.VerifyClusterIdentities(observed)
	}
	if err != nil {
		return "", err
	}
	if text := regions.TopologyOfRun(planner.ReachableStates(observed), run, s.Now()); text != "" {
		return text, nil
	}
	return "", errors.Join(failure.WithHint(failure.InvalidInput(fmt.Errorf("no cluster has a recorded topology for run %q", run)),
		"run `quorate history` to list the recorded runs"), UnreachableError(observed))
}
