package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// startRevision returns a revision above all that clients may have seen, of which known is the highest that quorate has seen.
//
// After the loss of all clusters, nothing records an earlier restore. So the result is the Unix time in microseconds, which grows faster
// than any database's revision, and is exact in a JSON number. Adding to it would put it ahead of the next restore's clock.
func startRevision(known int64, now time.Time) int64 {
	if now.Add(-time.Second).UnixMicro() > known {
		return now.UnixMicro()
	}
	// This clock or an earlier one is wrong. Cover more than a week of 1,500 writes per second, as etcd.io ("Disaster recovery") suggests.
	return known + 1_000_000_000
}

// stageVolumesStep restores the data onto a staging PVC for every member, and verifies it. It records the volumes only once all are
// verified, so after a crash it starts again. A trial only provisions the PVCs and tests the pods, and records nothing.
type stageVolumesStep struct{ stepBase }

func (s stageVolumesStep) performStep(ctx context.Context) (err error) {
	var seen clusterSnapshot
	var workspaces []Workspace
	err = s.pollAllClusters(ctx, s.waitTimeout(), func(_ context.Context, v clusterSnapshot) (err error) {
		seen = v
		if workspaces, err = s.plannedWorkspaces(v); err != nil {
			return err
		}
		return s.journalIntent(ctx, s.step.Summary, v)
	})
	if err != nil {
		return err
	}
	var data regions.RestoredData
	if err = s.startWorkspaces(ctx, workspaces); err == nil {
		switch {
		case s.step.Payload.Trial:
			err = s.testWorkspaces(ctx, workspaces, "run the database's tools", Workspaces.TestTools)
		case s.run.Profile.Archive != nil:
			data, err = s.copySurvivors(ctx, seen, workspaces)
		default:
			data, err = s.fillStagingVolumes(ctx, seen, workspaces)
		}
	}
	if err != nil {
		s.abandonWorkspaces(ctx)
		return err
	}
	if err := s.stopWorkspaces(ctx, s.run.activeClusters()); err != nil || s.step.Payload.Trial {
		return err
	}
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		return s.updateRestoreRecords(ctx, seen, func(r *regions.StateConfigMap, state regions.ClusterState) {
			s.beginRestore(r, state)
			for _, w := range s.ofMembers(workspaces) {
				if w.Staged.Replica.Cluster == state.Cluster {
					r.Restore.Incoming = append(r.Restore.Incoming, w.Staged)
				}
			}
			r.Restore.Data, r.Retained = &data, r.Retained.WithVolumes(r.Restore.Incoming)
		})
	})
}

// plannedWorkspaces returns a workspace for each staging volume. In a recovery, it also mounts the replica's retained volume.
func (s stageVolumesStep) plannedWorkspaces(seen clusterSnapshot) ([]Workspace, error) {
	var out []Workspace
	for _, staged := range s.step.Payload.Staged {
		staged.Since = truncateToMillisUTC(s.run.Now())
		w, state := Workspace{Staged: staged}, seen.states[staged.Replica.Cluster]
		readsVolume := s.run.plan.Recovery.Snapshot == "" && !slices.Contains(s.run.plan.Recovery.SkipVolumes, staged.Replica)
		for _, previous := range planner.PreviousVolumes(state, staged.Since) {
			if !readsVolume || previous.PVC != staged.PVC {
				continue
			}
			if w.SourceVolume = previous.Volume; s.step.Payload.Trial {
				continue // the replica may still be using it
			}
			at := slices.IndexFunc(state.RetainedPVCs, func(k regions.RetainedVolume) bool {
				return k.Volume == previous.Volume && !k.Terminating
			})
			if at < 0 {
				return nil, hintedError{
					fmt.Errorf("cannot read the volume of %s: PV %s has no retained PVC", staged.Replica,
						texts.SafeValue(previous.Volume)),
					"if a ResourceQuota denies the PVC, raise it and re-run the command. " + skipVolumeHint(staged.Replica),
				}
			}
			w.Source = state.RetainedPVCs[at].PVC
		}
		if w.SourceVolume != "" || slices.Contains(s.run.plan.Recovery.Members, staged.Replica) {
			out = append(out, w)
		}
	}
	return out, nil
}

func skipVolumeHint(id regions.ReplicaID) string {
	return "If the previous volume of " + id.String() + " cannot be used, re-run the command with --skip-volume " + id.String()
}

func (s stageVolumesStep) ofMembers(workspaces []Workspace) []Workspace {
	return lists.Filter(workspaces, func(w Workspace) bool { return slices.Contains(s.run.plan.Recovery.Members, w.Staged.Replica) })
}

