package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// NoQuorumError is the error of a run that completed its steps, but unexpectedly ended without a confirmed quorum.
type NoQuorumError struct {
	// CausedByUpdate is set if replicas fail to start with the pod template that the run rolled out, and the quorum would return with
	// them. Otherwise a rollback does not help.
	CausedByUpdate bool
	// Down are the voters that are not ready, are scaled to zero, or are in an unreachable cluster.
	Down []regions.ReplicaID
	// Unreachable are the clusters whose replicas may still provide a quorum. If there are none, the quorum is lost.
	Unreachable []string
}

func (e *NoQuorumError) Error() string {
	if len(e.Unreachable) > 0 {
		return "all steps are done, but cannot confirm that the database has a quorum: too few replicas are ready outside the " +
			"unreachable clusters (" + strings.Join(e.Unreachable, ", ") + ")"
	}
	return fmt.Sprintf("all steps are done, but the database has no quorum: %s down", joinReplicaIDs(e.Down))
}

// finalQuorumGrace is how long the last check waits for a quorum, so that one failed read or readiness probe does not fail a run.
const finalQuorumGrace = 15 * time.Second

// verifyFinalQuorum fails a run that ends without a quorum, unless that was expected.
func (x *planExecution) verifyFinalQuorum(ctx context.Context) error {
	if x.plan.Destroys || x.plan.AcceptsOutage || x.Topology.Spec.Survive.Model == regions.ModelNone {
		return nil
	}
	for deadline := x.Now().Add(finalQuorumGrace); ; {
		err := x.checkFinalQuorum(ctx)
		if err == nil || ctx.Err() == nil && !x.Now().Before(deadline) {
			return err
		}
		if !x.Clock.Wait(ctx, nil, guardPollInterval) {
			return context.Cause(ctx)
		}
	}
}

// readinessGrace covers a readiness probe's delay after a leadership transfer.
const readinessGrace = 30 * time.Second

// awaitFinalReadiness lets the pods' readiness catch up with a health check that has passed, because the run's summary is based on it. A
// replica that stays unready fails no run.
func (x *planExecution) awaitFinalReadiness(ctx context.Context) {
	if !x.plan.HasStep(func(t planner.Traits) bool { return t.MovesLeader || t.IsPlannedOutage }) {
		return
	}
	ctx, cancel := x.Clock.WithTimeout(ctx, readinessGrace)
	defer cancel()
	for {
		v, changed := x.watchCache.latestSnapshot()
		if !slices.ContainsFunc(replicas.Members(v.reachableStates()...), func(r replicas.Replica) bool {
			return r.Process == replicas.Unready && !slices.Contains(x.plan.Down, r.ID)
		}) || !x.Clock.Wait(ctx, changed, clock.Forever) {
			return
		}
	}
}

// checkFinalQuorum reads evacuated clusters too, and the state ConfigMaps, which the watches omit.
func (x *planExecution) checkFinalQuorum(ctx context.Context) error {
	removed := x.removedClusters()
	topology := regions.WithoutClusters(x.Topology, removed)
	v := x.observeReachable(ctx, lists.Difference(x.plan.ReachableClusters(), removed))
	evacuated := x.evacuatedClusters(v)
	// Without its state, all declared replicas of a stopped cluster count as down, even those that have left no PVC.
	states := lists.Filter(v.sortedStates(), func(s regions.ClusterState) bool {
		return len(s.AllPods()) > 0 || !slices.Contains(evacuated, s.Cluster)
	})
	members := regions.ObservedMembership(topology, states, regions.SurplusCountsAsMember).
		WithPendingChanges(states, x.expectedDown.removalProgress())
	members.Layout.Replication = x.replicationRules()
	if members.FaultTolerance().HasQuorum() || !x.isQuorumExpected(members) {
		return nil
	}
	unreachable := lists.Difference(slices.Concat(x.plan.UnreachableClusters(), slices.Sorted(maps.Keys(v.errs))),
		slices.Concat(removed, evacuated))
	// One successful read proves the quorum of a single group, but not that of every range.
	if len(unreachable) > 0 || members.Layout.Model == regions.ModelQuorumGroup {
		reports := stepBase{run: x}.databaseClient().client().ReplicaReports(ctx, x.Profile, states)
		if slices.ContainsFunc(reports, func(r regions.ReplicaReport) bool { return r.HasQuorumRead }) {
			return nil
		}
	}
	lost := &NoQuorumError{Unreachable: unreachable, CausedByUpdate: x.isQuorumLostByUpdate(v, members)}
	for _, m := range members.Layout.Members {
		if members.Down[m.ID] {
			lost.Down = append(lost.Down, m.ID)
		}
	}
	return hintedError{lost, x.finalQuorumHint(lost, lists.Filter(evacuated, func(c string) bool { return v.states[c].Cluster != "" }))}
}

