package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// networkPartition is the kind of injectFaultStep that blocks traffic of running replicas, and verifies that the block is effective.
type networkPartition struct{ injectFaultStep }

const (
	// peerLossDetectionTime is how long a database may take to notice that it has lost its peers.
	peerLossDetectionTime = 15 * time.Second
	// partitionEffectTimeout is how long to wait before concluding that the network does not enforce the block.
	partitionEffectTimeout = time.Minute
)

var errPartitionIneffective = errors.New("the drill did not block any traffic: either the clusters' network plugin does not enforce " +
	"NetworkPolicies, or another NetworkPolicy allows the traffic")

var errPartitionUnmeasurable = errors.New("cannot measure the drill's effect, so no traffic was blocked. The connections to block are " +
	"already " +
	"failing, or cannot be tested, from these replicas")

func (c networkPartition) injectPartition(ctx context.Context) error {
	clusters, fault := planner.ClustersOfReplicas(c.step.Payload.Targets), c.step.Payload.Fault
	if fault == planner.FaultIsolate {
		clusters = c.run.activeClusters() // block traffic on both sides
	}
	if connected, err := c.isStillConnected(ctx); err != nil || !connected {
		return errors.Join(fmt.Errorf("%w: %s", errPartitionUnmeasurable, joinReplicaIDs(c.step.Payload.Targets)), err)
	}
	c.run.startFaultRenewal(ctx, clusters)
	c.emitFaultEvent()
	err := c.runInClusters(clusters, func(cluster string) error {
		return c.run.Faults.Cut(ctx, cluster, fault, planner.BlockedPodCIDRs(c.run.Topology,
			planner.ClustersOfReplicas(c.step.Payload.Targets), cluster))
	})
	if err != nil {
		return err
	}
	return c.waitForEffect(ctx)
}

// emitFaultEvent announces that the failure starts. The drill's duration counts from when its effect is observed.
func (c networkPartition) emitFaultEvent() {
	c.run.emitEvent(c.run.newStepEvent(EventFault, c.step, "injecting failure: "+c.step.Summary))
}

// waitForEffect waits until the traffic is blocked. Isolated replicas that still reach their peers although new connections fail are
// restarted, because many network plugins leave established connections open. The other faults affect new connections only.
func (c networkPartition) waitForEffect(ctx context.Context) error {
	if c.step.Payload.Fault == planner.FaultIsolate {
		if c.waitUntilBlocked(ctx, peerLossDetectionTime, c.isStillConnected) {
			return nil
		}
		if err := c.requireBlocked(ctx, c.canOpenConnection); err != nil {
			return err
		}
		if err := c.restartTargets(ctx); err != nil {
			return err
		}
	}
	return c.requireBlocked(ctx, c.isStillConnected)
}

// requireBlocked fails if the probe still connects after partitionEffectTimeout.
func (c networkPartition) requireBlocked(ctx context.Context, probe func(context.Context) (bool, error)) error {
	switch {
	case c.waitUntilBlocked(ctx, partitionEffectTimeout, probe):
		return nil
	case c.run.isStopRequested(ctx):
		return ErrStopped
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return errPartitionIneffective
}

func (c networkPartition) restartTargets(ctx context.Context) error {
	targets := c.step.Payload.Targets
	c.emitNote("restarting these replicas, because their established connections survived the network " +
		"partition: " + joinReplicaIDs(targets))
	c.emitFaultEvent()
	return c.runInClusters(planner.ClustersOfReplicas(targets), func(cluster string) error {
		return c.run.Faults.Begin(ctx, cluster, planner.FaultRestart, replicasInCluster(cluster, targets))
	})
}

// waitUntilBlocked returns false if the probe still connects when the time is up.
func (c networkPartition) waitUntilBlocked(ctx context.Context, within time.Duration, probe func(context.Context) (bool, error)) bool {
	clusters := planner.ClustersOfReplicas(c.step.Payload.Targets)
	return c.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: within, pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			if connected, err := probe(ctx); connected || err != nil {
				return []string{"the drill's NetworkPolicy to block traffic"}, nil
			}
			return nil, nil
		},
	}) == nil
}

