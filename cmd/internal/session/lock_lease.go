package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
)

type leaseOptions struct {
	holderInfo  string // a human-readable description of the run
	ttl         time.Duration
	hasFinished func(holder string) bool // reports whether a run is known to have finished
	isDrain     bool
}

type leasesPort struct {
	w *Clusters
	leaseOptions
}

const leasePollInterval = time.Second

// Acquire takes a free Lease immediately. If another run holds it, Acquire fails when that run renews it, and otherwise waits for it to
// expire.
func (p leasesPort) Acquire(ctx context.Context, cluster, holder string, reportWait func(string)) error {
	c, scope := p.w.clientAndScope(cluster)
	return p.retryUntilLeaseFree(ctx, cluster, reportWait, func(finishedRun string) error {
		request := p.leaseRequest(holder)
		request.Ended = finishedRun
		_, err := c.AcquireLease(ctx, scope.Namespace, p.leaseName(), request, p.w.Now)
		return err
	})
}

// Offer lends a Lease to a node drain.
func (p leasesPort) Offer(ctx context.Context, cluster, holder string) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.OfferLease(ctx, scope.Namespace, p.leaseName(), holder, p.w.Now)
}

// waitForDrain returns an error once a run has waited longer than a drain's turn can take. That error is not one of another run.
func waitForDrain(held *kube.LeaseHeldError, since *time.Time, reportWait func(string)) error {
	if since.IsZero() {
		*since = time.Now()
		reportWait("waiting for a node drain, which holds the lock in " + held.Cluster + " (" + describeLeaseHolder(held) + ")")
	}
	if time.Since(*since) < drains.MaxTurn {
		return nil
	}
	return leaseLostError{failure.WithHint(fmt.Errorf("%s has held the lock for more than %s", describeLeaseHolder(held), drains.MaxTurn),
		"delete that webhook pod, then re-run the command"), held.Holder}
}

// retryUntilLeaseFree calls try until the Lease's holder is known to have finished or the Lease expires. It fails if the holder renews
// the Lease, unless a run waits for a node drain.
func (t leaseOptions) retryUntilLeaseFree(ctx context.Context, cluster string, reportWait func(string), try func(run string) error) error {
	tick := time.NewTicker(leasePollInterval)
	defer tick.Stop()
	var first *kube.LeaseHeldError
	var drainSince time.Time
	run := ""
	for {
		err := try(run)
		var held *kube.LeaseHeldError
		if !errors.As(err, &held) {
			return err
		}
		switch {
		case held.Holder == "": // a drain leaves a free Lease to the runs for a moment
		case drains.IsDrain(held.Holder) && !t.isDrain:
			if err := waitForDrain(held, &drainSince, reportWait); err != nil {
				return err
			}
		case run != held.Holder && t.hasFinished(held.Holder):
			reportWait(fmt.Sprintf("%s was locked by %s, which exited without releasing the lock; taking over the lock", cluster,
				describeLeaseHolder(held)))
			run = held.Holder
			continue
		case first == nil:
			first = held
			reportWait(fmt.Sprintf("%s is locked by %s. If that run has crashed, the lock expires at %s", cluster,
				describeLeaseHolder(held),
				held.Expires.Format(time.TimeOnly)))
		case held.Holder != first.Holder || held.Expires.After(first.Expires):
			return held // renewed, or acquired by another run
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func describeLeaseHolder(held *kube.LeaseHeldError) string {
	return texts.SafeValue(cmp.Or(held.Info, held.Holder))
}

func (p leasesPort) Renew(ctx context.Context, cluster, holder string) error {
	c, scope := p.w.clientAndScope(cluster)
	_, err := c.RenewLease(ctx, scope.Namespace, p.leaseName(), p.leaseRequest(holder), p.w.Now)
	if lost, ok := errors.AsType[*kube.LeaseLost](err); ok {
		return leaseLostError{err, lost.Holder}
	}
	if errors.As(err, new(*kube.LeaseHeldError)) {
		return rollout.ErrLeaseLent
	}
	return err
}

func (p leasesPort) Release(ctx context.Context, cluster, holder string) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.ReleaseLease(ctx, scope.Namespace, p.leaseName(), holder, p.w.Now)
}

func (p leasesPort) leaseName() string { return regions.StateConfigMapName(p.w.Topology.Metadata.Name) }

func (p leasesPort) leaseRequest(holder string) kube.LeaseRequest {
	return kube.LeaseRequest{Holder: holder, Info: p.holderInfo, Duration: p.ttl}
}

// leaseLostError tells the engine to stop renewing.
type leaseLostError struct {
	error
	holder string
}

func (t leaseLostError) HeldBy() string { return t.holder }
func (t leaseLostError) Unwrap() error  { return t.error }
