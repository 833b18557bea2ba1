package nameservers

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// othersGrace is how long readiness waits for the other clusters after the local one has synced, so that a new pod does not replace one
// that has more records. The wait is limited because they may be unreachable.
const othersGrace = 5 * time.Second

// Insider is the DNS server that runs inside one cluster. It watches all clusters, and reads only their EndpointSlices and state
// ConfigMaps.
type Insider struct {
	Topology *regions.Topology
	Own      string
	Ways     map[string]Way
	Server   *serve.Server
	Slots    *RecordedSlots
	Now      func() time.Time

	mu      sync.Mutex
	ownRead time.Time // zero until the local cluster has synced
	settled bool
}

// Ready returns an error until the server is ready for queries. It then stays ready, because stale records of an unreachable cluster are
// better than none.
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

// unready requires the caller to hold mu.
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

// awaits reports whether a cluster is watched but has not synced yet.
func (in *Insider) awaits(cluster string) bool {
	return slices.ContainsFunc(in.Server.Status(), func(s serve.SourceStatus) bool { return s.Cluster == cluster && !s.Synced })
}
