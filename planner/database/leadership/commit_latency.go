package leadership

import (
	"cmp"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// CommitLatency is the time that replication adds to a commit while the leader is in a region.
type CommitLatency struct {
	Region string `json:"leader_region"`
	Micros int64  `json:"latency_us"`
	// WaitsFor is the cluster of the last replica that a commit needs.
	WaitsFor string `json:"waits_for"`
}

// Duration returns the latency.
func (l CommitLatency) Duration() time.Duration { return time.Duration(l.Micros) * time.Microsecond }

// ExpectedCommitLatencies returns the latency for each region with voters, lowest first. roundTrips is keyed by source and destination
// cluster. The result omits a region with an unknown round trip, and is empty unless all voters form one group.
func ExpectedCommitLatencies(t *regions.Topology, roundTrips map[[2]string]time.Duration) (out []CommitLatency) {
	voters := lists.Map(t.VotingReplicas(), func(r regions.Replica) string { return r.ID.Cluster })
	needed := len(voters) / 2 // besides the leader
	if c := t.ProfileFacts().Configuration; c != nil && c.MaxSynchronousStandbys > 0 {
		needed = cmp.Or(t.Spec.SynchronousStandbys, 1)
	}
	if t.Spec.Survive.Model != regions.ModelQuorumGroup || len(lists.SortedUnique(voters)) < 2 || needed >= len(voters) {
		return nil
	}
	for _, region := range lists.SortedUnique(lists.Map(voters, t.RegionOf)) {
		if latency, isKnown := worstLatencyIn(t, region, voters, needed, roundTrips); isKnown {
			out = append(out, latency)
		}
	}
	slices.SortStableFunc(out, func(a, b CommitLatency) int { return cmp.Compare(a.Micros, b.Micros) })
	return out
}

// worstLatencyIn considers each of the region's clusters as the leader's. voters has the cluster of each voter.
func worstLatencyIn(t *regions.Topology, region string, voters []string, needed int,
	roundTrips map[[2]string]time.Duration,
) (worst CommitLatency, isKnown bool) {
	for _, leader := range lists.Filter(voters, func(cluster string) bool { return t.RegionOf(cluster) == region }) {
		var all []CommitLatency // the leader sorts first
		for _, cluster := range voters {
			roundTrip, isMeasured := roundTrips[[2]string{leader, cluster}]
			if !isMeasured && cluster != leader {
				return worst, false
			}
			all = append(all, CommitLatency{Region: region, Micros: roundTrip.Microseconds(), WaitsFor: cluster})
		}
		slices.SortStableFunc(all, func(a, b CommitLatency) int { return cmp.Compare(a.Micros, b.Micros) })
		if all[needed].Micros >= worst.Micros {
			worst = all[needed]
		}
	}
	return worst, true
}
