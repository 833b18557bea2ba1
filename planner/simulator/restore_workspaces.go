package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// fakeWorkspace is a helper pod. It mounts a staging PVC, and possibly a retained one.
type fakeWorkspace struct {
	rollout.Workspace
	running, terminating bool
	snapshot             *keyspace // the snapshot file in the workspace; nil if it is missing or incomplete
}

// workspacesPort restores snapshots with the same sequence of writes as on a real cluster. A command that writes a file is two writes, so
// that a crash can leave the file incomplete.
type workspacesPort struct{ *simulatedRun }

// sendRestoreWrite sends a write that needs the lock and a journal entry.
func (r *simulatedRun) sendRestoreWrite(ctx context.Context, c *fakeCluster, op string, apply func() error) error {
	return r.sendWrite(ctx, c, op, func() error {
		r.checkLockAndIntent(c.name, op)
		return apply()
	})
}

func (p workspacesPort) Start(ctx context.Context, w rollout.Workspace) error {
	c, name := p.sim.clusters[w.Staged.Replica.Cluster], w.Staged.RetainedPVCName()
	err := p.sendRestoreWrite(ctx, c, "stage-pvc", func() error {
		if c.retainedPVCs[name] != nil {
			return nil
		}
		if err := c.admitRequest("create", "persistentvolumeclaims", name); err != nil {
			return err
		}
		uid, template := c.newUID(), c.volumeClaimTemplates(w.Staged.Replica.Pool)[0]
		v := &fakePV{name: "volume-" + uid, reclaimPolicy: reclaimPolicyDelete, claimName: name, claimUID: uid, size: template.Size}
		c.retainedPVCs[name], c.pvs[v.name] = &fakePVC{uid: uid, volume: v, size: v.size, staged: w.Staged, pending: true}, v
		c.recordChange()
		return nil
	})
	if err != nil {
		return err
	}
	return p.sendRestoreWrite(ctx, c, "start-workspace", func() error {
		if previous := c.workspaces[name]; previous != nil && (previous.terminating || previous.Source != w.Source) {
			terminateWorkspace(c, name)
			return fmt.Errorf("%w: the previous helper pod for %s is terminating", rollout.ErrConflict, name)
		}
		if c.workspaces[name] == nil {
			if err := c.admitRequest("create", "pods", name); err != nil {
				return err
			}
			pod := &fakeWorkspace{Workspace: w}
			c.workspaces[name] = pod
			c.runAfter(c.sim.randomDelay(c.sim.opts.startTime), func() { pod.startIfMountable(c) })
		}
		return nil
	})
}

// startIfMountable leaves the pod Pending if its source volume is missing or unavailable.
func (w *fakeWorkspace) startIfMountable(c *fakeCluster) {
	staging, source := c.retainedPVCs[w.Staged.RetainedPVCName()], c.retainedPVCs[w.Source]
	if staging == nil || w.Source != "" && (source == nil || source.volume.deleted || source.volume.lostNode != "") {
		return
	}
	if v := c.pvs[w.SourceVolume]; v != nil && v.lostNode != "" {
		return
	}
	w.running, staging.pending = true, false
	c.recordChange()
}

func (p workspacesPort) Status(ctx context.Context, w rollout.Workspace) (status rollout.WorkspaceStatus, err error) {
	if _, err := p.Observe(ctx, w.Staged.Replica.Cluster); err != nil {
		return status, err
	}
	c, name := p.sim.clusters[w.Staged.Replica.Cluster], w.Staged.RetainedPVCName()
	p.sim.readLocked(func() {
		switch pod := c.workspaces[name]; {
		case pod == nil || pod.terminating:
			err = fmt.Errorf("the helper pod for %s was deleted", name)
		case !pod.running:
			status.Pending = "the helper pod to start"
		default:
			status.Volume = c.retainedPVCs[name].volume.name
		}
	})
	return status, err
}

// runCommand runs a command in a workspace's pod.
func (p workspacesPort) runCommand(ctx context.Context, w rollout.Workspace, op string, command func(*fakeWorkspace) error) error {
	c := p.sim.clusters[w.Staged.Replica.Cluster]
	return p.sendRestoreWrite(ctx, c, op, func() error {
		pod := c.workspaces[w.Staged.RetainedPVCName()]
		if pod == nil || !pod.running || pod.terminating {
			return fmt.Errorf("%s in the helper pod of %s: container not running", op, w.Staged.Replica)
		}
		return command(pod)
	})
}

func (p workspacesPort) deleteSnapshot(ctx context.Context, w rollout.Workspace) error {
	return p.runCommand(ctx, w, "delete-snapshot", func(pod *fakeWorkspace) error { pod.snapshot = nil; return nil })
}

func (p workspacesPort) TestTools(ctx context.Context, w rollout.Workspace) error {
	return p.runTest(ctx, w, "test-tools")
}

func (p workspacesPort) TestSnapshot(ctx context.Context, w rollout.Workspace) error {
	return p.runTest(ctx, w, "test-snapshot")
}

// runTest fails if a scenario denies "exec" of the operation.
func (p workspacesPort) runTest(ctx context.Context, w rollout.Workspace, op string) error {
	return p.runCommand(ctx, w, op, func(*fakeWorkspace) error {
		return p.sim.clusters[w.Staged.Replica.Cluster].admitRequest("exec", op, w.Staged.RetainedPVCName())
	})
}

