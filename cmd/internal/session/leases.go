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

type leaseTerms struct {
	info string // a human-readable description of the run
	ttl  time.Duration
	died func(holder string) bool // reports whether a run is known to have finished
}

type leasesPort struct {
	w *Clusters
	leaseTerms
}

const leasePoll = time.Second

// Acquire takes a free Lease immediately. If another run holds it, Acquire fails when that run renews it, and otherwise waits for it to
// expire.
func (p leasesPort) Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error {
	c, scope := p.w.at(cluster)
	return p.outlast(ctx, cluster, waiting, func(ended string) error {
		request := p.request(holder)
		request.Ended = ended
		_, err := c.AcquireLease(ctx, scope.Namespace, p.name(), request, p.w.Now)
		return err
	})
}

// outlast calls try until the Lease's holder is known to have finished or the Lease expires. It fails if the holder renews the Lease.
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
			return taken // renewed, or acquired by another run
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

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

// takenLease tells the engine to stop renewing.
type takenLease struct {
	error
	holder string
}

func (t takenLease) HeldBy() string { return t.holder }
func (t takenLease) Unwrap() error  { return t.error }
