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

// The pace of an election: what client-go's controllers use.
const (
	electionLease  = 15 * time.Second  // after which a leader that went away without a word is replaced
	electionRenew  = 10 * time.Second  // how long a leader goes on trying to renew the Lease
	electionRetry  = 2 * time.Second   // between two attempts
	electionAsk    = electionRenew / 2 // bounds one attempt, so that one lost answer does not end a leader
	electionJitter = 1.2               // varies the pause of those who do not lead, so that they do not all ask at once
)

// Elect calls lead each time the holder becomes the leader by a Lease in this cluster, until ctx is done. The context of a
// call ends when the holder no longer leads. A call has returned before the next one begins, before the Lease is given up
// and before Elect returns. An election does not fence: a leader that stalls for longer than the Lease lasts does not know
// that another one leads, so it must do no harm if two lead at once. heard is called whenever another holder leads.
//
// It works like the election of client-go (package leaderelection), whose elector would bring the informers of all API
// groups along. The fields of the Lease are the same, so either may stand by for the other.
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

// election is one holder's part in an election.
type election struct {
	leases          leases
	namespace, name string
	request         LeaseRequest
	heard           func(leader string)
	trouble         trouble
	leader          string // who led when the Lease was last seen
}

// win returns once the holder has the Lease, with the time from which it counts; false: ctx is done.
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

// lead lets the holder lead until the Lease is no longer its own or ctx is done, and then gives the Lease up.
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
	// If it cannot be given up, it runs out.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), electionAsk)
	defer cancel()
	_ = e.leases.ReleaseLease(ctx, e.namespace, e.name, e.request.Holder, time.Now)
}

// keep renews the Lease. It returns when somebody else has taken it, when it could not be renewed in time, or when ctx is
// done. Time is counted from when the last renewal was sent, since others may have seen it from then on.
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

// renew tries until the Lease is renewed, somebody else has it, or ctx is done.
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

// ask asks for the Lease once, and reports trouble. It is no trouble, but an ordinary part of an election, if another
// holder has the Lease or was first, or if this one is ending.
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

// trouble reports an error once, until it is gone or another one comes. If a server cannot be reached, the error stays the
// same whatever was asked.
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