// isStillConnected reports whether the first running target still reaches what the drill blocks. An error means that this is unknown.
func (c networkPartition) isStillConnected(ctx context.Context) (bool, error) {
	seen := c.run.observeReachable(ctx, c.run.activeClusters())
	id, err := firstRunningReplica(seen, c.step.Payload.Targets)
	if err != nil {
		return false, err
	}
	switch c.step.Payload.Fault {
	case planner.FaultDNS:
		if !slices.ContainsFunc(c.healthChecker().healthRules().Tables, profiles.HealthTable.ListsPeers) {
			return c.canOpenConnection(ctx)
		}
		return c.healthChecker().isHealthyFrom(ctx, seen, id), nil
	case planner.FaultAPI:
		return c.runProbe(ctx, id, *c.run.Profile.Hooks.Connectivity, apiServerPort, apiServerHost)
	default:
		return c.runProbe(ctx, id, *c.run.Profile.Hooks.QuorumRead, c.run.Profile.SeedPort, "")
	}
}

// canOpenConnection reports whether an isolated replica can open a new connection to a replica on the other side.
func (c networkPartition) canOpenConnection(ctx context.Context) (bool, error) {
	seen, isolated := c.run.observeReachable(ctx, c.run.activeClusters()), planner.ClustersOfReplicas(c.step.Payload.Targets)
	var others []regions.ReplicaID
	for _, r := range c.run.Topology.MemberReplicas() {
		if !slices.Contains(isolated, r.ID.Cluster) {
			others = append(others, r.ID)
		}
	}
	from, err := firstRunningReplica(seen, c.step.Payload.Targets)
	to, errTo := firstRunningReplica(seen, others)
	if err = errors.Join(err, errTo); err != nil || c.run.Profile.Hooks.Connectivity == nil {
		return false, err
	}
	return c.runProbe(ctx, from, *c.run.Profile.Hooks.Connectivity, c.run.Profile.SeedPort, c.databaseClient().declaredHost(to))
}

func firstRunningReplica(v clusterSnapshot, ids []regions.ReplicaID) (regions.ReplicaID, error) {
	for _, id := range ids {
		if v.replica(id).IsRunning() {
			return id, nil
		}
	}
	return regions.ReplicaID{}, errors.New("none of these replicas is running: " + joinReplicaIDs(ids))
}

// The in-cluster address of the API server (kubernetes.io, "Accessing the Kubernetes API from a Pod").
const (
	apiServerHost = "kubernetes.default.svc"
	apiServerPort = 443
)

// runProbe runs a hook in a replica and reports whether it succeeded. A timeout counts as a failure.
func (c networkPartition) runProbe(ctx context.Context, id regions.ReplicaID, hook profiles.Hook, port int, target string) (bool, error) {
	argv, err := hook.CommandFor(c.databaseClient().declaredHost(id), port, target)
	if err != nil {
		return false, err
	}
	result, err := c.databaseClient().execInReplica(ctx, id, argv, hook.TimeoutDuration())
	switch {
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
		return false, nil
	case err != nil:
		return false, err
	case result.ExitCode == exitCommandNotFound:
		return false, fmt.Errorf("pod %s has no %s executable", id, profiles.ProgramName(argv))
	}
	return result.Succeeded(hook), nil
}

const exitCommandNotFound = 127

// verifyStillBlocked fails if the partition did not last until the end of the drill.
func (c networkPartition) verifyStillBlocked(ctx context.Context) error {
	connected, err := c.isStillConnected(ctx)
	if err != nil {
		return fmt.Errorf("cannot verify that traffic stayed blocked until the end of the drill: %w", err)
	}
	if connected {
		return errors.New("the drill ended early: traffic is no longer blocked for " + joinReplicaIDs(c.step.Payload.Targets))
	}
	return nil
}
