package planner

import (
	"fmt"
	"slices"
	"time"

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
	pic := newPicture(in)
	if pic.emptied(e.Region) && pic.doubt(e.Region) == "" {
		return e.afterwards(in)
	}
	p := write(pic, []operation{listClusters, refuseWrongClusters, listsFirst, func(pic *picture, d *draft) {
		e.refuse(pic, d)
		if len(d.plan.Refusals) > 0 {
			return
		}
		if !pic.leaves(e.Region) { // otherwise an earlier run has already stopped some replicas
			checkHealth(pic, d, "")
		}
		e.steps(pic, d, 0)
	}})
	p.Summary.Added = 0 // only an apply starts missing replicas
	return p
}

// afterwards adds the final health check if an earlier run stopped before it. Otherwise the plan is empty.
func (e Evacuation) afterwards(in Input) *Plan {
	in.Returns = slices.DeleteFunc(in.Returns, func(region string) bool { return region == e.Region })
	return write(newPicture(in), []operation{listClusters, refuseWrongClusters, func(pic *picture, d *draft) {
		d.note("region " + e.Region + " is already evacuated")
		if run := pic.unverifiedRun(); run != "" {
			d.note("an earlier run (" + run + ") stopped before its final health check; this plan performs that check")
			d.link(e.leave(pic.home(e.Region)))
			checkHealth(pic, d, "leave")
		}
	}})
}

func (pic *picture) in(region string) []*site {
	return slices.DeleteFunc(slices.Clone(pic.sites), func(s *site) bool { return s.region != region })
}

// started returns the replicas according to spec.replicas of the region's StatefulSets.
func (pic *picture) started(region string) []regions.ReplicaID {
	return pic.firstReplicasInRegion(region, (*pool).replicas)
}

// firstReplicasInRegion returns the first n replicas of each pool in a region.
func (pic *picture) firstReplicasInRegion(region string, n func(*pool) int) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range pic.in(region) {
		for _, p := range s.pools {
			out = append(out, p.firstReplicas(n(p))...)
		}
	}
	return out
}

func (pic *picture) home(region string) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range pic.in(region) {
		out = append(out, s.wanted()...)
	}
	return out
}

// leaves reports whether a region is recorded as evacuated, even if this plan restores it.
func (pic *picture) leaves(region string) bool {
	in := pic.Input
	in.Returns = nil
	return slices.ContainsFunc(pic.in(region), func(s *site) bool { return in.evacuated(s.name) })
}

func (pic *picture) emptied(region string) bool {
	return pic.leaves(region) && len(pic.started(region)) == 0 && !slices.ContainsFunc(pic.in(region), func(s *site) bool {
		return len(s.state.Pods) > 0
	})
}

func (e Evacuation) refuse(pic *picture, d *draft) {
	leaving := pic.started(e.Region)
	calm{"an evacuation", e.Region}.refuse(pic, d)
	if len(d.plan.Refusals) > 0 {
		return
	}
	refuseLostVolumes(pic, d, e.Region)
	refuseOutage(d, "region "+e.Region, leaving, e.Unavailable)
	refuseNoRoom(pic, d, pic.home(e.Region), e.Unavailable)
}

// refuseLostVolumes refuses if scaling a StatefulSet to zero would delete its PVCs.
func refuseLostVolumes(pic *picture, d *draft, region string) {
	for _, s := range pic.in(region) {
		for _, set := range s.state.StatefulSets {
			if set.DropsClaims {
				d.refuse(Refusal{
					Code: "volumes-go", Cluster: s.name,
					Message: fmt.Sprintf("%s: cannot evacuate the region: scaling down StatefulSet %s would delete its PVCs "+
						"(persistentVolumeClaimRetentionPolicy.whenScaled)", s.name, set.Name),
					Hint: "to keep the PVCs, set whenScaled to Retain and apply that change first",
				})
			}
		}
	}
}

// steps adds the steps that stop a region's replicas. The evacuation expires after ttl or, if that is 0, lasts until the region is
// restored.
func (e Evacuation) steps(pic *picture, d *draft, lasts time.Duration) {
	// includes those above spec.replicas
	leaving := pic.firstReplicasInRegion(e.Region, func(p *pool) int { return p.members })
	if pic.leaves(e.Region) {
		leaving = pic.home(e.Region) // replicas that an earlier run stopped may still be terminating
	}
	noteRoom(d, leaving)
	record := Step{
		ID: "evacuated", Kind: KindHook, Region: e.Region, Summary: "Mark region " + e.Region + " as evacuated",
		Why: "its replicas stay stopped until you run `quorate region restore " + e.Region + "`", Payload: Payload{Hook: HookEvacuated},
	}
	if lasts > 0 {
		record.Payload.Duration = lasts.String()
	}
	d.link(record)
	if pic.emptied(e.Region) {
		return // only the marker was missing in too many clusters
	}
	leave := e.leave(leaving)
	leave.Disrupts = leaving
	d.link(d.exposed(leave))
	for _, id := range leaving {
		d.members.Down[id] = true
	}
	checkHealth(pic, d, "leave")
}

// leave stops the replicas. For those that have already stopped, it ensures that no client is directed to them.
func (e Evacuation) leave(replicas []regions.ReplicaID) Step {
	return Step{
		ID: "leave", Kind: KindLeave, Region: e.Region, Summary: fmt.Sprintf("Stop %s in region %s", replicaCount(len(replicas)), e.Region),
		Why: "leadership is transferred first; PVCs are kept", Payload: Payload{Targets: replicas},
	}
}

// noteRoom notes if fewer replicas remain than the replication factor.
func noteRoom(d *draft, leaving []regions.ReplicaID) {
	layout := d.members.Layout
	if left := len(layout.Members) - len(leaving); layout.Model == regions.ModelRanges && left < layout.Voters {
		d.note(fmt.Sprintf("the database keeps %d copies of its data, but will have only %s left. Some data stays under-replicated "+
			"until the region is restored", layout.Voters, replicaCount(left)))
	}
}

// readmit clears the evacuation of the regions that this plan restores. Their replicas then count as missing, and are repaired.
func readmit(pic *picture, d *draft) {
	for _, region := range pic.Returns {
		if !pic.leaves(region) && pic.doubt(region) == "" {
			continue
		}
		for _, s := range pic.in(region) {
			if s.away() {
				d.refuseAway([]string{s.name}, "", "cannot start replicas in "+s.name)
			}
		}
		d.link(readmission(region, pic.home(region)))
	}
}

func readmission(region string, targets []regions.ReplicaID) Step {
	return Step{
		ID: "restored/" + region, Kind: KindHook, Region: region, Summary: "Mark region " + region + " as restored",
		Why: "allows its replicas to start again", Payload: Payload{Hook: HookRestored, Targets: targets},
	}
}