// removedClusters returns the clusters that are no longer part of the database once the plan is done.
func (x *planExecution) removedClusters() []string {
	var out []string
	if x.plan.Recovery != nil {
		out = slices.Clone(x.plan.Recovery.Lost)
	}
	for _, s := range x.plan.Steps {
		if news := s.Traits().HistoryChange; news == regions.ChangeClusterRemoved || news == regions.ChangeClusterCleanedUp {
			out = append(out, s.Cluster)
		}
	}
	return lists.Filter(out, func(cluster string) bool { return regions.IsClusterBeingRemoved(x.Topology, cluster) })
}

func (x *planExecution) evacuatedClusters(v clusterSnapshot) []string {
	observed := lists.Map(v.sortedStates(), func(s regions.ClusterState) planner.Observation {
		return planner.Observation{Cluster: s.Cluster, State: s}
	})
	return lists.Filter(regions.ClusterNames(x.Topology), func(cluster string) bool {
		_, evacuated := planner.EvacuationOf(cluster, observed, x.Now())
		return evacuated
	})
}

// isQuorumExpected reports whether the run began with a quorum, or made enough replicas ready for one. The quorum of a database whose
// data is replaced says nothing about its successor.
func (x *planExecution) isQuorumExpected(members regions.Membership) bool {
	replacesData := x.plan.Recovery != nil && x.plan.Recovery.ReplacesData
	if !x.plan.Lifecycle().IsNew() && x.plan.Goal.Now.HasQuorum() && !replacesData {
		return true
	}
	return hasQuorumWith(members, lists.FlatMap(x.plan.Steps, func(s planner.Step) []regions.ReplicaID {
		if s.Payload.Condition != planner.ConditionReady {
			return nil
		}
		return s.Payload.Targets
	}))
}

// isQuorumLostByUpdate counts running replicas as up, because they may only be waiting for the quorum.
func (x *planExecution) isQuorumLostByUpdate(v clusterSnapshot, members regions.Membership) bool {
	var failing, waiting []regions.ReplicaID
	for id := range members.Down {
		state := v.states[id.Cluster]
		updated := slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
			return s.Traits().Replicas == planner.EffectRestarts && !s.Traits().KeepsTemplate && slices.Contains(s.Disrupts, id)
		})
		switch r := v.replica(id); {
		case r.Pod == nil || quorum.IsOnFailedNode(state, *r.Pod):
		case updated && (r.IsFailing() || r.IsCrashing(x.Now())):
			failing = append(failing, id)
		case r.IsRunning():
			waiting = append(waiting, id)
		}
	}
	return len(failing) > 0 && hasQuorumWith(members, slices.Concat(failing, waiting))
}

// hasQuorumWith reports whether the members would have a quorum if the given replicas were up.
func hasQuorumWith(members regions.Membership, up []regions.ReplicaID) bool {
	down := maps.Clone(members.Down)
	for _, id := range up {
		delete(down, id)
	}
	return members.Layout.FaultTolerance(down).HasQuorum()
}

// finalQuorumHint never suggests re-running the command, which has nothing left to do. restorable are the reachable evacuated clusters.
func (x *planExecution) finalQuorumHint(lost *NoQuorumError, restorable []string) string {
	const diagnose = "run `quorate status`, which shows why replicas are down and what to do next"
	switch {
	case len(restorable) > 0:
		return "start the evacuated replicas with " + planner.RestoreRegionsHint(lists.SortedUnique(lists.Map(restorable,
			x.Topology.RegionOf))) + ". If the quorum does not return, " + diagnose
	case len(lost.Unreachable) > 0:
		return "restore access to " + strings.Join(lost.Unreachable, ", ") + ", then check the quorum with `quorate status`"
	}
	return diagnose + ". See `quorate explain runbooks/quorum-lost`"
}
