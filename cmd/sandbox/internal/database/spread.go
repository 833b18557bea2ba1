package database

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// systemVoters is the replication factor of system ranges (pkg/config/zonepb/zone.go, DefaultSystemZoneConfig).
const systemVoters = 5

// dialledBack reports whether the existing nodes can connect back to a new node. They verify this before they accept its connection
// (pkg/rpc/context.go, VerifyDialback).
func (w *World) dialledBack(d *Database, m *Member) bool {
	local := strings.HasSuffix(m.host(), "."+m.Namespace+".svc.cluster.local")
	elsewhere := slices.ContainsFunc(d.Nodes(), func(other *Member) bool {
		// A cluster-local name resolves within the caller's cluster if that cluster has the same namespace.
		return other.PodUID != "" && (other.host() == m.host() || local && other.Cluster != m.Cluster && other.Namespace == m.Namespace)
	})
	return !elsewhere && (w.Certified == nil || w.Certified(m.Replica, m.host()))
}

// Advertised maps POD.CLUSTER.ZONE, or the seed name join-N.ZONE of the Nth node, to that node's advertised host. It returns any other
// name unchanged.
func (w *World) Advertised(host, fromPodUID string) string {
	d, _ := w.findPod(fromPodUID)
	if d == nil || len(d.Nodes()) == 0 || slices.ContainsFunc(d.Members, func(m *Member) bool { return m.host() == host }) {
		return host
	}
	nodes := slices.DeleteFunc(slices.Clone(d.Members), func(m *Member) bool { return m.NodeID == 0 || m.Left })
	first, _, _ := strings.Cut(host, ".")
	if n, err := strconv.ParseUint(strings.TrimPrefix(first, "join-"), 10, 8); err == nil && strings.HasPrefix(host, "join-") {
		return nodes[int(n)%len(nodes)].host()
	}
	for _, m := range nodes {
		if strings.HasPrefix(host, m.Pod+"."+m.Cluster+".") {
			return m.host()
		}
	}
	return host
}

// Unspread returns how many ranges would lose quorum if one region failed. Rebalancing starts at the first call that finds enough nodes
// in enough regions, and takes as long as a decommission.
func (w *World) Unspread(d *Database, now time.Time) int {
	if !d.hasPlaces(systemVoters) || !d.hasPlaces(max(d.Voters, FreshVoters)) {
		d.SpreadsSince = time.Time{}
		return Copies
	}
	if d.SpreadsSince.IsZero() {
		d.SpreadsSince = now
	}
	return (&Member{Replica: Replica{PodUID: "any"}, LeavesSince: d.SpreadsSince}).Holds(w.Settings, now)
}

// hasPlaces reports whether the voters can be placed so that every region has fewer than half. Nodes without a region do not count.
func (d *Database) hasPlaces(voters int) bool {
	nodes := d.Nodes()
	if len(nodes) < voters {
		voters = max(len(nodes)-1+len(nodes)%2, FreshVoters)
	}
	in, places := map[string]int{}, 0
	for _, m := range nodes {
		region, _, _ := strings.Cut(m.Locality, ",")
		if in[region]++; strings.HasPrefix(region, "region=") && 2*in[region] < voters {
			places++
		}
	}
	return places >= voters
}
