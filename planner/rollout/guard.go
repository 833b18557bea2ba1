package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// guard keeps a step from taking replicas down while that is unsafe.
type guard struct {
	stepBase
	policy guardPolicy
}

// guardPolicy selects the checks that a guard makes.
type guardPolicy struct {
	// recovery is for a step that the database may need in order to become healthy: it finishes an interrupted change, or starts a replica
	// that is down. The guard then skips replica health, database health, approvals and maintenance windows. It still waits for a pause
	// to end, for unreachable clusters, and for StatefulSets that are deleted or that their controller has not observed.
	recovery bool
	// ignorePause lets the step continue while the deployment is paused.
	ignorePause bool
	// approvalRegion is the region whose approval the step needs, if rollout.approve lists it.
	approvalRegion string
}

// guard returns the step's guard with the default policy.
func (b stepBase) guard() guard {
	return guard{b, guardPolicy{ignorePause: b.finishesReplacement(), approvalRegion: b.step.Region}}
}

// recoveryGuard returns the step's guard with guardPolicy.recovery set.
func (b stepBase) recoveryGuard() guard {
	g := b.guard()
	g.policy.recovery = true
	return g
}

// errWaited means that the step is no longer blocked, but had to wait.
var errWaited = errors.New("the step's safety checks must be repeated, because the clusters may have changed while the step was waiting")

// guardRecheck is how often a blocked guard re-reads all clusters.
const guardRecheck = heartbeat / 10

// run runs an action that takes the targets down or, with no targets, adds a replica. It re-reads every cluster, checks maxUnavailable
// and the survival goal, and acts with preconditions from that same read.
//
// If the action is blocked, it waits for up to the run's timeout. The database may then have to catch up, so it must pass the full health
// check again. If nothing was blocked, its health is checked once.
func (g guard) run(ctx context.Context, targets []regions.ReplicaID, act func(context.Context, view) error) error {
	return g.runAfter(ctx, targets, nil, act)
}

// runAfter is runWhenSafe with a non-disruptive prepare function, which runs once all checks pass and may be slow. The checks are then
// repeated.
func (g guard) runAfter(ctx context.Context, targets []regions.ReplicaID, prepare, act func(context.Context, view) error) error {
	act = g.keepingDisks(targets, act)
	for began := g.Now(); ; {
		err := g.attempt(ctx, targets, prepare, act)
		if errors.Is(err, errNotPermitted) {
			g.releaseEvictions(ctx) // the wait may take days
			if err := g.awaitPermission(ctx, targets); err != nil {
				return err
			}
			began = g.Now()
			continue
		}
		if !errors.Is(err, errWaited) {
			return err
		}
		if g.Now().Sub(began) > 2*g.timeout() {
			return fmt.Errorf("timed out after %s: replicas keep alternating between ready and not ready", 2*g.timeout())
		}
		if err := g.gate().awaitHealthy(ctx); err != nil {
			return err
		}
	}
}

func (g guard) attempt(ctx context.Context, targets []regions.ReplicaID, prepare, act func(context.Context, view) error) error {
	waited := false
	return g.waits().poll(ctx, wait{
		clusters: g.clusters(), deadline: g.timeout(), recheck: guardRecheck, yields: true,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			fresh, missing := g.inTheWay(ctx, targets)
			if awaits, _ := g.forbidden(fresh, targets); awaits != "" {
				return nil, errNotPermitted
			}
			if len(missing) == 0 && waited && g.asksGate(fresh, targets) {
				return nil, errWaited
			}
			if len(missing) == 0 {
				var err error
				if fresh, missing, err = g.makeReady(ctx, fresh, targets, prepare); err != nil {
					return retryChanged(err, g.step.Cluster)
				}
			}
			if len(missing) > 0 {
				waited = true
				g.releaseEvictions(ctx) // the wait may be long
				return missing, nil
			}
			return retryChanged(act(ctx, fresh), g.step.Cluster)
		},
	})
}

// asksGate returns false if the database may need the action in order to become healthy.
func (g guard) asksGate(v view, targets []regions.ReplicaID) bool {
	return g.gate().exists() && !g.mends(v, targets) && !g.policy.recovery
}

