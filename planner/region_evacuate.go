package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Evacuation requests that a region's replicas stop gracefully and stay stopped.
type Evacuation struct {
	Region string
	// Unavailable is set if the user accepts a loss of quorum.
	Unavailable bool
}

// BuildEvacuate builds the plan that evacuates a region: it transfers leadership, stops the replicas and keeps their PVCs. It first marks
// the region as evacuated, so that no other plan restarts them.
func BuildEvacuate(in Input, e Evacuation) *Plan {
	in.Returns = append(slices.Clone(in.Returns), e.Region)
	ps := newPlanState(in)
	if ps.isEvacuationComplete(e.Region) && ps.evacuationDisagreement(e.Region) == "" {
		return e.buildIfAlreadyEvacuated(in)
	}
	p := runPlanningPasses(ps, e, []planningPass{ensureMemberListsFirst, checkPlannedOutage, func(ps *planState, b *planBuilder) {
		if len(b.plan.Refusals) > 0 {
			return
		}
		if !ps.isMarkedEvacuated(e.Region) { // otherwise an earlier run has already stopped some replicas
			addHealthCheck(ps, b, "")
		}
		e.addSteps(ps, b, 0)
	}})
	p.Summary.Added = 0 // only an apply starts missing replicas
	p.AcceptsOutage = e.Unavailable
	return p
}

// buildIfAlreadyEvacuated adds the final health check if an earlier run stopped before it. Otherwise the plan is empty.
func (e Evacuation) buildIfAlreadyEvacuated(in Input) *Plan {
	in.Returns = slices.DeleteFunc(in.Returns, func(region string) bool { return region == e.Region })
	return runPlanningPasses(newPlanState(in), e, []planningPass{func(ps *planState, b *planBuilder) {
		b.addNote("region " + e.Region + " is already evacuated")
		if run := ps.unverifiedRun(); run != "" {
			b.addNote("an earlier run (" + run + ") stopped before its final health check; this plan performs that check")
			b.chainStep(e.stopReplicasStep(ps.desiredReplicasInRegion(e.Region)))
			addHealthCheck(ps, b, "leave")
		}
	}})
}

func (ps *planState) clustersInRegion(region string) []*targetCluster {
	return slices.DeleteFunc(slices.Clone(ps.clusters), func(s *targetCluster) bool { return s.region != region })
}

// requestedReplicasInRegion returns the replicas according to spec.replicas of the region's StatefulSets.
func (ps *planState) requestedReplicasInRegion(region string) []regions.ReplicaID {
	return ps.firstReplicasInRegion(region, (*pool).liveReplicas)
}

// firstReplicasInRegion returns the first n replicas of each pool in a region.
func (ps *planState) firstReplicasInRegion(region string, n func(*pool) int) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range ps.clustersInRegion(region) {
		for _, p := range s.pools {
			out = append(out, p.firstReplicas(n(p))...)
		}
	}
	return out
}

func (ps *planState) desiredReplicasInRegion(region string) []regions.ReplicaID {
	return lists.FlatMap(ps.clustersInRegion(region), (*targetCluster).desiredReplicas)
}

// isMarkedEvacuated reports whether a region is recorded as evacuated, even if this plan restores it.
func (ps *planState) isMarkedEvacuated(region string) bool {
	in := ps.Input
	in.Returns = nil
	return slices.ContainsFunc(ps.clustersInRegion(region), func(s *targetCluster) bool { return in.isEvacuated(s.name) })
}

func (ps *planState) isEvacuationComplete(region string) bool {
	return ps.isMarkedEvacuated(region) && len(ps.requestedReplicasInRegion(region)) == 0 &&
		!slices.ContainsFunc(ps.clustersInRegion(region), func(s *targetCluster) bool {
			return len(s.state.AllPods()) > 0
		})
}

