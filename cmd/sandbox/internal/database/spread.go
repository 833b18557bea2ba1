package database

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// systemVoters is how many voters the database's own ranges have (pkg/config/zonepb/zone.go, DefaultSystemZoneConfig).
const systemVoters = 5

// dialledBack tells whether the nodes reach a new one at the name that it advertises. They try that before they answer it
// (pkg/rpc/context.go, VerifyDialback).
func (w *World) dialledBack(d *Database, m *Member) bool {
	local := strings.HasSuffix(m.host(), "."+m.Namespace+".svc.cluster.local")
	elsewhere := slices.ContainsFunc(d.Nodes(), func(other *Member) bool {
		// a cluster's DNS answers for its own namespaces, whoever else has one of that name
		return other.PodUID != "" && (other.host() == m.host() || local && other.Cluster != m.Cluster && other.Namespace == m.Namespace)
	})
	return !elsewhere && (w.Certified == nil || w.Certified(m.Replica, m.host()))
}

// Advertised returns the name that a node advertises, for another one by which the others of its database find it: POD.CLUSTER.ZONE, or
// the seed join-N.ZONE, which is played as the N-th node. Any other name is returned as it is.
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

// Unspread is how many ranges would lose their quorum with one region. They move from when it is first seen that the nodes have the places
// for it, and take as long as a node that leaves.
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

// hasPlaces tells whether a range can have its voters so that no region has half of them. A node without a region is no such place.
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
