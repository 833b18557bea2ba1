package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// restartStep restarts one replica: its pod is deleted, and its StatefulSet makes it anew as it was.
type restartStep struct{ stepBase }

func (r restartStep) target() regions.ReplicaID { return r.step.Payload.Targets[0] }

// owed says that the replica's pod is still the one that is to go. A watch does not see the record, so that only a fresh look tells.
func (r restartStep) owed(state regions.ClusterState, id regions.ReplicaID) string {
	if pod := planner.FindPod(state, id); pod != nil && state.Record.Restart.Owes(*pod) {
		return id.String() + ": pod has not been restarted yet"
	}
	return ""
}

func (r restartStep) satisfied(ctx context.Context) (bool, string) {
	v := r.observeAll(ctx, []string{r.step.Cluster})
	state := v.states[r.step.Cluster]
	if r.owed(state, r.target()) != "" || planner.Blocker(state, r.target(), planner.ConditionReady) != "" ||
		len(r.names().missing(ctx, v, r.step.Payload.Targets)) > 0 {
		return false, ""
	}
	return true, r.target().String() + " has already been restarted"
}

func (r restartStep) perform(ctx context.Context) error {
	return r.guard().runAfter(ctx, r.step.Disrupts, r.handOver, func(ctx context.Context, seen view) error {
		state := seen.states[r.step.Cluster]
		if r.owed(state, r.target()) == "" {
			return nil // somebody else restarted it: verify waits for the replica
		}
		if changed := planner.ReturnsChanged(state, r.target()); changed != "" {
			return outdated(changed)
		}
		if err := r.intend(r.step.Summary, seen); err != nil {
			return err
		}
		return r.pools().deletePod(ctx, *planner.FindPod(state, r.target()))
	})
}

// handOver has another replica lead.
func (r restartStep) handOver(ctx context.Context, seen view) error {
	if r.Profile.Hooks.Handover == nil {
		return nil
	}
	return handover{stepBase: r.stepBase, target: r.target()}.moveAway(ctx, seen)
}

func (r restartStep) verify(ctx context.Context) error {
	return r.waits().await(ctx, r.waits().forReplicas(r.step.Payload.Targets, r.step.Payload.Condition, r.owed))
}

// restartsStep puts on record, in each cluster, which of its pods are to go. Restarts of something else that are on record are given up.
type restartsStep struct{ stepBase }

// wanted is what people named.
func (r restartsStep) wanted() planner.Restart {
	out := planner.Restart{Cluster: r.step.Cluster}
	if len(r.step.Payload.Targets) > 0 {
		out.Replica = r.step.Payload.Targets[0]
	}
	return out
}

func (r restartsStep) perform(ctx context.Context) error {
	clusters := r.plan.Answering()
	seen := r.observeAll(ctx, clusters)
	if err := seen.firstError(); err != nil {
		return fmt.Errorf("cannot list the pods to restart: %w", err)
	}
	if err := r.intend(r.step.Summary, seen); err != nil {
		return err
	}
	for _, cluster := range clusters {
		now := r.of(seen.states[cluster])
		if now == nil && seen.states[cluster].Record.Restart == nil {
			continue
		}
		err := r.Records.Update(ctx, cluster, func(record *regions.Record) error {
			if now == nil || record.Restart == nil || record.Restart.Scope != now.Scope {
				record.Restart = now // else it was written before an answer was lost, or by an earlier run
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the pending pod restarts in %s: %w", cluster, err)
		}
	}
	return nil
}

// of is what a cluster has on record from now on; nil: nothing.
func (r restartsStep) of(state regions.ClusterState) *regions.RestartRecord {
	wanted := r.wanted()
	if wanted.Cluster != "" && wanted.Cluster != state.Cluster {
		return nil
	}
	out := &regions.RestartRecord{Scope: wanted.Scope(), Pods: map[string]string{}}
	for _, id := range wanted.In(r.Topology, state) {
		if pod := planner.FindPod(state, id); pod != nil {
			out.Pods[id.Pod()] = pod.UID
		}
	}
	return out
}

// restartedStep takes the restarts off the record once all are done.
type restartedStep struct{ stepBase }

// perform first puts on record everywhere that they have ended: else a run that dies between two clusters would leave some without a word,
// as one does that dies while it begins.
func (r restartedStep) perform(ctx context.Context) error {
	clusters := r.plan.Answering()
	seen := r.observeAll(ctx, clusters)
	if err := seen.firstError(); err != nil {
		return fmt.Errorf("cannot verify that all pods were restarted: %w", err)
	}
	for _, state := range seen.all() {
		for _, pod := range state.Pods {
			if state.Record.Restart.Owes(pod) {
				return outdated("pod " + pod.ID.String() + " appeared during this run and has not been restarted yet")
			}
		}
	}
	if err := r.intend(r.step.Summary, seen); err != nil {
		return err
	}
	ends := func(record *regions.Record) {
		ended := *record.Restart
		ended.Ended = true
		record.Restart = &ended
	}
	clears := func(record *regions.Record) { record.Restart = nil }
	for _, change := range []func(*regions.Record){ends, clears} {
		for _, cluster := range clusters {
			if err := r.change(ctx, cluster, change); err != nil {
				return err
			}
		}
	}
	return nil
}

// change changes what a cluster has on record of restarts, if it has anything.
func (r restartedStep) change(ctx context.Context, cluster string, change func(*regions.Record)) error {
	err := r.Records.Update(ctx, cluster, func(record *regions.Record) error {
		if record.Restart == nil {
			return errNothingRecorded
		}
		change(record)
		return nil
	})
	if err != nil && !errors.Is(err, errNothingRecorded) {
		return fmt.Errorf("cannot record in %s that all pods were restarted: %w", cluster, err)
	}
	return nil
}

// errNothingRecorded: there is nothing to change.
var errNothingRecorded = errors.New("no pending restarts are recorded")
