package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// leaseTerms say how a run takes its Leases.
type leaseTerms struct {
	info string // who runs it, for people
	ttl  time.Duration
	died func(holder string) bool // whether a run is known to have ended
}

type leasesPort struct {
	w *Clusters
	leaseTerms
}

// leasePoll is how often a run looks again at a Lease that another one has.
const leasePoll = time.Second

// Acquire takes a free Lease at once. If another run has it, Acquire watches whether that run renews it: if so, that run is
// alive and keeps us out; if not, Acquire waits until the Lease expires.
func (p leasesPort) Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error {
	c, scope := p.w.at(cluster)
	return p.outlast(ctx, cluster, waiting, func(ended string) error {
		request := p.request(holder)
		request.Ended = ended
		_, err := c.AcquireLease(ctx, scope.Namespace, p.name(), request, p.w.Now)
		return err
	})
}

// outlast does something that needs a free Lease, as soon as the run that has it is known to be dead, or has not renewed it
// for its whole duration. It fails if that run renews it.
func (t leaseTerms) outlast(ctx context.Context, cluster string, waiting func(string), try func(ended string) error) error {
	tick := time.NewTicker(leasePoll)
	defer tick.Stop()
	var first *kube.Held
	ended := ""
	for {
		err := try(ended)
		var taken *kube.Held
		if !errors.As(err, &taken) {
			return err
		}
		if ended != taken.Holder && t.died(taken.Holder) {
			waiting(fmt.Sprintf("%s was locked by %s, which exited without releasing the lock; taking over the lock", cluster, who(taken)))
			ended = taken.Holder
			continue
		}
		if first == nil {
			first = taken
			waiting(fmt.Sprintf("%s is locked by %s. If that run has crashed, the lock expires at %s", cluster, who(taken),
				taken.Expires.Format(time.TimeOnly)))
		}
		if taken.Holder != first.Holder || taken.Expires.After(first.Expires) {
			return taken // renewed or passed on: that run is alive
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// who describes the holder of a Lease for people; by its identity if nothing else is known.
func who(taken *kube.Held) string { return regions.InLine(cmp.Or(taken.Info, taken.Holder)) }

func (p leasesPort) Renew(ctx context.Context, cluster, holder string) error {
	c, scope := p.w.at(cluster)
	_, err := c.RenewLease(ctx, scope.Namespace, p.name(), p.request(holder), p.w.Now)
	if lost, ok := errors.AsType[*kube.LeaseLost](err); ok {
		return takenLease{err, lost.Holder}
	}
	return err
}

func (p leasesPort) Release(ctx context.Context, cluster, holder string) error {
	c, scope := p.w.at(cluster)
	return c.ReleaseLease(ctx, scope.Namespace, p.name(), holder, p.w.Now)
}

func (p leasesPort) name() string { return regions.RecordName(p.w.Topology.Metadata.Name) }

func (p leasesPort) request(holder string) kube.LeaseRequest {
	return kube.LeaseRequest{Holder: holder, Info: p.info, Duration: p.ttl}
}

// takenLease tells the engine that renewing is pointless.
type takenLease struct {
	error
	holder string
}

func (t takenLease) HeldBy() string { return t.holder }
func (t takenLease) Unwrap() error  { return t.error }
