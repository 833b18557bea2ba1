package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recordEvacuationStep records in every cluster that a region is evacuated, or is no longer.
type recordEvacuationStep struct {
	stepBase
	evacuated bool
}

func (e recordEvacuationStep) performStep(ctx context.Context) error {
	entry := regions.Evacuation{On: e.evacuated, By: e.run.Run, At: truncateToMillisUTC(e.run.Now())}
	if e.step.Payload.Duration != "" {
		duration, err := time.ParseDuration(e.step.Payload.Duration)
		if err != nil {
			return fmt.Errorf("the plan has an invalid evacuation duration %q: %w. Report this bug in quorate", e.step.Payload.Duration,
				err)
		}
		entry.Until = entry.At.Add(duration)
	}
	if err := e.journalIntent(ctx, e.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	region := planner.ClustersInRegions(e.run.Topology, []string{e.step.Region})
	for _, cluster := range e.run.activeClusters() {
		err := e.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			e.setEvacuation(r, entry)
			if !e.evacuated && slices.Contains(region, cluster) {
				r.Restart = nil // all its pods are recreated, and the restart may have finished elsewhere
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot update the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// setEvacuation writes the entry with a later timestamp than the existing one, to tolerate clock skew.
func (e recordEvacuationStep) setEvacuation(r *regions.StateConfigMap, entry regions.Evacuation) {
	r.Evacuations = maps.Clone(r.Evacuations)
	if r.Evacuations == nil {
		r.Evacuations = map[string]regions.Evacuation{}
	}
	for _, cluster := range planner.ClustersInRegions(e.run.Topology, []string{e.step.Region}) {
		if previous := r.Evacuations[cluster]; previous.On == entry.On && previous.By == entry.By {
			continue // already written, but the response was lost
		} else {
			entry.At = regions.TimestampAfter(previous.At, entry.At)
		}
		r.Evacuations[cluster] = entry
	}
}

// evacuateRegionStep gracefully terminates the replicas of a region whose evacuation is already recorded.
type evacuateRegionStep struct{ stepBase }

func (l evacuateRegionStep) performStep(ctx context.Context) error {
	return l.disruptionGuard().prepareAndRunWhenSafe(ctx, l.step.Disrupts, l.transferLeadership, l.scaleToZero)
}

// transferLeadership moves leadership to a replica outside the region.
func (l evacuateRegionStep) transferLeadership(ctx context.Context, seen clusterSnapshot) error {
	if l.run.Profile.Hooks.LeadershipTransfer == nil {
		return nil
	}
	for _, id := range l.step.Payload.Targets {
		if seen.states[id.Cluster].IsReadReplica(id) {
			continue
		}
		if err := (leadershipTransfer{l.stepBase, id, l.step.Payload.Targets}).ensureNotLeader(ctx, seen); err != nil {
			return err
		}
	}
	return nil
}

// scaleToZero scales down the region's StatefulSets. It keeps the partition, so that the replicas return at the same revision.
func (l evacuateRegionStep) scaleToZero(ctx context.Context, seen clusterSnapshot) error {
	l.run.emitEvent(l.run.newStepEvent(EventFault, l.step, "starting evacuation: "+l.step.Summary)) // measurements start here
	for _, cluster := range planner.ClustersOfReplicas(l.step.Payload.Targets) {
		local := stepBase{run: l.run, step: l.step}
		local.step.Cluster = cluster
		for i := range seen.states[cluster].StatefulSets {
			sts := &seen.states[cluster].StatefulSets[i]
			if sts.Replicas == 0 {
				continue
			}
			if err := local.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, 0, sts.Partition); err != nil {
				return err
			}
		}
	}
	return nil
}

// verifyStep waits until the pods have terminated and their DNS records are removed.
func (l evacuateRegionStep) verifyStep(ctx context.Context) error {
	clusters := planner.ClustersOfReplicas(l.step.Payload.Targets)
	return l.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: clusters, timeout: l.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			missing := v.describeUnreachable(clusters)
			for _, id := range l.step.Payload.Targets {
				if state := v.states[id.Cluster]; planner.FindPod(state, id) != nil && !isStrandedReadReplica(state, id) {
					missing = append(missing, "pod "+id.String()+" to terminate")
				}
			}
			if len(missing) > 0 {
				return missing, nil
			}
			return l.describeRemainingDNSRecords(ctx, v), nil
		},
	})
}

func newSoakAction(base stepBase) stepAction {
	if base.step.Payload.Condition == planner.ConditionReady {
		return holdEvacuationStep{base}
	}
	return soakStep{base}
}

// holdEvacuationStep keeps a region evacuated for a drill's duration. It fails early if a replica elsewhere is down for longer than
// maxPeerDowntime.
type holdEvacuationStep struct{ stepBase }

const (
	maxPeerDowntime        = 10 * time.Second
	evacuationPollInterval = 5 * time.Second
)

func (a holdEvacuationStep) performStep(context.Context) error { return nil }

func (a holdEvacuationStep) verifyStep(ctx context.Context) error {
	duration, err := time.ParseDuration(a.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid evacuation duration %q: %w. Report this bug in quorate", a.step.Payload.Duration, err)
	}
	began, downSince := a.run.Now(), time.Time{}
	remaining := func() time.Duration { return max(0, duration-a.run.Now().Sub(began)) }
	return a.waiter().pollUntil(ctx, waitSpec{
		clusters: a.run.activeClusters(), timeout: duration + a.waitTimeout(), pollInterval: evacuationPollInterval, nextCheckIn: remaining,
		interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := a.run.observeAll(ctx, a.run.activeClusters())
			if err != nil {
				return nil, err
			}
			down := downReplicaReasons(seen)
			switch {
			case len(down) == 0:
				downSince = time.Time{}
			case downSince.IsZero():
				downSince = a.run.Now()
			case a.run.Now().Sub(downSince) >= maxPeerDowntime:
				return nil, errDrillAborted(slices.SortedFunc(maps.Keys(down), regions.ReplicaID.Compare))
			}
			if remaining() == 0 {
				return nil, nil
			}
			return []string{fmt.Sprintf("the evacuation duration of %s to elapse", duration)}, nil
		},
	})
}

func (l evacuateRegionStep) describeRemainingDNSRecords(ctx context.Context, v clusterSnapshot) []string {
	var out []string
	for _, id := range l.step.Payload.Targets {
		switch resolves, err := l.dnsChecker().resolvesToPodIP(ctx, v, id); {
		case isStrandedReadReplica(v.states[id.Cluster], id):
		case err != nil:
			out = append(out, fmt.Sprintf("the DNS record of %s to be removed: %v", id, err))
		case resolves:
			out = append(out, "the DNS record of "+id.String()+" to be removed")
		}
	}
	return out
}
