package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Faults injects the failures of a drill. A failure expires in its cluster unless it is renewed.
type Faults interface {
	// Begin injects a fault and returns once it is in effect. It is idempotent while the fault lasts.
	Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error
	// Cut blocks traffic between a cluster's replicas and the given address ranges, or the dependency that the fault names. The effect
	// depends on the cluster's network plugin.
	Cut(ctx context.Context, cluster string, fault planner.Fault, beyond []string) error
	// Renew postpones the expiry of the fault.
	Renew(ctx context.Context, cluster string) error
	// End reverts the fault. It succeeds if the fault is already over.
	End(ctx context.Context, cluster string) error
}

// faultRenewal is a third of the time after which a fault expires.
const faultRenewal = 20 * time.Second

// broken tracks the failures that a drill has injected.
type broken struct {
	mu       sync.Mutex
	clusters []string // clusters that have, or may have, a fault
	stop     func()   // stops the renewal
}

// startFaultRenewal registers the clusters before a fault is injected, so that the run always reverts it, and starts renewing the fault.
func (x *execution) startFaultRenewal(ctx context.Context, clusters []string) {
	renewing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	group := x.Clock.Group()
	group.Go(func() error {
		for x.Clock.Wait(renewing, nil, faultRenewal) {
			x.inEach(renewing, clusters, "extend the duration of the injected failure (the failure will expire automatically)",
				x.Faults.Renew)
		}
		return nil
	})
	x.broken.mu.Lock()
	defer x.broken.mu.Unlock()
	x.broken.clusters = clusters
	x.broken.stop = func() { cancel(); _ = group.Wait() } // failures are reported as events
}

// inEach calls do for all clusters in parallel. It reports and returns those for which it failed.
func (x *execution) inEach(ctx context.Context, clusters []string, what string, do func(context.Context, string) error) (failed []string) {
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = do(ctx, cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	for i, cluster := range clusters {
		if errs[i] == nil {
			continue
		}
		failed = append(failed, cluster)
		if ctx.Err() == nil {
			x.emit(Event{
				Type: EventNote, Cluster: cluster, Message: fmt.Sprintf("%s: cannot %s: %s", cluster, what, reason(errs[i])),
			})
		}
	}
	return failed
}

// revertFaults returns the clusters in which the revert failed. Their faults expire automatically.
func (x *execution) revertFaults(ctx context.Context) []string {
	x.broken.mu.Lock()
	clusters, stop := x.broken.clusters, x.broken.stop
	x.broken.stop = nil
	x.broken.mu.Unlock()
	if stop != nil {
		stop()
	}
	if len(clusters) == 0 {
		return nil
	}
	left := x.inEach(ctx, clusters, "revert the injected failure", x.Faults.End)
	x.broken.mu.Lock()
	defer x.broken.mu.Unlock()
	x.broken.clusters = left
	return left
}

// revertFaultsOnExit runs even if the run was aborted.
func (x *execution) revertFaultsOnExit(ctx context.Context) {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL)
	defer cancel()
	x.revertFaults(ctx)
}

// faultStep injects a failure and keeps it in place for the drill's duration.
type faultStep struct{ stepBase }

// perform re-checks all clusters first, because something may have failed since planning.
func (f faultStep) perform(ctx context.Context) error {
	return f.waits().poll(ctx, wait{
		clusters: f.clusters(), deadline: f.timeout(), recheck: guardRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			fresh := f.observeAll(ctx, f.clusters())
			if by := f.paused(fresh); by != "" {
				return nil, errPaused(by)
			}
			if missing := append(fresh.silent(f.clusters()), slices.Concat(reasons(f.guard().unhealthy(ctx, fresh)),
				f.plan.AwaitedNodes(f.step, fresh.all()))...); len(missing) > 0 {
				return missing, nil
			}
			if leaving := f.keepRefusingEvictions(ctx); len(leaving) > 0 {
				return leaving, nil
			}
			return nil, f.keepingDisks(f.step.Payload.Targets, f.strike)(ctx, fresh)
		},
	})
}