// testWorkspaces runs a test in all workspaces in parallel.
func (s stageVolumesStep) testWorkspaces(ctx context.Context, all []Workspace, operation string,
	test func(Workspaces, context.Context, Workspace) error,
) error {
	s.reportWait("the helper pods to " + operation)
	_, err := s.inAllIdentically(ctx, all, operation, func(ctx context.Context, w Workspace) (regions.SnapshotInfo, error) {
		return regions.SnapshotInfo{}, test(s.run.Workspaces, ctx, w)
	})
	return err
}

func (s stageVolumesStep) fillStagingVolumes(ctx context.Context, seen clusterSnapshot, all []Workspace) (regions.RestoredData, error) {
	var data regions.RestoredData
	var err error
	var from *Workspace
	if s.run.plan.Recovery.Snapshot == "" {
		if from, data.Revision, err = s.chooseSurvivor(ctx, seen, all); err != nil {
			return data, err
		}
		data.From = from.Staged.Replica
	}
	members := s.ofMembers(all)
	s.reportWait("the snapshot to be copied to " + describeWorkspaces(members))
	loaded, err := s.inAllIdentically(ctx, members, "copy the snapshot",
		func(ctx context.Context, w Workspace) (regions.SnapshotInfo, error) {
			return s.run.Workspaces.Load(ctx, w, from)
		})
	if err == nil && from == nil { // an export has already run the image on the data
		err = s.testWorkspaces(ctx, members, "start the database on the snapshot", Workspaces.TestSnapshot)
	}
	if err != nil {
		return data, err
	}
	data.Revision, data.Keys = max(data.Revision, loaded.Revision), loaded.Keys
	data.StartRevision = startRevision(max(data.Revision, s.run.plan.Recovery.SeenRevision), s.run.Now())
	parameters := RestoreParameters{
		MemberList: kustomize.BootstrapMemberList(regions.WithoutRemovedClusters(s.run.Topology), s.run.Profile).List,
		Token:      s.run.plan.Deployment + "-" + s.run.plan.Recovery.ID, Bump: data.StartRevision - loaded.Revision,
	}
	s.reportWait("the snapshot to be restored for " + describeWorkspaces(members))
	restored, err := s.inAllIdentically(ctx, members, "restore the snapshot",
		func(ctx context.Context, w Workspace) (regions.SnapshotInfo, error) {
			return s.run.Workspaces.Restore(ctx, w, parameters)
		})
	if err == nil && restored.Revision < data.StartRevision {
		err = fmt.Errorf("the restored data has revision %d instead of %d", restored.Revision, data.StartRevision)
	}
	if err == nil {
		s.emitNote("verified " + data.String())
	}
	return data, err
}

func (s stageVolumesStep) reportWait(text string) {
	s.run.emitEvent(s.run.newStepEvent(EventStepWait, s.step, "waiting for "+text))
}

func describeWorkspaces(all []Workspace) string {
	return strings.Join(lists.Map(all, func(w Workspace) string { return w.Staged.Replica.String() }), ", ")
}

// startWorkspaces sets the PV name in each workspace. It first deletes the pods of an earlier run, in which a command may still be writing.
func (s stageVolumesStep) startWorkspaces(ctx context.Context, all []Workspace) error {
	if err := s.stopWorkspaces(ctx, s.run.activeClusters()); err != nil {
		return err
	}
	for _, w := range all {
		if err := s.run.Workspaces.Start(ctx, w); err != nil {
			err = fmt.Errorf("cannot start the helper pod for %s: %w", w.Staged.Replica, err)
			if w.SourceVolume != "" && !errors.Is(err, ErrDenied) {
				return hintedError{err, "re-run the command. " + skipVolumeHint(w.Staged.Replica)}
			}
			return withHintIfDenied(err,
				"allow the denied request, then re-run the command. A ResourceQuota must fit a second PVC and pod for every replica")
		}
	}
	var awaited Workspace // kept across polls, because the timeout may interrupt the last one
	err := s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(), pollInterval: memberPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, err error) {
			for i, w := range all {
				status, err := s.run.Workspaces.Status(ctx, w)
				if err != nil {
					return pendingIfRetryable(fmt.Errorf("the helper pod for %s: %w", w.Staged.Replica, err), w.Staged.Replica.Cluster)
				}
				if all[i].Staged.Volume = status.Volume; status.Pending == "" {
					continue
				}
				if missing = append(missing, status.Pending); len(missing) == 1 {
					awaited = w
				}
			}
			return missing, nil
		},
	})
	hint := "find out why the helper pod does not start (kubectl describe pod), then re-run the command. The cluster must be able to " +
		"pull spec.image and spec.helperImage. If the staging PVC is in the wrong availability zone, delete only that PVC with " +
		"`quorate volumes delete CLUSTER/staged-…`. Keep the PVCs named kept-…, which have the original data"
	if s.step.Payload.Trial {
		hint += ". If there is no capacity for the pod until the replicas stop, pass --skip-preflight"
	}
	if awaited.SourceVolume != "" {
		hint += ". " + skipVolumeHint(awaited.Staged.Replica)
	}
	return withHintIfTimedOut(err, hint)
}

