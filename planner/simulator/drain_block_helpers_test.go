package simulator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// simulatedBudget is a cluster's PodDisruptionBudget, as one webhook process changes it.
type simulatedBudget struct {
	d               *drainSimulator
	cluster, holder string
}

// startBlock polls the pods in place of a watch. The caller has locked the simulator.
func (d *drainSimulator) startBlock(ctx context.Context, judge evictions.Judge) *evictions.Block {
	d.turns++
	cluster := judge.Cluster
	budget := simulatedBudget{d, cluster, fmt.Sprint(drains.HolderWebhook, d.turns)}
	safeState := ""
	block := &evictions.Block{
		Budget: budget,
		Assess: func(ctx context.Context) (map[regions.ReplicaID]string, error) {
			var state string
			d.readLocked(func() { state = d.describeMembers() })
			if state == safeState { // planning again for hours of simulated time is slow
				return map[regions.ReplicaID]string{}, nil
			}
			denials, err := judge.Assess(ctx)
			if err == nil && len(denials) == 0 {
				safeState = state
			}
			return denials, err
		},
		ReadLocal: func(ctx context.Context) (local drains.Local, _ error) {
			err := budget.request(ctx, func() {
				local = *d.local[cluster]
				local.Pods, local.Admitted = d.clusters[cluster].memberPods(), slices.Clone(local.Admitted)
				local.Waiting = slices.Clone(d.clusters[cluster].webhook.waiting)
			})
			return local, err
		},
	}
	d.running.Go(func() { block.Run(ctx) })
	d.running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(2 * time.Second) {
			d.readLocked(func() {
				for _, c := range d.clusters {
					for _, pod := range c.memberPods() {
						block.ObservePod(pod)
					}
				}
			})
		}
	})
	return block
}

func (d *drainSimulator) describeMembers() (out string) {
	for _, name := range d.clusterNames() {
		out += fmt.Sprint(d.clusters[name].apiUnreachable, d.clusters[name].memberPods())
	}
	return out
}

func (c *fakeCluster) memberPods() (out []drains.Pod) {
	down := c.downReplicas()
	for _, pod := range c.sortedPods() {
		out = append(out, drains.Pod{ID: pod.id, UID: pod.uid, IsUp: !slices.Contains(down, pod.id), Terminating: pod.terminating})
	}
	return out
}

func (b simulatedBudget) request(ctx context.Context, handle func()) (err error) {
	b.d.readLocked(func() {
		if c := b.d.clusters[b.cluster]; c.apiUnreachable || ctx.Err() != nil {
			err = c.newUnreachableError()
		} else {
			handle()
		}
	})
	return err
}

func (b simulatedBudget) Block(ctx context.Context, _ string) error {
	return b.request(ctx, func() { b.d.holds[[2]string{b.cluster, b.holder}] = b.d.now().Add(evictionBlockDuration) })
}

func (b simulatedBudget) Release(ctx context.Context) error {
	return b.request(ctx, func() { delete(b.d.holds, [2]string{b.cluster, b.holder}) })
}

func (b simulatedBudget) Lift(ctx context.Context, id regions.ReplicaID, uid string, holders ...string) error {
	return b.request(ctx, func() {
		local := b.d.local[b.cluster]
		local.Admitted = drains.WithRecord(local.Admitted, drains.NewRecord(id, uid, b.d.now()))
		maps.DeleteFunc(b.d.holds, func(key [2]string, _ time.Time) bool {
			return key[0] == b.cluster && slices.ContainsFunc(holders, func(h string) bool { return strings.HasPrefix(key[1], h) })
		})
	})
}

// isBlocked includes the hold of a run. The caller has locked the simulator.
func (d *drainSimulator) isBlocked(cluster string) bool {
	for key, until := range d.holds {
		if key[0] == cluster && d.now().Before(until) {
			return true
		}
	}
	return d.now().Before(d.clusters[cluster].evictionsBlockedUntil)
}

// drainHolds sets the holds of the drain that has the lock.
type drainHolds struct {
	d *drainSimulator
	r *simulatedRun
}

func (h drainHolds) Block(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	return nil, h.r.sendWrite(ctx, h.d.clusters[cluster], "refuse-evictions", func() error {
		h.d.holds[[2]string{cluster, drains.HolderDrain}] = h.d.now().Add(evictionBlockDuration)
		return nil
	})
}

func (h drainHolds) Release(ctx context.Context, cluster string) error {
	return h.r.sendWrite(ctx, h.d.clusters[cluster], "allow-evictions", func() error {
		delete(h.d.holds, [2]string{cluster, drains.HolderDrain})
		return nil
	})
}

// queriesInTurn fails the test if a drain queries the database without any Lease.
type queriesInTurn struct {
	podsPort
	d *drainSimulator
}

func (q queriesInTurn) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	q.checkTurn()
	return q.podsPort.Exec(ctx, id, argv)
}

func (q queriesInTurn) Replan(ctx context.Context, plan *planner.Plan) (*planner.Plan, error) {
	if plan.Goal.Applies {
		q.checkTurn()
	}
	return q.simulatedRun.Replan(ctx, plan)
}

func (q queriesInTurn) checkTurn() {
	q.d.readLocked(func() {
		if !q.crashed && !strings.Contains(q.d.leaseHolders(), q.id+" ") {
			q.d.t.Errorf("%s queries the database out of turn\n%s", q.id, q.d.logTail())
		}
	})
}

// leaseHolders ends each holder with a space. The caller has locked the simulator.
func (d *drainSimulator) leaseHolders() (out string) {
	for _, c := range d.clusters {
		out += c.lease.holder + " "
	}
	return out
}
