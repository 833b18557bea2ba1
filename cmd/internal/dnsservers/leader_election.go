package dnsservers

import (
	"context"
	"os"

	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

// leaderElector is the cluster whose Lease elects the DNS zone writer.
type leaderElector struct {
	zone         DeploymentDNS
	connect      ClusterConnector // fails until the cluster's identity is verified, so a wrong cluster elects no leader
	name, holder string
}

var _ sync.LeaseCluster = leaderElector{}

// NewLeaderElector returns the named cluster for the leader election of the DNS zone writer. id identifies this process.
func (z DeploymentDNS) NewLeaderElector(name string, connect ClusterConnector, id string) sync.LeaseCluster {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return leaderElector{zone: z, connect: connect, name: name, holder: host + "_" + id}
}

// Elect waits until the cluster's identity is verified, and then calls lead whenever this process holds the Lease.
func (h leaderElector) Elect(ctx context.Context, lead func(context.Context), onLeader func(leader string)) error {
	if _, verified, err := h.connect(); err != nil {
		select {
		case <-verified:
		case <-ctx.Done():
			return nil
		}
	}
	lease := regions.DNSSyncLeaseName(h.zone.Topology.Metadata.Name)
	return h.zone.Clusters[h.name].Elect(ctx, h.zone.namespaceIn(h.name), lease, h.holder, lead, onLeader)
}

// IsReachable reports whether the cluster is reachable and is the recorded one.
func (h leaderElector) IsReachable(ctx context.Context) bool {
	cluster, _, err := h.connect()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout)
	defer cancel()
	_, err = cluster.ReadState(ctx, h.zone.namespaceIn(h.name), h.zone.Topology.Metadata.Name)
	return err == nil
}