// makeReady runs everything that precedes the action, and then repeats the checks.
//
// Database health is checked again because the last check preceded the soak, and a member that has since lost its peers can still be
// ready. Evictions are blocked before the final read, so that the read shows every earlier eviction.
func (g guard) makeReady(
	ctx context.Context, fresh view, targets []regions.ReplicaID, prepare func(context.Context, view) error,
) (view, []string, error) {
	asks := len(targets) > 0 && g.asksGate(fresh, targets)
	if asks {
		if missing, _ := g.gate().ask(ctx, fresh); len(missing) > 0 {
			return fresh, missing, nil
		}
	}
	if prepare != nil {
		if err := prepare(ctx, fresh); err != nil {
			return fresh, nil, err
		}
	}
	refuses := g.refusesEvictions(targets)
	if refuses {
		if leaving := g.keepRefusingEvictions(ctx); len(leaving) > 0 {
			return fresh, leaving, nil
		}
	}
	if !asks && prepare == nil && !refuses {
		return fresh, nil, nil
	}
	fresh, missing := g.inTheWay(ctx, targets)
	return fresh, missing, nil
}

// inTheWay re-reads every cluster and returns why the targets may not be taken down now.
func (g guard) inTheWay(ctx context.Context, targets []regions.ReplicaID) (view, []string) {
	fresh := g.observeAll(ctx, g.clusters())
	missing := fresh.silent(g.clusters())
	if len(missing) == 0 {
		missing = g.forbids(ctx, fresh, targets)
	}
	return fresh, missing
}

// repairs reports whether the action only repairs replicas that do not recover by themselves, which costs no availability.
func repairs(v view, targets []regions.ReplicaID) bool {
	return len(targets) > 0 && !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool { return !stuck(v, id) })
}

// mends reports whether the action disrupts no serving replica: the targets are stuck, or the user named them and they are down.
func (g guard) mends(v view, targets []regions.ReplicaID) bool {
	serves := func(id regions.ReplicaID) bool {
		pod := planner.FindPod(v.states[id.Cluster], id)
		return pod == nil || pod.Up()
	}
	return repairs(v, targets) || g.step.Traits().Named && !slices.ContainsFunc(targets, serves)
}

// hangs reports whether the user named replicas that were down at planning time and still are. Each may need its own restart, so none
// waits for another, except under OrderedReady while a lower ordinal is down.
func (g guard) hangs(v view, targets []regions.ReplicaID) bool {
	waits := func(id regions.ReplicaID) bool {
		state := v.states[id.Cluster]
		set := planner.FindSet(state, id.Pool)
		return set == nil || !set.Parallel && slices.ContainsFunc(planner.Expected(state), func(below regions.ReplicaID) bool {
			pod := planner.FindPod(state, below)
			return below.Pool == id.Pool && below.Ordinal < id.Ordinal && (pod == nil || !pod.Up())
		})
	}
	return g.step.Traits().Named && g.step.Payload.Condition == planner.ConditionRunning && g.mends(v, targets) &&
		!slices.ContainsFunc(targets, waits)
}

// stuck reports whether a replica is down and recreating its pod may fix that. A pod that is merely starting may be serving by the time
// its controller deletes it.
func stuck(v view, id regions.ReplicaID) bool {
	state := v.states[id.Cluster]
	return replicas.IsStuck(planner.FindSet(state, id.Pool), planner.FindPod(state, id))
}

// onlyFailing reports whether the targets fail to start, and all other down replicas fail too or wait for a lost quorum. None of them
// recovers by itself, so repairing one is harmless and waiting would never end. The guard does wait for a replica that is merely
// starting.
func (g guard) onlyFailing(v view, others map[regions.ReplicaID]string, targets []regions.ReplicaID) bool {
	quorum := regions.MembersNow(g.Topology, v.all(), regions.UnaskedStay).Exposure().Available()
	for id := range others {
		pod := planner.FindPod(v.states[id.Cluster], id)
		if waits := !quorum && pod != nil && pod.Running() && !pod.Ready; !waits && !failing(v, id) {
			return false
		}
	}
	return len(targets) > 0 && !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool { return !failing(v, id) })
}

