package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

// copySurvivors copies each survivor's volume, and chooses the most recent one. The other copies are discarded at the start.
func (s stageVolumesStep) copySurvivors(ctx context.Context, seen clusterSnapshot, all []Workspace) (data regions.RestoredData, _ error) {
	sources := lists.Filter(s.ofMembers(all), func(w Workspace) bool { return w.Source != "" })
	if empty := lists.Filter(s.ofMembers(all), func(w Workspace) bool { return w.Source == "" }); len(empty) > 0 {
		if err := s.testWorkspaces(ctx, empty, "check that the staging volumes are empty", Workspaces.TestTools); err != nil {
			return data, err
		}
	}
	s.reportWait("the retained volumes of " + describeWorkspaces(sources) + " to be copied")
	reports := make(archive.Reports, len(sources))
	group, groupCtx := s.run.Clock.GroupWithContext(ctx)
	for i, w := range sources {
		group.Go(func() (err error) {
			if reports[i], err = s.run.Workspaces.CopyVolume(groupCtx, w); err != nil {
				return hintedError{
					fmt.Errorf("cannot copy the retained volume of %s: %w", w.Staged.Replica, err),
					"re-run the command. " + skipVolumeHint(w.Staged.Replica),
				}
			}
			reports[i].Replica = w.Staged.Replica
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return data, err
	}
	wanted, err := planner.PreviousDatabaseID(seen.sortedStates())
	if err != nil {
		return data, err
	}
	for _, r := range reports {
		text := "is not used: " + unusableVolumeReason(regions.VolumeReport{Problem: r.Problem, DatabaseID: r.Generation}, wanted)
		if r.Position != nil && r.Generation == wanted {
			text = "is at " + r.Position.String()
		}
		s.emitNote("the volume of " + r.Replica.String() + " " + text)
	}
	best := reports.MostRecent(wanted)
	if best == nil {
		return data, hintedError{
			errors.New("no surviving volume has usable data. All volumes are retained"),
			"restore the archive into a new deployment with `quorate backup restore`. To return to the retained volumes, run `quorate " +
				"backup restore --undo` with the same --lost",
		}
	}
	return regions.RestoredData{From: best.Replica, Position: best.Position.String()}, nil
}
