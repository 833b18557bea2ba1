package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// evacuationStep records in every cluster that a region is evacuated, or is no longer.
type evacuationStep struct {
	stepBase
	away bool
}

func (e evacuationStep) perform(ctx context.Context) error {
	word := regions.Evacuation{On: e.away, By: e.Run, At: moment(e.Now())}
	if e.step.Payload.Duration != "" {
		lasts, err := time.ParseDuration(e.step.Payload.Duration)
		if err != nil {
			return fmt.Errorf("the plan has an invalid evacuation duration %q: %w. Report this bug in quorate", e.step.Payload.Duration,
				err)
		}
		word.Until = word.At.Add(lasts)
	}
	if err := e.intend(e.step.Summary, view{}); err != nil {
		return err
	}
	region := planner.ClustersOf(e.Topology, []string{e.step.Region})
	for _, cluster := range e.clusters() {
		err := e.Records.Update(ctx, cluster, func(r *regions.Record) error {
			e.say(r, word)
			if !e.away && slices.Contains(region, cluster) {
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

// say writes the entry with a later timestamp than the existing one, to tolerate clock skew.
func (e evacuationStep) say(r *regions.Record, word regions.Evacuation) {
	r.Evacuations = maps.Clone(r.Evacuations)
	if r.Evacuations == nil {
		r.Evacuations = map[string]regions.Evacuation{}
	}
	for _, cluster := range planner.ClustersOf(e.Topology, []string{e.step.Region}) {
		if former := r.Evacuations[cluster]; former.On == word.On && former.By == word.By {
			continue // already written, but the response was lost
		} else {
			word.At = regions.SaidAfter(former.At, word.At)
		}
		r.Evacuations[cluster] = word
	}
}

// leaveStep gracefully terminates the replicas of a region whose evacuation is already recorded.
type leaveStep struct{ stepBase }

func (l leaveStep) perform(ctx context.Context) error {
	return l.waits().poll(ctx, wait{
		clusters: l.clusters(), deadline: l.timeout(), recheck: guardRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := l.observeAll(ctx, l.clusters())
			if by := l.paused(seen); by != "" {
				return nil, errPaused(by)
			}
			if missing := slices.Concat(seen.silent(l.clusters()), l.othersUnwell(ctx, seen),
				l.plan.AwaitedNodes(l.step, seen.all())); len(missing) > 0 {
				return missing, nil
			}
			if err := l.handOver(ctx, seen); err != nil {
				return retryChanged(err, l.step.Region)
			}
			if leaving := l.keepRefusingEvictions(ctx); len(leaving) > 0 {
				return leaving, nil
			}
			return retryChanged(l.keepingDisks(l.step.Payload.Targets, l.end)(ctx, l.observeAll(ctx, l.clusters())), l.step.Region)
		},
	})
}

func (l leaveStep) othersUnwell(ctx context.Context, seen view) []string {
	unwell := l.guard().unhealthy(ctx, seen)
	maps.DeleteFunc(unwell, func(id regions.ReplicaID, _ string) bool { return slices.Contains(l.step.Payload.Targets, id) })
	return reasons(unwell)
}

// handOver moves leadership to a replica outside the region.
func (l leaveStep) handOver(ctx context.Context, seen view) error {
	if l.Profile.Hooks.Handover == nil {
		return nil
	}
	for _, id := range l.step.Payload.Targets {
		if err := (handover{l.stepBase, id, l.step.Payload.Targets}).moveAway(ctx, seen); err != nil {
			return err
		}
	}
	return nil
}

// end scales down the region's StatefulSets. It keeps the partition, so that the replicas return at the same revision.
func (l leaveStep) end(ctx context.Context, seen view) error {
	if missing := seen.silent(l.clusters()); len(missing) > 0 {
		return notYet(missing[0])
	}
	l.emit(l.stepEvent(EventFault, l.step, "starting evacuation: "+l.step.Summary)) // measurements start here
	for _, cluster := range planner.ClustersWith(l.step.Payload.Targets) {
		there := stepBase{execution: l.execution, step: l.step}
		there.step.Cluster = cluster
		for i := range seen.states[cluster].StatefulSets {
			set := &seen.states[cluster].StatefulSets[i]
			if set.Replicas == 0 {
				continue
			}
			if err := there.pools().setRollout(ctx, seen, set, 0, set.Partition); err != nil {
				return err
			}
		}
	}
	return nil
}

// verify waits until the pods have terminated and their DNS records are removed.
func (l leaveStep) verify(ctx context.Context) error {
	clusters := planner.ClustersWith(l.step.Payload.Targets)
	return l.waits().await(ctx, wait{
		clusters: clusters, deadline: l.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, v view) ([]string, error) {
			missing := v.silent(clusters)
			for _, id := range l.step.Payload.Targets {
				if planner.FindPod(v.states[id.Cluster], id) != nil {
					missing = append(missing, "pod "+id.String()+" to terminate")
				}
			}
			if len(missing) > 0 {
				return missing, nil
			}
			return l.stillNamed(ctx), nil
		},
	})
}

func soakAction(base stepBase) action {
	if base.step.Payload.Condition == planner.ConditionReady {
		return awayStep{base}
	}
	return soakStep{base}
}

// awayStep keeps a region evacuated for a drill's duration. It fails early if a replica elsewhere is down for longer than
// maxPeerDowntime.
type awayStep struct{ stepBase }

const (
	momentDown  = 10 * time.Second
	awayRecheck = 5 * time.Second
)

func (a awayStep) perform(context.Context) error { return nil }

func (a awayStep) verify(ctx context.Context) error {
	lasts, err := time.ParseDuration(a.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid evacuation duration %q: %w. Report this bug in quorate", a.step.Payload.Duration, err)
	}
	began, fell := a.Now(), time.Time{}
	left := func() time.Duration { return max(0, lasts-a.Now().Sub(began)) }
	return a.waits().poll(ctx, wait{
		clusters: a.clusters(), deadline: lasts + a.timeout(), recheck: awayRecheck, due: left, yields: true,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			down := downReasons(a.observeAll(ctx, a.clusters()))
			switch {
			case len(down) == 0:
				fell = time.Time{}
			case fell.IsZero():
				fell = a.Now()
			case a.Now().Sub(fell) >= momentDown:
				return nil, endsEarly(slices.SortedFunc(maps.Keys(down), regions.ReplicaID.Compare))
			}
			if left() == 0 {
				return nil, nil
			}
			return []string{fmt.Sprintf("the evacuation duration of %s to elapse", lasts)}, nil
		},
	})
}

func (l leaveStep) stillNamed(ctx context.Context) []string {
	var out []string
	for _, id := range l.step.Payload.Targets {
		switch answer, err := l.Authority.Lookup(ctx, dns.ReplicaName(l.Topology, id)); {
		case err != nil:
			out = append(out, fmt.Sprintf("the DNS record of %s to be removed: %v", id, err))
		case len(answer) > 0:
			out = append(out, "the DNS record of "+id.String()+" to be removed")
		}
	}
	return out
}