func (f faultStep) strike(ctx context.Context, seen view) error {
	if err := f.intend(f.step.Summary, seen); err != nil {
		return err
	}
	if f.step.Payload.Fault.Cuts() {
		return cut{f}.begin(ctx)
	}
	targets := f.step.Payload.Targets
	clusters := planner.ClustersWith(targets)
	f.startFaultRenewal(ctx, clusters)
	f.emit(f.stepEvent(EventFault, f.step, "injecting failure: "+f.step.Summary)) // measurements start here
	return f.each(clusters, func(cluster string) error {
		return f.Faults.Begin(ctx, cluster, f.step.Payload.Fault, in(cluster, targets))
	})
}

// each calls do for all clusters in parallel. One failure does not stop the others.
func (f faultStep) each(clusters []string, do func(cluster string) error) error {
	errs := make([]error, len(clusters))
	group := f.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = do(cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	return errors.Join(errs...)
}

func in(cluster string, ids []regions.ReplicaID) []regions.ReplicaID {
	return slices.DeleteFunc(slices.Clone(ids), func(id regions.ReplicaID) bool { return id.Cluster != cluster })
}

// verify waits for the drill's duration. It returns early on a stop request, and fails if replicas that the drill does not target go
// down.
func (f faultStep) verify(ctx context.Context) error {
	if f.step.Payload.Duration == "" {
		return nil
	}
	lasts, err := time.ParseDuration(f.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid failure duration %q: %w. Report this bug in quorate", f.step.Payload.Duration, err)
	}
	began, cuts := f.Now(), f.step.Payload.Fault.Cuts()
	left := func() time.Duration { return max(0, lasts-f.Now().Sub(began)) }
	return f.waits().poll(ctx, wait{
		clusters: f.clusters(), deadline: lasts + f.timeout(), recheck: calmRecheck, due: left,
		stillMissing: func(ctx context.Context, v view) ([]string, error) {
			switch fallen := f.fallen(v); {
			case len(fallen) > 0:
				return nil, endsEarly(fallen)
			case left() == 0 && cuts:
				return nil, cut{f}.over(ctx)
			case left() == 0, f.stopping(ctx):
				return nil, nil
			case !cuts && len(f.back(v)) > 0: // the watch may be stale, so read again
				if back := f.back(f.observeAll(ctx, f.clusters())); len(back) > 0 {
					return nil, fmt.Errorf("the injected failure ended early because quorate did not renew it in time; these replicas "+
						"are serving again: %s", joinReplicas(back))
				}
			}
			return []string{fmt.Sprintf("the failure duration of %s to elapse", lasts)}, nil
		},
	})
}

func (f faultStep) back(v view) []regions.ReplicaID {
	return slices.DeleteFunc(slices.Clone(f.step.Payload.Targets), func(id regions.ReplicaID) bool {
		pod := planner.FindPod(v.states[id.Cluster], id)
		return pod == nil || !pod.Up()
	})
}

func endsEarly(fallen []regions.ReplicaID) error {
	return fmt.Errorf("the drill was aborted because replicas that it did not target went down: %s", joinReplicas(fallen))
}

// fallen returns the other replicas whose pods are missing or terminating. A pod that is merely unready may be an effect of the drill.
func (f faultStep) fallen(v view) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, state := range v.all() {
		for _, id := range planner.Expected(state) {
			pod := planner.FindPod(state, id)
			if (pod == nil || pod.Terminating) && !slices.Contains(f.step.Payload.Targets, id) {
				out = append(out, id)
			}
		}
	}
	return out
}

// healStep reverts the failure and waits until all targets have recovered.
type healStep struct{ stepBase }

func (h healStep) perform(ctx context.Context) error {
	return h.waits().poll(ctx, wait{
		clusters: h.clusters(), deadline: h.timeout(), recheck: guardRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			var missing []string
			left := h.revertFaults(ctx)
			for _, cluster := range left {
				missing = append(missing, "the injected failure in "+cluster+" to be reverted")
			}
			return missing, nil
		},
	})
}

func (h healStep) verify(ctx context.Context) error {
	return h.waits().await(ctx, h.waits().forReplicas(h.step.Payload.Targets, h.step.Payload.Condition, nil))
}
