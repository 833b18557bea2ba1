package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// restartStep deletes one replica's pod, which its StatefulSet recreates unchanged.
type restartStep struct{ stepBase }

func (r restartStep) target() regions.ReplicaID { return r.step.Payload.Targets[0] }

// owed returns "" unless the replica still has the pod that is recorded for a restart. The state ConfigMap is not watched, so this needs
// a fresh read.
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
			return nil // already restarted; verifyStep waits for the replica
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

func (r restartStep) handOver(ctx context.Context, seen view) error {
	if r.Profile.Hooks.Handover == nil {
		return nil
	}
	return handover{stepBase: r.stepBase, target: r.target()}.moveAway(ctx, seen)
}

func (r restartStep) verify(ctx context.Context) error {
	return r.waits().await(ctx, r.waits().forReplicas(r.step.Payload.Targets, r.step.Payload.Condition, r.owed))
}

// restartsStep records in each cluster which of its pods are to be restarted. It replaces any recorded restart with a different scope.
type restartsStep struct{ stepBase }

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
				record.Restart = now // otherwise an earlier attempt or run has written it
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the pending pod restarts in %s: %w", cluster, err)
		}
	}
	return nil
}

// of returns nil if the restart does not include the cluster.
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

// restartedStep removes the restarts from the state ConfigMaps once all are done.
type restartedStep struct{ stepBase }

// perform first marks the restart as finished in every cluster. Otherwise a crash while clearing would look like a crash while recording.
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

// change does nothing if the cluster has no restart recorded.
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

var errNothingRecorded = errors.New("no pending restarts are recorded")