// failing reports whether the replica's pod cannot start because of its image, configuration or scheduling.
func failing(v view, id regions.ReplicaID) bool {
	pod := planner.FindPod(v.states[id.Cluster], id)
	return pod != nil && pod.Waiting != "" && !pod.Terminating
}

// starting lists the targets that are down but will recover by themselves.
func starting(v view, targets []regions.ReplicaID) []string {
	var out []string
	down := downReasons(v)
	for _, id := range targets {
		if down[id] != "" && !stuck(v, id) {
			out = append(out, down[id])
		}
	}
	return out
}

// forbids returns why the targets may not be taken down. The targets and all down replicas count against maxUnavailable, and the live
// layout must meet the survival goal. A new replica is added only while none is down, but a missing one is always recreated.
func (g guard) forbids(ctx context.Context, v view, targets []regions.ReplicaID) []string {
	if !g.plan.Promise.InForce {
		return nil // the survival goal applies only after initialisation
	}
	if unseen := append(unseenSets(v), g.awaitedSets(v)...); len(unseen) > 0 {
		return unseen
	}
	if g.policy.recovery {
		return nil
	}
	others := g.excused.without(g.unhealthy(ctx, v))
	for _, id := range targets {
		delete(others, id)
	}
	if g.onlyFailing(v, others, targets) || g.hangs(v, targets) {
		return nil
	}
	budget := g.Topology.Spec.Rollout.MaxUnavailable
	if len(others)+len(targets) > budget || len(targets) == 0 && len(others) > 0 {
		return reasons(others)
	}
	if g.mends(v, targets) {
		return nil
	}
	if missing := starting(v, targets); len(missing) > 0 {
		return missing
	}
	return append(g.promiseBlocker(v, others, targets), g.plan.AwaitedNodes(g.step, v.all())...)
}

// unseenSets lists the StatefulSets whose controller has not observed the latest generation, so that its next action is unknown.
func unseenSets(v view) []string {
	var out []string
	for _, state := range v.all() {
		for _, set := range state.StatefulSets {
			if set.ObservedGeneration < set.Generation {
				out = append(out, fmt.Sprintf("the StatefulSet controller in %s to observe the latest generation of %s", state.Cluster,
					set.Name))
			}
		}
	}
	return out
}

// promiseBlocker checks the survival goal against the members that the StatefulSets still specify, without the targets and the unhealthy
// replicas.
func (b stepBase) promiseBlocker(v view, others map[regions.ReplicaID]string, targets []regions.ReplicaID) []string {
	members := regions.MembersNow(b.Topology, v.all(), regions.UnaskedLeave)
	members.Layout.Replication = b.plan.Promise.Replication
	if members.Layout.Model == regions.ModelNone || len(targets) == 0 {
		return nil // adding a replica disrupts nothing
	}
	exposure := members.Exposure(slices.AppendSeq(slices.Clone(targets), maps.Keys(others))...)
	if reason := planner.BreaksPromise(exposure, b.plan.PromisedMeanwhile()); reason != "" {
		return []string{fmt.Sprintf("enough ready replicas to meet the survival goal (with %s down, %s)", joinReplicas(targets), reason)}
	}
	return nil
}

// reasons returns the reasons ordered by replica ID.
func reasons(unhealthy map[regions.ReplicaID]string) []string {
	ids := slices.SortedFunc(maps.Keys(unhealthy), func(a, c regions.ReplicaID) int { return strings.Compare(a.String(), c.String()) })
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = unhealthy[id]
	}
	return out
}

func joinReplicas(ids []regions.ReplicaID) string {
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = id.String()
	}
	return strings.Join(out, ", ")
}

func inOrder(t *regions.Topology, v view) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, c := range t.OrderedClusters() {
		state := v.states[c.Name]
		state.Cluster = c.Name
		ids := planner.Expected(state)
		slices.SortStableFunc(ids, func(a, o regions.ReplicaID) int { return t.CompareUpdates(c, a, o) })
		out = append(out, ids...)
	}
	return out
}