// stopWorkspaces waits until the clusters have no helper pods.
func (b stepBase) stopWorkspaces(ctx context.Context, clusters []string) error {
	return b.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: b.waitTimeout(), pollInterval: volumePollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, err error) {
			for _, cluster := range clusters {
				gone, err := b.run.Workspaces.Stop(ctx, cluster)
				if err != nil {
					return pendingIfRetryable(fmt.Errorf("cannot delete the helper pods in %s: %w", cluster, err), cluster)
				}
				if !gone {
					missing = append(missing, "the helper pods in "+cluster+" to terminate")
				}
			}
			return missing, nil
		},
	})
}

const abandonTimeout = 10 * time.Second

// abandonWorkspaces deletes the helper pods after a failure or an abort.
func (s stageVolumesStep) abandonWorkspaces(ctx context.Context) {
	ctx, cancel := s.run.Clock.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()
	for _, cluster := range s.run.activeClusters() {
		_, _ = s.run.Workspaces.Stop(ctx, cluster) // otherwise the next run deletes them
	}
}

// inAllIdentically runs an operation in all workspaces in parallel, and fails unless all report the same data.
func (s stageVolumesStep) inAllIdentically(ctx context.Context, all []Workspace, operation string,
	do func(context.Context, Workspace) (regions.SnapshotInfo, error),
) (regions.SnapshotInfo, error) {
	if len(all) == 0 {
		return regions.SnapshotInfo{}, nil
	}
	results := make([]regions.SnapshotInfo, len(all))
	group, ctx := s.run.Clock.GroupWithContext(ctx)
	for i, w := range all {
		group.Go(func() (err error) {
			if results[i], err = do(ctx, w); err != nil {
				return fmt.Errorf("cannot %s for %s: %w", operation, w.Staged.Replica, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return regions.SnapshotInfo{}, err
	}
	if at := slices.IndexFunc(results, func(r regions.SnapshotInfo) bool { return r != results[0] }); at >= 0 {
		return regions.SnapshotInfo{}, fmt.Errorf("cannot %s: the data differs between %s (revision %d, %d keys) and %s (revision %d, "+
			"%d keys)", operation, all[0].Staged.Replica, results[0].Revision, results[0].Keys,
			all[at].Staged.Replica, results[at].Revision, results[at].Keys)
	}
	return results[0], nil
}

// chooseSurvivor returns the workspace with the most recent usable data, and its revision.
func (s stageVolumesStep) chooseSurvivor(ctx context.Context, seen clusterSnapshot, all []Workspace) (*Workspace, int64, error) {
	sources := lists.Filter(all, func(w Workspace) bool { return w.Source != "" })
	s.reportWait("the retained volumes of " + describeWorkspaces(sources) + " to be read")
	reports := make([]regions.VolumeReport, len(sources))
	group, groupCtx := s.run.Clock.GroupWithContext(ctx)
	for i, w := range sources {
		group.Go(func() (err error) {
			if reports[i], err = s.run.Workspaces.Export(groupCtx, w); err != nil {
				return hintedError{
					fmt.Errorf("cannot read the retained volume of %s: %w", w.Staged.Replica, err),
					"re-run the command. " + skipVolumeHint(w.Staged.Replica),
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, 0, err
	}
	wanted, err := planner.PreviousDatabaseID(seen.sortedStates())
	if err != nil {
		return nil, 0, err
	}
	best := -1
	for i, report := range reports {
		text := fmt.Sprintf("has Raft index %d, revision %d", report.AppliedIndex, report.Revision)
		if problem := unusableVolumeReason(report, wanted); problem != "" {
			text = "is not used: " + problem
		} else if best < 0 || report.AppliedIndex > reports[best].AppliedIndex {
			best = i
		}
		s.emitNote("the volume of " + sources[i].Staged.Replica.String() + " " + text)
	}
	if best < 0 {
		return nil, 0, hintedError{
			errors.New("no surviving volume has usable data. All volumes are retained"),
			"restore a snapshot with `quorate backup restore FILE`, or return to the retained volumes with `quorate backup restore " +
				"--undo`. Pass the same --lost to either command",
		}
	}
	return &sources[best], reports[best].Revision, nil
}

func unusableVolumeReason(report regions.VolumeReport, databaseID string) string {
	switch {
	case report.Problem != "":
		return texts.SafeLine(report.Problem)
	case report.DatabaseID != databaseID:
		return fmt.Sprintf("it has database ID %s, but the recorded ID is %q", texts.SafeValue(report.DatabaseID), databaseID)
	case report.Corrupt:
		return "it has a corruption alarm"
	}
	return ""
}
