package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// resizePollInterval is needed because a watch does not show every response of a CSI driver.
const resizePollInterval = 2 * time.Second

// resizerMaxBackoff is the default of external-resizer's --retry-interval-max.
const resizerMaxBackoff = 5 * time.Minute

type expandPVCStep struct{ stepBase }

// findVolume returns false if the step's PVC is terminating or gone.
func (g expandPVCStep) findVolume(state regions.ClusterState) (regions.Volume, bool) {
	at := slices.IndexFunc(state.PVCs, func(c regions.PVCState) bool { return c.Name == g.step.Payload.PVC && !c.Terminating })
	if at < 0 {
		return regions.Volume{}, false
	}
	want := regions.VolumeTemplate{Size: g.step.Payload.Size}
	return regions.Volume{Replica: g.step.Payload.Targets[0], PVC: state.PVCs[at], Want: want}, true
}

// pollVolume re-reads the volume and calls do, until do no longer returns a pendingError.
func (g expandPVCStep) pollVolume(ctx context.Context, do func(context.Context, clusterSnapshot, regions.Volume) error) error {
	return g.statefulSetClient().pollStepCluster(ctx, resizePollInterval, func(ctx context.Context, seen clusterSnapshot) error {
		g.noteOfflineOnly(seen.states[g.step.Cluster])
		v, found := g.findVolume(seen.states[g.step.Cluster])
		if !found {
			return stalePlanError(fmt.Sprintf("PVC %s in %s no longer exists or is being deleted", g.step.Payload.PVC, g.step.Cluster))
		}
		return do(ctx, seen, v)
	})
}

// noteOfflineOnly remembers the StorageClasses whose driver currently refuses to expand an attached volume.
func (g expandPVCStep) noteOfflineOnly(state regions.ClusterState) {
	g.run.mu.Lock()
	defer g.run.mu.Unlock()
	for _, c := range state.PVCs {
		if c.Resize.Stage == regions.ResizeInUse {
			g.run.offlineOnly[state.Cluster+"/"+c.Class] = true
		}
	}
}

// isOfflineOnly reports whether the driver of this volume, and of any volume, is known to expand only detached volumes.
func (g expandPVCStep) isOfflineOnly(v regions.Volume) (own, anywhere bool) {
	g.run.mu.Lock()
	defer g.run.mu.Unlock()
	return g.run.offlineOnly[v.Replica.Cluster+"/"+v.PVC.Class], len(g.run.offlineOnly) > 0
}

// isAlreadyDone leaves a mounted PVC to its replica's remount step once a driver has refused an attached volume. external-resizer retries
// such a PVC with a backoff that reaches five minutes and that deleting the pod does not reset, so an early request would prolong the
// restart.
func (g expandPVCStep) isAlreadyDone(ctx context.Context) (bool, string) {
	if !g.step.Payload.Remounts {
		return false, ""
	}
	state, err := g.run.observeCluster(ctx, g.step.Cluster)
	if err != nil {
		return false, ""
	}
	g.noteOfflineOnly(state)
	v, found := g.findVolume(state)
	if !found || !needsResizeRequest(v) || !planner.HasMountedVolumes(state, v.Replica) {
		return false, ""
	}
	own, anywhere := g.isOfflineOnly(v)
	restarts := slices.ContainsFunc(g.run.plan.Steps, func(s planner.Step) bool {
		return s.Traits().Resizes && slices.Contains(s.Disrupts, v.Replica)
	})
	return own || anywhere && restarts, fmt.Sprintf("expansion of PVC %s is deferred until %s restarts", v, v.Replica)
}

// needsResizeRequest reports whether a PVC is too small and does not request the new size yet.
func needsResizeRequest(v regions.Volume) bool {
	return !v.RequestsDesiredSize() && v.Mismatch() == regions.VolumeTooSmall
}

func (g expandPVCStep) performStep(ctx context.Context) error {
	return g.pollVolume(ctx, func(ctx context.Context, seen clusterSnapshot, v regions.Volume) error {
		if !needsResizeRequest(v) {
			return nil
		}
		return g.requestSize(ctx, seen, v)
	})
}