func (p workspacesPort) Export(ctx context.Context, w rollout.Workspace) (report regions.VolumeReport, err error) {
	if err := p.deleteSnapshot(ctx, w); err != nil {
		return report, err
	}
	err = p.runCommand(ctx, w, "export", func(pod *fakeWorkspace) error {
		source := p.sim.clusters[w.Staged.Replica.Cluster].retainedPVCs[pod.Source]
		if source == nil {
			return errors.New("the helper pod mounts no source volume")
		}
		v := source.volume
		if !v.isIntact() || v.database == nil || v.member == nil {
			report.Problem = "the volume has no readable data directory"
			return nil
		}
		pod.snapshot = new(v.data)
		report = regions.VolumeReport{
			SnapshotInfo: v.data.info(), DatabaseID: v.database.id, AppliedIndex: v.data.appliedIndex,
			Corrupt: slices.Contains(v.database.corrupt, 0) || slices.Contains(v.database.corrupt, v.member.id),
		}
		return nil
	})
	return report, err
}

func (p workspacesPort) Load(ctx context.Context, w rollout.Workspace, from *rollout.Workspace) (info regions.SnapshotInfo, err error) {
	if from == nil || from.Staged.Replica != w.Staged.Replica {
		if err := p.deleteSnapshot(ctx, w); err != nil {
			return info, err
		}
	}
	err = p.runCommand(ctx, w, "load", func(pod *fakeWorkspace) error {
		snapshot := p.snapshotFile
		if from != nil {
			origin := p.sim.clusters[from.Staged.Replica.Cluster]
			if origin.apiUnreachable {
				return origin.newUnreachableError()
			}
			if snapshot = nil; origin.workspaces[from.Staged.RetainedPVCName()] != nil {
				snapshot = origin.workspaces[from.Staged.RetainedPVCName()].snapshot
			}
		}
		if snapshot == nil {
			return errors.New("the snapshot to copy does not exist")
		}
		pod.snapshot, info = snapshot, snapshot.info()
		return nil
	})
	return info, err
}

func (p workspacesPort) Restore(ctx context.Context, w rollout.Workspace, how rollout.RestoreParameters) (regions.SnapshotInfo, error) {
	c := p.sim.clusters[w.Staged.Replica.Cluster]
	var v *fakePV
	var info regions.SnapshotInfo
	err := p.runCommand(ctx, w, "clear-data", func(*fakeWorkspace) error {
		v = c.retainedPVCs[w.Staged.RetainedPVCName()].volume
		if v.member != nil && v.member.started {
			p.sim.reportViolation("the data of %s on %s was overwritten after the replica had used it", w.Staged.Replica, v.name)
		}
		v.damaged, v.restoredFrom = true, nil
		return nil
	})
	if err == nil {
		err = p.runCommand(ctx, w, "restore-data", func(pod *fakeWorkspace) (err error) {
			info, err = p.writeDataDirectory(v, pod, how)
			return err
		})
	}
	if err == nil {
		err = p.deleteSnapshot(ctx, w)
	}
	return info, err
}

// writeDataDirectory simulates `etcdutl snapshot restore`.
func (p workspacesPort) writeDataDirectory(v *fakePV, pod *fakeWorkspace, how rollout.RestoreParameters) (regions.SnapshotInfo, error) {
	d := restoredDatabase(p.sim, how.Token, how.MemberList)
	member := d.members.byReplica(pod.Staged.Replica)
	switch {
	case pod.snapshot == nil:
		return regions.SnapshotInfo{}, errors.New("the snapshot does not exist")
	case member == nil:
		return regions.SnapshotInfo{}, fmt.Errorf("couldn't find local name %s in the initial cluster configuration", pod.Staged.Replica)
	case len(d.replicaStatuses) > 0:
		p.sim.reportViolation("%s was restored under database ID %s, which has already been started", pod.Staged.Replica, d.id)
	}
	member.bindToVolume(v)
	v.database, v.damaged, v.restoredFrom = d, false, pod.snapshot
	v.data = keyspace{revision: pod.snapshot.info().Revision + how.Bump, appliedIndex: int64(len(d.members)), keys: pod.snapshot.keys}
	p.sim.logf("  [%s] restores revision %d onto %s for %s", p.id, pod.snapshot.info().Revision, v.name, pod.Staged.Replica)
	return v.data.info(), nil
}

func (p workspacesPort) Stop(ctx context.Context, cluster string) (gone bool, err error) {
	if _, err := p.Observe(ctx, cluster); err != nil {
		return false, err
	}
	c := p.sim.clusters[cluster]
	var names []string
	p.sim.readLocked(func() {
		gone = len(c.workspaces) == 0
		names = slices.DeleteFunc(slices.Sorted(maps.Keys(c.workspaces)), func(name string) bool { return c.workspaces[name].terminating })
	})
	for _, name := range names {
		if err := p.sendRestoreWrite(ctx, c, "stop-workspace", func() error { terminateWorkspace(c, name); return nil }); err != nil {
			return false, err
		}
	}
	return gone, nil
}

func terminateWorkspace(c *fakeCluster, name string) {
	pod := c.workspaces[name]
	if pod == nil || pod.terminating {
		return
	}
	pod.terminating = true
	c.runAfter(c.sim.randomDelay(c.sim.opts.startTime), func() {
		delete(c.workspaces, name)
		finishHolderDeletion(c, name)
		finishHolderDeletion(c, pod.Source)
	})
}
