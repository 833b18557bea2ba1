package nameservers

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// othersGrace is how long readiness waits for the other clusters after the own one was read, so that a new pod does not
// take over from one that knows more. It waits no longer, since they may be unreachable.
const othersGrace = 5 * time.Second

// Insider is the name server inside one cluster: a server that watches all clusters, and needs no more than EndpointSlices
// and the record.
type Insider struct {
	Topology *regions.Topology
	Own      string // the cluster that it runs in
	Ways     map[string]Way
	Server   *serve.Server
	Slots    *RecordedSlots
	Now      func() time.Time

	mu      sync.Mutex
	ownRead time.Time // when its own cluster was first seen to be read; zero: not yet
	settled bool      // it was ready once
}

// Ready returns why the name server should not be asked yet. Once it is ready it stays so: what it knows about a cluster
// that went silent is better than nothing.
func (in *Insider) Ready() error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.settled {
		return nil
	}
	err := in.unready()
	in.settled = err == nil
	return err
}

// unready returns why the name server is not ready now. The caller must have locked mu.
func (in *Insider) unready() error {
	if _, err := in.Slots.Known(); err != nil && !in.Slots.HasRead(in.Own) {
		return fmt.Errorf("the state ConfigMap of cluster %s has not been read yet", in.Own)
	}
	if in.awaits(in.Own) {
		return fmt.Errorf("the EndpointSlices of cluster %s have not synced yet", in.Own)
	}
	if in.ownRead.IsZero() {
		in.ownRead = in.Now()
	}
	if in.Now().Sub(in.ownRead) >= othersGrace {
		return nil
	}
	for _, c := range in.Topology.OrderedClusters() {
		_, _, err := in.Ways[c.Name]()
		if err == nil && in.awaits(c.Name) {
			return fmt.Errorf("cluster %s is still syncing", c.Name)
		}
	}
	return nil
}

// awaits tells whether a cluster is watched and was not read yet.
func (in *Insider) awaits(cluster string) bool {
	return slices.ContainsFunc(in.Server.Status(), func(s serve.SourceStatus) bool { return s.Cluster == cluster && !s.Synced })
}
