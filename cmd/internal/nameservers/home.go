package nameservers

import (
	"context"
	"os"

	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

// home is the cluster whose Lease elects the DNS zone writer.
type home struct {
	zone         Zone
	way          Way // fails until the cluster's identity is verified, so a wrong cluster elects no leader
	name, holder string
}

var _ sync.Home = home{}

// Home returns the named cluster for the leader election of the DNS zone writer. id identifies this process.
func (z Zone) Home(name string, way Way, id string) sync.Home {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return home{zone: z, way: way, name: name, holder: host + "_" + id}
}

// Elect waits until the cluster's identity is verified, and then calls lead whenever this process holds the Lease.
func (h home) Elect(ctx context.Context, lead func(context.Context), heard func(leader string)) error {
	if _, recognised, err := h.way(); err != nil {
		select {
		case <-recognised:
		case <-ctx.Done():
			return nil
		}
	}
	lease := regions.WriterName(h.zone.Topology.Metadata.Name)
	return h.zone.Clusters[h.name].Elect(ctx, h.zone.namespace(h.name), lease, h.holder, lead, heard)
}

// Answers reports whether the cluster is reachable and is the recorded one.
func (h home) Answers(ctx context.Context) bool {
	cluster, _, err := h.way()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, silentTimeout)
	defer cancel()
	_, err = cluster.ReadRecord(ctx, h.zone.namespace(h.name), h.zone.Topology.Metadata.Name)
	return err == nil
}
