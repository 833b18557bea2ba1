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
)

// The election timing matches the defaults of client-go's controllers.
const (
	electionLease  = 15 * time.Second  // until a crashed leader is replaced
	electionRenew  = 10 * time.Second  // how long a leader retries a renewal
	electionRetry  = 2 * time.Second   // between attempts
	electionAsk    = electionRenew / 2 // per attempt, so that one lost response does not cost the leadership
	electionJitter = 1.2               // spreads out the candidates' attempts
)

// Elect runs a Lease-based leader election until ctx is done, and calls lead each time holder becomes the leader. The context passed to
// lead is cancelled when leadership is lost. Each call returns before the next begins, before the Lease is released and before Elect
// returns. onNewLeader is called when another holder becomes the leader.
//
// There is no fencing: a leader that stalls for longer than the Lease duration can overlap with its successor, so lead must tolerate
// that.
//
// The Lease is compatible with client-go's leaderelection package, which is not used because it imports the informers of all API groups.
func (l leases) Elect(ctx context.Context, namespace, name, holder string, lead func(context.Context), heard func(leader string)) error {
	e := &election{
		leases: l, namespace: namespace, name: name, heard: heard,
		request: LeaseRequest{Holder: holder, Duration: electionLease},
		trouble: trouble{say: func(err error) {
			l.log.Warn("failed to read or update the leader election Lease; retrying", "lease", namespace+"/"+name,
				"error", err)
		}},
	}
	if err := e.request.check(); err != nil {
		return fmt.Errorf("cluster %s: Lease %s/%s: %w", l.name, namespace, name, err)
	}
	for {
		since, won := e.win(ctx)
		if !won {
			return nil
		}
		e.lead(ctx, since, lead)
	}
}

// election is the state of one candidate.
type election struct {
	leases          leases
	namespace, name string
	request         LeaseRequest
	heard           func(leader string)
	trouble         trouble
	leader          string // the last observed holder
}

// win blocks until the Lease is acquired, and returns when the successful request was sent. won is false if ctx is done first.
func (e *election) win(ctx context.Context) (since time.Time, won bool) {
	for ctx.Err() == nil {
		since = time.Now()
		err := e.ask(ctx)
		if err == nil {
			e.leader = e.request.Holder
			return since, true
		}
		if other, ok := errors.AsType[*Held](err); ok && other.Holder != e.leader {
			e.leader = other.Holder
			e.heard(other.Holder)
		}
		pause(ctx, wait.Jitter(electionRetry, electionJitter))
	}
	return time.Time{}, false
}

// lead runs lead until the Lease is lost or ctx is done, and then releases the Lease.
func (e *election) lead(ctx context.Context, since time.Time, lead func(context.Context)) {
	leading, end := context.WithCancel(ctx)
	defer end()
	var led sync.WaitGroup
	led.Go(func() { lead(leading) })
	taken := e.keep(ctx, since)
	end()
	led.Wait()
	if taken {
		return
	}
	// If the release fails, the Lease expires.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), electionAsk)
	defer cancel()
	_ = e.leases.ReleaseLease(ctx, e.namespace, e.name, e.request.Holder, time.Now)
}

// keep renews the Lease until another holder takes it, the renew deadline passes, or ctx is done. The deadline counts from when the last
// renewal was sent, because other candidates may have observed it from then on.
func (e *election) keep(ctx context.Context, since time.Time) (taken bool) {
	for {
		pause(ctx, electionRetry)
		inTime, cancel := context.WithDeadline(ctx, since.Add(electionRetry+electionRenew))
		renewed, err := e.renew(inTime)
		cancel()
		if err != nil {
			_, taken = errors.AsType[*Held](err)
			return taken
		}
		since = renewed
	}
}

// renew retries until the Lease is renewed, another holder has it, or ctx is done.
func (e *election) renew(ctx context.Context) (since time.Time, err error) {
	for err = ctx.Err(); ctx.Err() == nil; pause(ctx, electionRetry) {
		since = time.Now()
		if err = e.ask(ctx); err == nil {
			return since, nil
		}
		if _, taken := errors.AsType[*Held](err); taken {
			return since, err
		}
	}
	return since, err
}

// ask makes one attempt and logs unexpected errors. A held Lease, a lost race and a cancelled ctx are expected.
func (e *election) ask(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, electionAsk)
	defer cancel()
	_, err := e.leases.AcquireLease(bounded, e.namespace, e.name, e.request, time.Now)
	_, taken := errors.AsType[*Held](err)
	switch {
	case ctx.Err() != nil || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return err
	case err == nil || taken:
		e.trouble.is(nil)
		return err
	case bounded.Err() != nil:
		err = &Unreachable{
			Cluster: e.leases.name, Attempt: "acquire or renew Lease/" + e.namespace + "/" + e.name,
			Err: fmt.Errorf("timed out after %s", electionAsk),
		}
	}
	e.trouble.is(err)
	return err
}

// trouble logs an error once, until it clears or changes. Connection errors compare equal regardless of the request.
type trouble struct {
	said string
	say  func(error)
}

func (t *trouble) is(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		text = request.Err.Error()
	}
	if text != "" && text != t.said {
		t.say(err)
	}
	t.said = text
}
