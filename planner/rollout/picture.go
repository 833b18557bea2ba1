package rollout

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// healthEvery keeps short-lived states out of the output.
const healthEvery = time.Second

// tellHealth emits an event whenever health changes, and a final one when ctx is cancelled.
func (x *execution) tellHealth(ctx context.Context) {
	var told *Health
	for ended := false; ; {
		v, changed := x.fleet.look()
		if now := x.health(v); len(v.states) > 0 && !reflect.DeepEqual(now, told) {
			told = now
			x.emit(Event{Type: EventHealth, Health: now})
		}
		if ended {
			return
		}
		ended = !x.pause(ctx, changed)
	}
}

// pause waits for minHealthEventInterval and then for a change. It returns false once ctx is cancelled.
func (x *execution) pause(ctx context.Context, changed <-chan struct{}) bool {
	return x.Clock.Wait(ctx, nil, healthEvery) && x.Clock.Wait(ctx, changed, clock.Forever)
}

func (x *execution) health(v view) *Health {
	departures := x.excused.departures()
	h := healthIn(v, x.Topology, x.plan, departures)
	if rules := x.placed.Load(); rules != nil {
		h.Exposure = planner.ExposureShown(*rules, x.Topology, v.answering(), departures)
	}
	h.Unsure = claims(h.Exposure) && x.copies.unsure(v) || mayBeGone(v, x.plan, departures)
	return h
}

// mayBeGone reports whether the pod of a replica that is being removed has stopped before the database confirmed the removal. A member
// exits once it is removed, so this is probably harmless.
func mayBeGone(v view, plan *planner.Plan, departures regions.Departures) bool {
	for id, gone := range departures {
		pod := planner.FindPod(v.states[id.Cluster], id)
		if !gone && pod != nil && !pod.Running() && plan.Promise.Now.Slack == plan.Promise.AtRest.Slack {
			return true
		}
	}
	return false
}

// HealthAtFirst returns the health that a plan was based on, or nil if it was planned offline.
func HealthAtFirst(in planner.Input, plan *planner.Plan) *Health {
	if in.Offline {
		return nil
	}
	v := emptyView()
	for _, o := range in.Observed {
		if o.Unreachable == "" {
			v.states[o.Cluster] = o.State
		}
	}
	return healthIn(v, in.Topology, plan, departuresOf(plan))
}

func healthIn(v view, t *regions.Topology, plan *planner.Plan, departures regions.Departures) *Health {
	h := &Health{Silent: silentNow(plan, v), Exposure: planner.ExposureShown(plan.Promise.Replication, t, v.answering(), departures)}
	for _, c := range t.OrderedClusters() {
		region := t.RegionOf(c.Name)
		for _, p := range t.Pools(c) {
			for ordinal := range p.Replicas {
				id := regions.ReplicaID{Cluster: c.Name, Pool: p.Name, Ordinal: ordinal}
				h.Replicas = append(h.Replicas, replicaHealth(v, id, region))
			}
		}
		for _, pod := range v.states[c.Name].Pods {
			_, leaves := departures[pod.ID]
			if leaves && !slices.ContainsFunc(h.Replicas, func(r ReplicaHealth) bool { return r.ID == pod.ID }) {
				h.Replicas = append(h.Replicas, leavingHealth(v, pod.ID, region))
			}
		}
	}
	return h
}

// leavingHealth describes a replica that the topology no longer has, and that is not expected to be ready.
func leavingHealth(v view, id regions.ReplicaID, region string) ReplicaHealth {
	out := replicaHealth(v, id, region)
	if out.State != ReplicaUnseen && out.State != ReplicaStopping {
		out.State = ReplicaLeaving
	}
	return out
}

// silentNow returns the unreachable clusters and those that the run skips.
func silentNow(plan *planner.Plan, v view) []string {
	return slices.Sorted(slices.Values(slices.AppendSeq(plan.Away(), maps.Keys(v.errs))))
}

func (v view) answering() []regions.ClusterState {
	return slices.DeleteFunc(slices.Clone(v.all()), func(s regions.ClusterState) bool { return v.errs[s.Cluster] != nil })
}

func replicaHealth(v view, id regions.ReplicaID, region string) ReplicaHealth {
	out := ReplicaHealth{ID: id, Region: region, State: ReplicaUnseen}
	state, known := v.states[id.Cluster]
	if !known || v.errs[id.Cluster] != nil {
		return out
	}
	pod := planner.FindPod(state, id)
	out.State = replicaState(pod)
	if set := planner.FindSet(state, id.Pool); pod != nil && set != nil {
		out.Updated = pod.Revision == set.UpdateRevision
	}
	if out.State != ReplicaServing {
		out.Why = strings.TrimPrefix(planner.Blocker(state, id, planner.ConditionReady), id.String()+": ")
	}
	return out
}

func replicaState(pod *regions.PodState) ReplicaState {
	switch {
	case pod == nil:
		return ReplicaAbsent
	case pod.Up():
		return ReplicaServing
	case pod.Terminating:
		return ReplicaStopping
	case pod.Waiting != "":
		return ReplicaFailing
	}
	return ReplicaStarting
}
