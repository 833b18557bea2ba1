package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// resizeRecheck is how often a cluster is read while a volume grows: a watch does not show all that a driver answers.
const resizeRecheck = 2 * time.Second

// growStep enlarges one volume.
type growStep struct{ stepBase }

// volume returns the step's volume; false if its claim is gone or going.
func (g growStep) volume(state regions.ClusterState) (regions.Volume, bool) {
	at := slices.IndexFunc(state.Claims, func(c regions.ClaimState) bool { return c.Name == g.step.Payload.Claim && !c.Terminating })
	if at < 0 {
		return regions.Volume{}, false
	}
	want := regions.VolumeTemplate{Size: g.step.Payload.Size}
	return regions.Volume{Replica: g.step.Payload.Targets[0], Claim: state.Claims[at], Want: want}, true
}

// until looks at the volume again and again, until do has no more reason to (notYet).
func (g growStep) until(ctx context.Context, do func(context.Context, view, regions.Volume) error) error {
	return g.pools().until(ctx, resizeRecheck, func(ctx context.Context, seen view) error {
		v, found := g.volume(seen.states[g.step.Cluster])
		if !found {
			return outdated(fmt.Sprintf("volume claim %s of %s is gone, or being deleted", g.step.Payload.Claim, g.step.Cluster))
		}
		return do(ctx, seen, v)
	})
}

func (g growStep) perform(ctx context.Context) error {
	return g.until(ctx, func(ctx context.Context, seen view, v regions.Volume) error {
		if v.Asked() || v.Fit() != regions.TooSmall {
			return nil
		}
		if err := g.intend(g.step.Summary, seen); err != nil {
			return err
		}
		if err := g.Resizing.Grow(ctx, g.step.Cluster, v.Claim, v.Want.Size); err != nil {
			return fmt.Errorf("have %s ask for %s: %w", v, v.Want.Size, err)
		}
		return g.wrote("PersistentVolumeClaim/"+v.Claim.Name, "")
	})
}

// verify waits until the file system has grown, or until only mounting it is left and somebody else will do that.
func (g growStep) verify(ctx context.Context) error {
	var stage regions.ResizeStage
	since := g.Now() // by this machine's clock, whatever the cluster's says
	return g.until(ctx, func(_ context.Context, seen view, v regions.Volume) error {
		if v.Fit() != regions.TooSmall {
			return nil
		}
		if v.Claim.Resize.Stage != stage && v.Claim.Resize.Stage != "" { // a driver that tries again says nothing meanwhile
			stage, since = v.Claim.Resize.Stage, g.Now()
		}
		lasts := g.Now().Sub(since) >= planner.GrowsWithin(g.Topology)
		return g.judge(v, planner.Mounted(seen.states[g.step.Cluster], v.Replica), lasts)
	})
}

// judge says what follows for a volume that is still too small. lasts: it has been at its stage for too long.
func (g growStep) judge(v regions.Volume, mounted, lasts bool) error {
	answer := regions.InLine(v.Claim.Resize.Answer)
	switch stage := v.Claim.Resize.Stage; {
	case stage == regions.ResizeInfeasible, stage == regions.ResizeFailed && lasts:
		return fmt.Errorf("%s still has %s, and its driver answers: %s; what has grown stays so, and the same command goes on from here", v,
			v.Claim.Capacity, answer)
	case stage == regions.ResizeFailed:
		return notYet(fmt.Sprintf("the driver of %s to try again; it has answered: %s", v, answer))
	case stage == "", stage == regions.ResizeInUse && !mounted:
		return notYet(fmt.Sprintf("the driver to enlarge %s", v))
	case !mounted, g.step.Payload.Remounts:
		return nil
	case stage == regions.ResizeInUse, lasts:
		return fmt.Errorf("%s; %s", planner.NotWhileMounted(v), planner.RestartToGrowHint)
	}
	return notYet(fmt.Sprintf("the kubelet to enlarge the file system of %s", v))
}
