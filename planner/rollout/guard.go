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

// guard keeps a step from taking replicas down while that is not safe.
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

// errWaited: nothing is in the way any more, but something was.
var errWaited = errors.New("the step's safety checks must be repeated, because the clusters may have changed while the step was waiting")

// guardRecheck is how often a guard reads all clusters while something is in the way.
const guardRecheck = heartbeat / 10

// run runs an act that takes the targets down (or, with none, adds a replica) once live health allows it. It reads
// every cluster freshly, checks the budget and the promise against what it read, and then acts under preconditions from
// that same read. If something is in the way, it waits for a change, never longer than the run's timeout. What was down
// meanwhile may have left the database with work to do, so the database must then pass its own gate again before the
// act. If nothing was in the way, the database is asked once.
func (g guard) run(ctx context.Context, targets []regions.ReplicaID, act func(context.Context, view) error) error {
	return g.runAfter(ctx, targets, nil, act)
}

// runAfter is run with something to do first: once everything allows the act, prepare runs, which disturbs nobody and
// may take a while; then everything is checked again.
func (g guard) runAfter(ctx context.Context, targets []regions.ReplicaID, prepare, act func(context.Context, view) error) error {
	act = g.keepingDisks(targets, act)
	for began := g.Now(); ; {
		err := g.attempt(ctx, targets, prepare, act)
		if errors.Is(err, errNotPermitted) {
			g.releaseEvictions(ctx) // people may take days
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
				g.releaseEvictions(ctx) // it may take long
				return missing, nil
			}
			return retryChanged(act(ctx, fresh), g.step.Cluster)
		},
	})
}

// asksGate tells whether the act waits for the database's own health check. It does not if the database may need the
// act to get healthy.
func (g guard) asksGate(v view, targets []regions.ReplicaID) bool {
	return g.gate().exists() && !g.mends(v, targets) && !g.policy.recovery
}

// makeReady does what comes before the act, and checks everything again if that took time. The database is asked for
// its health once more before a replica is taken down: it passed its gate before the soak, and what has happened since
// need not show in the pods. Where readiness needs no quorum, a replica that has lost the others is still ready.
// Evictions are refused before the last look, so that this look shows everything that was evicted until then.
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

// inTheWay reads every cluster freshly and says why the targets may not be taken down now.
func (g guard) inTheWay(ctx context.Context, targets []regions.ReplicaID) (view, []string) {
	fresh := g.observeAll(ctx, g.clusters())
	missing := fresh.silent(g.clusters())
	if len(missing) == 0 {
		missing = g.forbids(ctx, fresh, targets)
	}
	return fresh, missing
}

// repairs tells whether the act only mends replicas that do not come back by themselves, which costs nothing.
func repairs(v view, targets []regions.ReplicaID) bool {
	return len(targets) > 0 && !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool { return !stuck(v, id) })
}

// mends tells whether the act takes down no replica that serves: it repairs one, or people named one that is down.
func (g guard) mends(v view, targets []regions.ReplicaID) bool {
	serves := func(id regions.ReplicaID) bool {
		pod := planner.FindPod(v.states[id.Cluster], id)
		return pod == nil || pod.Up()
	}
	return repairs(v, targets) || g.step.Traits().Named && !slices.ContainsFunc(targets, serves)
}

// hangs tells whether people named replicas that were down when the plan was made and still are. Each of several may need its restart,
// so none waits for another, unless their controller makes no pod before those below it are ready.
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

// stuck tells whether the replica is down and making its pod anew may mend that. One that is merely starting may serve
// by the time its controller takes it down.
func stuck(v view, id regions.ReplicaID) bool {
	state := v.states[id.Cluster]
	return replicas.IsStuck(planner.FindSet(state, id.Pool), planner.FindPod(state, id))
}

// onlyFailing tells whether the targets fail to start, and all others that are down do so too, or run and wait for a
// quorum that does not exist. None of them comes back by itself: mending one takes nothing away, and waiting for the
// others first would never end. If one is merely starting, the guard waits for it.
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

// failing tells whether the replica's pod cannot start (because of its image, its configuration or its place).
func failing(v view, id regions.ReplicaID) bool {
	pod := planner.FindPod(v.states[id.Cluster], id)
	return pod != nil && pod.Waiting != "" && !pod.Terminating
}

// starting says which targets are down but will come back by themselves.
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

// forbids says why the targets may not be taken down now. The budget counts the targets together with the replicas that
// are down, whoever took them down, and the promise is checked against the live layout. A replica is added only while
// none is down, but one that is missing comes back even then.
func (g guard) forbids(ctx context.Context, v view, targets []regions.ReplicaID) []string {
	if !g.plan.Promise.InForce {
		return nil // nothing was initialised, so nothing is promised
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

// unseenSets names the StatefulSets whose controller has not seen their newest spec yet: it is not known what it is
// about to do.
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

// promiseBlocker checks the promise against the members that their StatefulSets still ask for, without the targets and
// those that nobody can count on.
func (b stepBase) promiseBlocker(v view, others map[regions.ReplicaID]string, targets []regions.ReplicaID) []string {
	members := regions.MembersNow(b.Topology, v.all(), regions.UnaskedLeave)
	members.Layout.Replication = b.plan.Promise.Replication
	if members.Layout.Model == regions.ModelNone || len(targets) == 0 {
		return nil // adding a replica takes nothing away
	}
	exposure := members.Exposure(slices.AppendSeq(slices.Clone(targets), maps.Keys(others))...)
	if reason := planner.BreaksPromise(exposure, b.plan.PromisedMeanwhile()); reason != "" {
		return []string{fmt.Sprintf("enough ready replicas to meet the survival goal (with %s down, %s)", joinReplicas(targets), reason)}
	}
	return nil
}

// reasons say of each replica what is wrong, in the replicas' order.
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

// inOrder lists the expected replicas in the order of a rollout: the clusters in its order, and the replicas of each as
// the topology orders them.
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
