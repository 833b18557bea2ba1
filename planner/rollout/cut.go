package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// cut is the kind of injectFaultStep that blocks traffic of running replicas, and verifies that the block is effective.
type cut struct{ faultStep }

const (
	// partitionSettles is how long a database may take to notice that it has lost its peers.
	partitionSettles = 15 * time.Second
	// cutFails is how long to wait before concluding that the network does not enforce the block.
	cutFails = time.Minute
)

var errNoEffect = errors.New("the drill did not block any traffic: either the clusters' network plugin does not enforce " +
	"NetworkPolicies, or another NetworkPolicy allows the traffic")

var errNoMeasure = errors.New("cannot measure the drill's effect, so no traffic was blocked. The connections to block are already " +
	"failing, or cannot be tested, from these replicas")

func (c cut) begin(ctx context.Context) error {
	clusters, fault := planner.ClustersWith(c.step.Payload.Targets), c.step.Payload.Fault
	if fault == planner.FaultIsolate {
		clusters = c.clusters() // block traffic on both sides
	}
	if reached, err := c.reaches(ctx); err != nil || !reached {
		return errors.Join(fmt.Errorf("%w: %s", errNoMeasure, joinReplicas(c.step.Payload.Targets)), err)
	}
	c.startFaultRenewal(ctx, clusters)
	c.strikes()
	err := c.each(clusters, func(cluster string) error {
		return c.Faults.Cut(ctx, cluster, fault, planner.Beyond(c.Topology, planner.ClustersWith(c.step.Payload.Targets), cluster))
	})
	if err != nil {
		return err
	}
	return c.awaitEffect(ctx)
}

// strikes announces that the failure starts. The drill's duration counts from when its effect is observed.
func (c cut) strikes() {
	c.emit(c.stepEvent(EventFault, c.step, "injecting failure: "+c.step.Summary))
}

// awaitEffect waits until the traffic is blocked. Isolated replicas that still reach their peers although new connections fail are
// restarted, because many network plugins leave established connections open. The other faults affect new connections only.
func (c cut) awaitEffect(ctx context.Context) error {
	if c.step.Payload.Fault == planner.FaultIsolate {
		if c.ends(ctx, partitionSettles, c.reaches) {
			return nil
		}
		if err := c.awaitEnd(ctx, c.connects); err != nil {
			return err
		}
		if err := c.reconnect(ctx); err != nil {
			return err
		}
	}
	return c.awaitEnd(ctx, c.reaches)
}

// awaitEnd fails if the probe still connects after partitionEffectTimeout.
func (c cut) awaitEnd(ctx context.Context, reaches func(context.Context) (bool, error)) error {
	switch {
	case c.ends(ctx, cutFails, reaches):
		return nil
	case c.stopping(ctx):
		return ErrStopped
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return errNoEffect
}

func (c cut) reconnect(ctx context.Context) error {
	targets := c.step.Payload.Targets
	c.emit(c.stepEvent(EventNote, c.step, "restarting these replicas, because their established connections survived the network "+
		"partition: "+joinReplicas(targets)))
	c.strikes()
	return c.each(planner.ClustersWith(targets), func(cluster string) error {
		return c.Faults.Begin(ctx, cluster, planner.FaultRestart, in(cluster, targets))
	})
}

// ends returns false if the probe still connects when the time is up.
func (c cut) ends(ctx context.Context, within time.Duration, reaches func(context.Context) (bool, error)) bool {
	clusters := planner.ClustersWith(c.step.Payload.Targets)
	return c.waits().poll(ctx, wait{
		clusters: clusters, deadline: within, recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			if reached, err := reaches(ctx); reached || err != nil {
				return []string{"the drill's NetworkPolicy to block traffic"}, nil
			}
			return nil, nil
		},
	}) == nil
}

// reaches reports whether the first running target still reaches what the drill blocks. An error means that this is unknown.
func (c cut) reaches(ctx context.Context) (bool, error) {
	seen := c.observeAll(ctx, c.clusters())
	id, err := running(seen, c.step.Payload.Targets)
	if err != nil {
		return false, err
	}
	switch c.step.Payload.Fault {
	case planner.FaultNames:
		return c.gate().wellIn(ctx, seen, id), nil
	case planner.FaultAPI:
		return c.answers(ctx, id, *c.Profile.Hooks.Connects, apiPort, apiServer)
	default:
		return c.answers(ctx, id, *c.Profile.Hooks.Serves, c.Profile.SeedPort, "")
	}
}

// connects reports whether an isolated replica can open a new connection to a replica on the other side.
func (c cut) connects(ctx context.Context) (bool, error) {
	seen, cut := c.observeAll(ctx, c.clusters()), planner.ClustersWith(c.step.Payload.Targets)
	var others []regions.ReplicaID
	for _, r := range c.Topology.Replicas() {
		if !slices.Contains(cut, r.ID.Cluster) {
			others = append(others, r.ID)
		}
	}
	from, err := running(seen, c.step.Payload.Targets)
	to, errTo := running(seen, others)
	if err = errors.Join(err, errTo); err != nil || c.Profile.Hooks.Connects == nil {
		return false, err
	}
	return c.answers(ctx, from, *c.Profile.Hooks.Connects, c.Profile.SeedPort, c.database().host(to))
}

func running(v view, ids []regions.ReplicaID) (regions.ReplicaID, error) {
	for _, id := range ids {
		if pod := planner.FindPod(v.states[id.Cluster], id); pod != nil && pod.Running() {
			return id, nil
		}
	}
	return regions.ReplicaID{}, errors.New("none of these replicas is running: " + joinReplicas(ids))
}

// The in-cluster address of the API server (kubernetes.io, "Accessing the Kubernetes API from a Pod").
const (
	apiServer = "kubernetes.default.svc"
	apiPort   = 443
)

// answers runs a hook in a replica and reports whether it succeeded. A timeout counts as a failure.
func (c cut) answers(ctx context.Context, id regions.ReplicaID, hook kustomize.Hook, port int, about string) (bool, error) {
	argv, err := hook.CommandFor(c.database().host(id), port, about)
	if err != nil {
		return false, err
	}
	result, err := c.database().exec(ctx, id, argv, hook.TimeoutDuration())
	switch {
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
		return false, nil
	case err != nil:
		return false, err
	case result.ExitCode == commandNotFound:
		return false, fmt.Errorf("pod %s has no %s executable", id, argv[0])
	}
	return result.Succeeded(hook), nil
}

const commandNotFound = 127

// over fails if the partition did not last until the end of the drill.
func (c cut) over(ctx context.Context) error {
	reached, err := c.reaches(ctx)
	if err != nil {
		return fmt.Errorf("cannot verify that traffic stayed blocked until the end of the drill: %w", err)
	}
	if reached {
		return errors.New("the drill ended early: traffic is no longer blocked for " + joinReplicas(c.step.Payload.Targets))
	}
	return nil
}
