package planner

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// Headroom is the database's disk usage and load before replicas are stopped or removed. It is zero if no data moves, or if it was not
// queried.
type Headroom struct {
	Disks   []dboutput.Disk
	Problem string // why it is unknown
}

func capacityEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.Profile.Hooks.DiskUsage != nil, evidence.DiskUsage)
}

// refuseOverload refuses if the remaining replicas could not take over the load and, eventually, the data of those that are stopped or
// removed. It skips a removal that an earlier run started, and one that follows a scale-up, whose capacity cannot be measured yet.
func refuseOverload(ps *planState, b *planBuilder, steps []Step) {
	if at := slices.IndexFunc(steps, func(s Step) bool { return s.Traits().IsPlannedOutage }); at >= 0 {
		refuseInsufficientHeadroom(ps, b, b.membersAt(steps[at]).Layout, steps[at].Disrupts, headroomLabels{
			"the other regions", "the replicas in the other regions", "accept an outage by re-running the command with " +
				"--expect-unavailable",
		})
	}
	removed := lists.FlatMap(lists.Filter(steps, removesMember), func(s Step) []regions.ReplicaID { return s.Payload.Targets })
	if len(removed) == 0 || ps.hasUnavailableCluster() || ps.haveRemovalsStarted(removed) ||
		ps.chooseScaleDownPhase() == scaleDownLast && ps.addsReplicas() {
		return
	}
	before := regions.ObservedMembership(ps.fullTopology, ps.clusterStates, regions.SurplusCountsAsMember).Layout
	refuseInsufficientHeadroom(ps, b, before, removed, headroomLabels{
		"the remaining replicas", "the remaining replicas", "remove fewer replicas",
	})
}

// headroomLabels has the wording for the remaining replicas, as a location and as replicas, and the user's alternative if they lack
// capacity.
type headroomLabels struct{ place, replicas, alternative string }

func refuseInsufficientHeadroom(ps *planState, b *planBuilder, layout regions.Layout, removed []regions.ReplicaID, labels headroomLabels) {
	if ps.Headroom.Problem != "" {
		if ps.Evidence == nil { // otherwise the check is reported as unknown
			b.addNote("cannot determine whether " + labels.place + " have enough capacity for the data and the load: " +
				ps.Headroom.Problem)
		}
		return
	}
	hosts := lists.Map(removed, ps.currentHostname)
	voters := lists.Filter(removed, func(id regions.ReplicaID) bool { return ps.Topology.IsVotingPool(id.Pool) })
	ps.Headroom.refuseInsufficientStorage(b, layout, hosts, len(voters), labels)
	ps.Headroom.refuseInsufficientCPU(b, hosts, ps.Profile.Hooks.DiskUsage, labels)
}

func (r Headroom) refuseInsufficientStorage(b *planBuilder, layout regions.Layout, removed []string, removedVoters int,
	labels headroomLabels,
) {
	all, stay, free := int64(0), int64(0), int64(0)
	for _, disk := range r.Disks {
		all += disk.Used
		if !slices.Contains(removed, disk.Host) {
			stay += disk.Used
			free += disk.Free
		}
	}
	copies := min(layout.Voters, len(layout.Members)-removedVoters) // fewer if too few replicas are left for all copies
	if missing := all/int64(max(1, layout.Voters))*int64(copies) - stay; missing > free {
		b.addRefusal(Refusal{
			Code: "no-room",
			Message: fmt.Sprintf("the database would copy %s to %s, but their volumes have only %s free", formatGigabytes(missing),
				labels.place,
				formatGigabytes(free)),
			Hint: "expand their volumes first: raise storage.size and run `quorate apply`. Alternatively, " + labels.alternative,
		})
	}
}

// refuseInsufficientCPU distributes the total load evenly over the remaining replicas, which all have the same CPU resources.
func (r Headroom) refuseInsufficientCPU(b *planBuilder, removed []string, cfg *profiles.DiskUsageQuery, labels headroomLabels) {
	busy := map[string]float64{} // a replica with several disks has a row for each
	for _, disk := range r.Disks {
		if disk.Busy == nil {
			return
		}
		busy[disk.Host] = *disk.Busy
	}
	load, remaining := 0.0, 0
	for _, host := range slices.Sorted(maps.Keys(busy)) {
		load += busy[host]
		if !slices.Contains(removed, host) {
			remaining++
		}
	}
	if remaining == 0 {
		return
	}
	switch each := load / float64(remaining); {
	case each >= 1:
		b.addRefusal(Refusal{
			Code:    "no-room",
			Message: fmt.Sprintf("%s would need %.0f%% of their CPU to handle the current load", labels.replicas, each*100),
			Hint:    "wait for lower load, or add replicas first. Alternatively, " + labels.alternative,
		})
	case each > cfg.MaxCPU:
		b.addNote(fmt.Sprintf("%s would use about %.0f%% of their CPU; more than %.0f%% is not sustainable", labels.replicas, each*100,
			cfg.MaxCPU*100))
	}
}

func formatGigabytes(n int64) string { return fmt.Sprintf("%.1f GB", float64(n)/1e9) }
