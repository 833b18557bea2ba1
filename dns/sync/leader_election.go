package sync

import (
	"context"
	gosync "sync"
	"time"
)

// LeaseCluster is the cluster that holds the Lease for leader election.
type LeaseCluster interface {
	// IsReachable reports whether the cluster is reachable.
	IsReachable(ctx context.Context) bool
	// Elect calls lead whenever this process holds the Lease, and onNewLeader whenever another does, until ctx is done.
	Elect(ctx context.Context, lead func(context.Context), onNewLeader func(leader string)) error
}

// ElectionEvent is a transition in the leader election.
type ElectionEvent string

// The election events.
const (
	EventCampaigning             ElectionEvent = "runs"      // this process starts competing for the Lease
	EventStartedLeading          ElectionEvent = "leads"     // it acquired the Lease
	EventStoppedLeading          ElectionEvent = "ends"      // it lost the Lease
	EventStandby                 ElectionEvent = "stands by" // another process holds the Lease
	EventLeaseClusterUnreachable ElectionEvent = "home lost" // the home cluster is unreachable; this process writes without the Lease
	EventLeaseClusterRecovered   ElectionEvent = "home back" // the Lease applies again
)

// LeaseElector elects one writer with a Lease in the home cluster. While that cluster is unreachable, every process writes.
type LeaseElector struct {
	Cluster LeaseCluster
	OnEvent func(event ElectionEvent, leader string) // receives each event; leader is set for EventStandby
}

var _ Elector = LeaseElector{}

// Lead calls lead whenever this process holds the Lease or the home cluster is unreachable.
func (e LeaseElector) Lead(ctx context.Context, lead func(context.Context)) error {
	lead = serializeCalls(lead)
	ctx, cancel := context.WithCancel(ctx)
	var fallback gosync.WaitGroup
	defer fallback.Wait()
	defer cancel()
	fallback.Go(func() {
		leadWhileLeaseClusterDown(ctx, e.Cluster.IsReachable, func(outageCtx context.Context) {
			e.OnEvent(EventLeaseClusterUnreachable, "")
			lead(outageCtx)
			if ctx.Err() == nil {
				e.OnEvent(EventLeaseClusterRecovered, "")
			}
		})
	})
	e.OnEvent(EventCampaigning, "")
	return e.Cluster.Elect(ctx, func(ctx context.Context) {
		e.OnEvent(EventStartedLeading, "")
		lead(ctx)
		if ctx.Err() != nil {
			e.OnEvent(EventStoppedLeading, "")
		}
	}, func(leader string) { e.OnEvent(EventStandby, leader) })
}

const (
	leaseClusterProbeInterval = 5 * time.Second
	// leaseClusterFailureThreshold is how many consecutive probes must fail before writing without the Lease. By then, a leader that cannot
	// renew it has stepped down.
	leaseClusterFailureThreshold = 4
)

// leadWhileLeaseClusterDown runs lead during each outage of the home cluster, until ctx is done. Such an outage also moves pods, and two
// writers are harmless, whereas none would leave stale records.
func leadWhileLeaseClusterDown(ctx context.Context, isReachable func(context.Context) bool, lead func(context.Context)) {
	for {
		for failures := 0; failures < leaseClusterFailureThreshold; failures++ {
			if isReachable(ctx) {
				failures = -1
			}
			if waitForSignal(ctx, nil, leaseClusterProbeInterval); ctx.Err() != nil {
				return
			}
		}
		leading, stop := context.WithCancel(ctx)
		var led gosync.WaitGroup
		led.Go(func() { lead(leading) })
		for reachable := false; !reachable && ctx.Err() == nil; {
			if waitForSignal(ctx, nil, leaseClusterProbeInterval); ctx.Err() == nil {
				reachable = isReachable(ctx)
			}
		}
		stop()
		led.Wait()
	}
}

// serializeCalls wraps lead so that its calls never overlap.
func serializeCalls(lead func(context.Context)) func(context.Context) {
	semaphore := make(chan struct{}, 1)
	return func(ctx context.Context) {
		select {
		case semaphore <- struct{}{}:
			defer func() { <-semaphore }()
			lead(ctx)
		case <-ctx.Done():
		}
	}
}
