package database

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// systemRangeVoterCount is the replication factor of system ranges (pkg/config/zonepb/zone.go, DefaultSystemZoneConfig).
const systemRangeVoterCount = 5

// isReachableAtAdvertisedHost reports whether the existing nodes can connect back to a new node. They verify this before they accept its
// connection (pkg/rpc/context.go, VerifyDialback).
func (w *Simulation) isReachableAtAdvertisedHost(d *Database, m *Member) bool {
	clusterLocal := strings.HasSuffix(m.advertisedHost(), "."+m.Namespace+".svc.cluster.local")
	resolvesElsewhere := slices.ContainsFunc(d.CurrentNodes(), func(other *Member) bool {
		// A cluster-local name resolves within the caller's cluster if that cluster has the same namespace.
		return other.PodUID != "" && (other.advertisedHost() == m.advertisedHost() || clusterLocal && other.Cluster != m.Cluster &&
			other.Namespace == m.Namespace)
	})
	return !resolvesElsewhere && (w.CertificateCoversHost == nil || w.CertificateCoversHost(m.Replica, m.advertisedHost()))
}

// ResolveAdvertisedHost maps POD.CLUSTER.ZONE, or the seed name join-N.ZONE of the Nth node, to that node's advertised host. It returns
// any other name unchanged.
func (w *Simulation) ResolveAdvertisedHost(host, fromPodUID string) string {
	d, _ := w.findMemberByPodUID(fromPodUID)
	if d == nil || len(d.CurrentNodes()) == 0 || slices.ContainsFunc(d.Members,
		func(m *Member) bool { return m.advertisedHost() == host }) {
		return host
	}
	nodes := slices.DeleteFunc(slices.Clone(d.Members), func(m *Member) bool { return m.NodeID == 0 || m.Decommissioned })
	first, _, _ := strings.Cut(host, ".")
	if n, err := strconv.ParseUint(strings.TrimPrefix(first, "join-"), 10, 8); err == nil && strings.HasPrefix(host, "join-") {
		return nodes[int(n)%len(nodes)].advertisedHost()
	}
	for _, m := range nodes {
		if strings.HasPrefix(host, m.Pod+"."+m.Cluster+".") {
			return m.advertisedHost()
		}
	}
	return host
}

// CountRangesAtRiskOfRegionLoss returns how many ranges would lose quorum if one region failed. If an earlier call found too few nodes or
// regions, rebalancing starts at the first one that finds enough, and takes as long as a decommission.
func (w *Simulation) CountRangesAtRiskOfRegionLoss(d *Database, now time.Time) int {
	if !d.canSpreadVotersAcrossRegions(systemRangeVoterCount) || !d.canSpreadVotersAcrossRegions(max(d.Voters, DefaultVoterCount)) {
		d.RebalanceStartedAt, d.NeedsRebalancing = time.Time{}, true
		return RangeReplicasPerNode
	}
	if !d.NeedsRebalancing {
		return 0 // the ranges were created in all regions
	}
	if d.RebalanceStartedAt.IsZero() {
		d.RebalanceStartedAt = now
	}
	return (&Member{Replica: Replica{PodUID: "any"}, DecommissionStartedAt: d.RebalanceStartedAt}).RangeReplicaCount(w.Settings, now)
}

// canSpreadVotersAcrossRegions reports whether the voters can be placed so that every region has fewer than half. Nodes without a region
// do not count.
func (d *Database) canSpreadVotersAcrossRegions(voters int) bool {
	nodes := d.CurrentNodes()
	if len(nodes) < voters {
		voters = max(len(nodes)-1+len(nodes)%2, DefaultVoterCount)
	}
	nodesPerRegion, placeable := map[string]int{}, 0
	for _, m := range nodes {
		region, _, _ := strings.Cut(m.Locality, ",")
		if nodesPerRegion[region]++; strings.HasPrefix(region, "region=") && 2*nodesPerRegion[region] < voters {
			placeable++
		}
	}
	return placeable >= voters
}
