package kube

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/internal/timers"
)

// The election timing matches the defaults of client-go's controllers.
const (
	electionLeaseDuration  = 15 * time.Second          // until a crashed leader is replaced
	electionRenewDeadline  = 10 * time.Second          // how long a leader retries a renewal
	electionRetryPeriod    = 2 * time.Second           // between attempts
	electionRequestTimeout = electionRenewDeadline / 2 // per attempt, so that one lost response does not cost the leadership
	electionJitter         = 1.2                       // spreads out the candidates' attempts
)

// Elect runs a Lease-based leader election until ctx is done, and calls lead each time holder becomes the leader. The context passed to
// lead is cancelled when leadership is lost. Each call returns before the next begins, before the Lease is released and before Elect
// returns. onNewLeader is called when another holder becomes the leader.
//
// There is no fencing: a leader that stalls for longer than the Lease duration can overlap with its successor, so lead must tolerate
// that.
//
// The Lease is compatible with client-go's leaderelection package, which is not used because it imports the informers of all API groups.
func (l leaseClient) Elect(ctx context.Context, namespace, name, holder string, lead func(context.Context),
	onNewLeader func(leader string),
) error {
	e := &leaderElection{
		leases: l, namespace: namespace, name: name, onNewLeader: onNewLeader,
		request: LeaseRequest{Holder: holder, Duration: electionLeaseDuration},
		errorLog: errorDeduplicator{log: func(err error) {
			l.log.Warn("failed to read or update the leader election Lease; retrying", "lease", namespace+"/"+name,
				"error", err)
		}},
	}
	if err := e.request.validate(); err != nil {
		return fmt.Errorf("cluster %s: Lease %s/%s: %w", l.name, namespace, name, err)
	}
	for {
		since, won := e.waitForLeadership(ctx)
		if !won {
			return nil
		}
		e.runAsLeader(ctx, since, lead)
	}
}

// leaderElection is the state of one candidate.
type leaderElection struct {
	leases          leaseClient
	namespace, name string
	request         LeaseRequest
	onNewLeader     func(leader string)
	errorLog        errorDeduplicator
	leader          string // the last observed holder
}

// waitForLeadership blocks until the Lease is acquired, and returns when the successful request was sent. won is false if ctx is done
// first.
func (e *leaderElection) waitForLeadership(ctx context.Context) (since time.Time, won bool) {
	for ctx.Err() == nil {
		since = time.Now()
		err := e.tryAcquireOrRenew(ctx)
		if err == nil {
			e.leader = e.request.Holder
			return since, true
		}
		if other, ok := errors.AsType[*LeaseHeldError](err); ok && other.Holder != e.leader {
			e.leader = other.Holder
			e.onNewLeader(other.Holder)
		}
		timers.Sleep(ctx, wait.Jitter(electionRetryPeriod, electionJitter))
	}
	return time.Time{}, false
}

// runAsLeader runs lead until the Lease is lost or ctx is done, and then releases the Lease.
func (e *leaderElection) runAsLeader(ctx context.Context, since time.Time, lead func(context.Context)) {
	leaderCtx, stopLeading := context.WithCancel(ctx)
	defer stopLeading()
	var group sync.WaitGroup
	group.Go(func() { lead(leaderCtx) })
	taken := e.renewUntilLost(ctx, since)
	stopLeading()
	group.Wait()
	if taken {
		return
	}
	// If the release fails, the Lease expires.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), electionRequestTimeout)
	defer cancel()
	_ = e.leases.ReleaseLease(ctx, e.namespace, e.name, e.request.Holder, time.Now)
}

// renewUntilLost renews the Lease until another holder takes it, the renew deadline passes, or ctx is done. The deadline counts from when
// the last renewal was sent, because other candidates may have observed it from then on.
func (e *leaderElection) renewUntilLost(ctx context.Context, since time.Time) (taken bool) {
	for {
		timers.Sleep(ctx, electionRetryPeriod)
		renewCtx, cancel := context.WithDeadline(ctx, since.Add(electionRetryPeriod+electionRenewDeadline))
		renewed, err := e.renewWithRetry(renewCtx)
		cancel()
		if err != nil {
			_, taken = errors.AsType[*LeaseHeldError](err)
			return taken
		}
		since = renewed
	}
}

// renewWithRetry retries until the Lease is renewed, another holder has it, or ctx is done.
func (e *leaderElection) renewWithRetry(ctx context.Context) (since time.Time, err error) {
	for err = ctx.Err(); ctx.Err() == nil; timers.Sleep(ctx, electionRetryPeriod) {
		since = time.Now()
		if err = e.tryAcquireOrRenew(ctx); err == nil {
			return since, nil
		}
		if _, taken := errors.AsType[*LeaseHeldError](err); taken {
			return since, err
		}
	}
	return since, err
}

// tryAcquireOrRenew makes one attempt and logs unexpected errors. A held Lease, a lost race and a cancelled ctx are expected.
func (e *leaderElection) tryAcquireOrRenew(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, electionRequestTimeout)
	defer cancel()
	_, err := e.leases.AcquireLease(bounded, e.namespace, e.name, e.request, time.Now)
	_, taken := errors.AsType[*LeaseHeldError](err)
	switch {
	case ctx.Err() != nil || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return err
	case err == nil || taken:
		e.errorLog.report(nil)
		return err
	case bounded.Err() != nil:
		err = &Unreachable{
			Cluster: e.leases.name, Attempt: "acquire or renew Lease/" + e.namespace + "/" + e.name,
			Err: fmt.Errorf("timed out after %s", electionRequestTimeout),
		}
	}
	e.errorLog.report(err)
	return err
}

// errorDeduplicator logs an error once, until it clears or changes. Connection errors compare equal regardless of the request.
type errorDeduplicator struct {
	lastMessage string
	log         func(error)
}

func (t *errorDeduplicator) report(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		text = request.Err.Error()
	}
	if text != "" && text != t.lastMessage {
		t.log(err)
	}
	t.lastMessage = text
}