func expandsPVC(s planner.Step) bool { return s.Traits().Resizes && !s.Traits().Orphans }

// requestSize patches the storage request of a PVC.
func (g expandPVCStep) requestSize(ctx context.Context, seen clusterSnapshot, v regions.Volume) error {
	// Within a remount step, the journal must not show this write as taking a replica down.
	if at := slices.IndexFunc(g.run.plan.Steps, expandsPVC); at >= 0 {
		g.step.Kind = g.run.plan.Steps[at].Kind
	}
	if err := g.journalIntent(ctx, fmt.Sprintf("expand PVC %s from %s to %s", v, v.PVC.Capacity, v.Want.Size), seen); err != nil {
		return err
	}
	if err := g.run.Expander.Expand(ctx, g.step.Cluster, v.PVC, v.Want.Size); err != nil {
		return fmt.Errorf("cannot request %s for PVC %s: %w", v.Want.Size, v, err)
	}
	return g.journalWrite("PersistentVolumeClaim/"+v.PVC.Name, "")
}

// verifyStep waits until the file system is expanded, or until only a mount by a later step or pod is missing.
func (g expandPVCStep) verifyStep(ctx context.Context) error {
	var stage regions.ResizeStage
	since := g.run.Now() // the local clock, not the cluster's
	return g.pollVolume(ctx, func(_ context.Context, seen clusterSnapshot, v regions.Volume) error {
		if v.Mismatch() != regions.VolumeTooSmall {
			return nil
		}
		if v.PVC.Resize.Stage != stage && v.PVC.Resize.Stage != "" { // the stage is empty while a driver retries
			stage, since = v.PVC.Resize.Stage, g.run.Now()
		}
		overdue := g.run.Now().Sub(since) >= g.resizeStageTimeout(stage)
		return g.checkResizeProgress(v, planner.HasMountedVolumes(seen.states[g.step.Cluster], v.Replica), overdue)
	})
}

// resizeStageTimeout returns how long a PVC may stay at one stage. After an error it covers a whole retry interval of external-resizer,
// so that a re-run succeeds once the cause is fixed.
func (g expandPVCStep) resizeStageTimeout(stage regions.ResizeStage) time.Duration {
	if stage == regions.ResizeFailed {
		return min(resizerMaxBackoff+time.Minute, g.waitTimeout()*3/5)
	}
	return planner.FileSystemResizeTimeout(g.run.Topology)
}

// checkResizeProgress decides whether to wait, finish or fail for a volume that is still too small. overdue means that its stage has
// timed out.
func (g expandPVCStep) checkResizeProgress(v regions.Volume, mounted, overdue bool) error {
	message := texts.SafeValue(v.PVC.Resize.Message)
	switch stage := v.PVC.Resize.Stage; {
	case stage == regions.ResizeInfeasible:
		return hintedError{
			fmt.Errorf("the CSI driver cannot expand PVC %s from %s to %s: %s", v, v.PVC.Capacity, v.Want.Size, message),
			planner.InfeasibleSizeAdvice(),
		}
	case stage == regions.ResizeFailed && overdue:
		return hintedError{
			fmt.Errorf("the CSI driver failed to expand PVC %s from %s to %s: %s", v, v.PVC.Capacity, v.Want.Size, message),
			"fix the CSI driver's error (for a provider rate limit, wait until it resets), then re-run the command to continue the " +
				"expansion. To cancel the expansion instead, restore the previous size in the topology and run `quorate apply`. Volumes " +
				"that are already expanded keep their new size",
		}
	case stage == regions.ResizeFailed:
		return pendingError(fmt.Sprintf("the CSI driver to retry expanding PVC %s (last error: %s)", v, message))
	case stage == "", stage == regions.ResizeInUse && !mounted:
		return pendingError(fmt.Sprintf("the CSI driver to expand PVC %s", v))
	case !mounted, g.step.Payload.Remounts:
		return nil
	case stage == regions.ResizeInUse, overdue:
		return hintedError{errors.New(planner.OnlineExpansionFailedMessage(v)), planner.RestartToExpandAdvice()}
	}
	return pendingError(fmt.Sprintf("the kubelet to expand the file system of PVC %s", v))
}