// addSteps adds the steps that stop a region's replicas. The evacuation expires after ttl or, if that is 0, lasts until the region is
// restored.
func (e Evacuation) addSteps(ps *planState, b *planBuilder, ttl time.Duration) {
	// includes those above spec.replicas
	stopping := ps.firstReplicasInRegion(e.Region, func(p *pool) int { return p.members })
	if ps.isMarkedEvacuated(e.Region) {
		stopping = ps.desiredReplicasInRegion(e.Region) // replicas that an earlier run stopped may still be terminating
	}
	noteUnderReplication(b, stopping)
	noteLocalClients(ps, b, stopping)
	record := Step{
		ID: "evacuated", Kind: KindHook, Region: e.Region, Summary: "Mark region " + e.Region + " as evacuated",
		Why: "its replicas stay stopped until you run `quorate region restore " + e.Region + "`", Payload: Payload{Hook: HookEvacuated},
	}
	if ttl > 0 {
		record.Payload.Duration = ttl.String()
	}
	b.chainStep(record)
	if ps.isEvacuationComplete(e.Region) {
		return // only the marker was missing in too many clusters
	}
	stop := e.stopReplicasStep(stopping)
	stop.Disrupts = stopping
	b.chainStep(b.withFaultTolerance(stop))
	for _, id := range stopping {
		b.members.Down[id] = true
	}
	addHealthCheck(ps, b, "leave")
}

// stopReplicasStep stops the replicas. For those that have already stopped, it ensures that no client is directed to them.
func (e Evacuation) stopReplicasStep(replicas []regions.ReplicaID) Step {
	return Step{
		ID: "leave", Kind: KindEvacuate, Region: e.Region, Summary: fmt.Sprintf("Stop %s in region %s",
			formatReplicaCount(len(replicas)), e.Region),
		Why: "leadership is transferred first; PVCs are kept", Payload: Payload{Targets: replicas, AcceptsOutage: e.Unavailable},
	}
}

// noteUnderReplication notes if fewer replicas remain than the replication factor.
func noteUnderReplication(b *planBuilder, stopping []regions.ReplicaID) {
	layout := b.members.Layout
	if remaining := b.countVotersWithout(stopping); layout.Model == regions.ModelRanges && remaining < layout.Voters {
		b.addNote(fmt.Sprintf("the database keeps %d copies of its data, but will have only %s left. Some data stays under-replicated "+
			"until the region is restored", layout.Voters, formatReplicaCount(remaining)))
	}
}

// noteLocalClients notes the clusters in which no replica keeps running, because a Service routes only to the pods of its own cluster.
func noteLocalClients(ps *planState, b *planBuilder, stopping []regions.ReplicaID) {
	var clusters []string
	for _, s := range ps.clusters {
		if replicas := s.desiredReplicas(); len(replicas) > 0 && len(lists.Difference(replicas, stopping)) == 0 {
			clusters = append(clusters, s.name)
		}
	}
	if len(clusters) > 0 && ps.Topology.Spec.Endpoints == nil { // proxies route to other clusters
		b.addNote("applications in " + joinWithAnd(clusters) + " that connect through their own cluster's Service lose the database " +
			"while the local replicas are unavailable. To fail over, they need the DNS names of other regions; see " +
			"`quorate explain guides/clients` [local-clients]")
	}
}

// markRegionsRestored clears the evacuation of the regions that this plan restores. Their replicas then count as missing, and are repaired.
func markRegionsRestored(ps *planState, b *planBuilder) {
	for _, region := range ps.Returns {
		if !ps.isMarkedEvacuated(region) && ps.evacuationDisagreement(region) == "" {
			continue
		}
		for _, s := range ps.clustersInRegion(region) {
			if s.isUnavailable() {
				b.refuseUnavailable([]string{s.name}, "", "cannot start replicas in "+s.name)
			}
		}
		b.chainStep(markRestoredStep(region, ps.desiredReplicasInRegion(region)))
	}
}

func markRestoredStep(region string, targets []regions.ReplicaID) Step {
	return Step{
		ID: "restored/" + region, Kind: KindHook, Region: region, Summary: "Mark region " + region + " as restored",
		Why: "allows its replicas to start again", Payload: Payload{Hook: HookRestored, Targets: targets},
	}
}
