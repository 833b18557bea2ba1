package kube

import (
	"context"
	"fmt"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// HolderAnnotation tells people who the holder of a Lease is: host, command and start.
const HolderAnnotation = "quorate.dev/holder"

// leaseAttempts bounds how often a Lease is read again after losing a race for it.
const leaseAttempts = 5

// LeaseRequest says who wants a Lease, and for how long without renewal.
type LeaseRequest struct {
	Holder   string // unique to one run
	Info     string // for people; no secrets; may be empty
	Duration time.Duration
	// Ended is a holder that is known to have ended: its Lease is free at once.
	Ended string
	// Term is written into the Lease; nil: what is there stays.
	Term *regions.Term
}

// leases takes, renews and gives up Leases.
type leases struct {
	*connection
	clock *leaseClock
}

// leaseClock remembers when this process first saw each Lease as it is now. The
// times in a Lease are the holder's, whose clock may be off: what counts is how
// long we saw it unchanged (as in client-go's leaderelection).
type leaseClock struct {
	mu   sync.Mutex
	seen map[string]observedLease
}

type observedLease struct {
	holder      string
	renewed     time.Time
	transitions int
	since       time.Time
}

// unchangedSince notes a look at a Lease, and returns since when it has been as it is.
func (k *leaseClock) unchangedSince(lease string, state regions.LeaseState, now time.Time) time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	last, known := k.seen[lease]
	if known && last.holder == state.Holder && last.transitions == state.Transitions && last.renewed.Equal(state.RenewTime) {
		return last.since
	}
	if k.seen == nil {
		k.seen = map[string]observedLease{}
	}
	k.seen[lease] = observedLease{holder: state.Holder, renewed: state.RenewTime, transitions: state.Transitions, since: now}
	return now
}

// AcquireLease takes a coordination.k8s.io/v1 Lease, and makes it if there is none, by compare and swap on its
// resourceVersion. It looks once: while somebody else has the Lease, the error is a Held, and it is to be called again, at
// the latest when Held.Expires has come. A Lease expires when this process has seen it unchanged for its whole duration
// (the request's, if it names none); a released one is free at once. The epoch of a new holder is Transitions, one more
// than before; a Lease that is already ours keeps its epoch.
func (l leases) AcquireLease(
	ctx context.Context, namespace, name string, request LeaseRequest, now func() time.Time,
) (regions.LeaseState, error) {
	if err := request.check(); err != nil {
		return regions.LeaseState{}, fmt.Errorf("cluster %s: Lease %s/%s: %w", l.name, namespace, name, err)
	}
	return l.swapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if other := l.takenBy(lease, request, now()); other != nil {
			return other
		}
		return request.take(lease, now())
	})
}

// lifetime returns how long a Lease lasts without renewal. The request decides if the Lease names no duration, which is
// optional in coordination.k8s.io/v1: such a Lease is not free for all. It also decides if the Lease names one that is far
// longer than anybody asks for: no run wrote that, and it would keep everybody out for ever.
func lifetime(state regions.LeaseState, request LeaseRequest) time.Duration {
	const most = 10 // times what is asked for now
	if state.DurationSeconds <= 0 || state.DurationSeconds > most*int(request.Duration/time.Second) {
		return request.Duration
	}
	return time.Duration(state.DurationSeconds) * time.Second
}

// SightLease notes that the Lease was seen in this state at this time. AcquireLease
// counts from the first sighting, so a caller that looks at all clusters first waits
// for dead holders in all of them at once and not one after another.
func (l leases) SightLease(namespace, name string, state regions.LeaseState, now time.Time) {
	l.clock.unchangedSince(namespace+"/"+name, state, now)
}

func (r LeaseRequest) check() error {
	if r.Holder == "" || r.Duration < time.Second {
		return fmt.Errorf("internal error: a Lease request needs a holder identity and a duration of at least one second, got %q and "+
			"%s. Report this bug in quorate", r.Holder, r.Duration)
	}
	return nil
}

// take writes the request into a Lease.
func (r LeaseRequest) take(lease *coordinationv1.Lease, now time.Time) error {
	state := leaseState(lease)
	stamp := metav1.NewMicroTime(now)
	if state.Holder != r.Holder {
		transitions := int32(state.Transitions + 1)
		lease.Spec.LeaseTransitions = &transitions
		lease.Spec.AcquireTime = &stamp
	}
	seconds := int32((r.Duration + time.Second - 1) / time.Second)
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds, lease.Spec.RenewTime = &r.Holder, &seconds, &stamp
	if r.Info == "" {
		delete(lease.Annotations, HolderAnnotation) // it would name the holder before
	} else {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, HolderAnnotation, r.Info)
	}
	metav1.SetMetaDataLabel(&lease.ObjectMeta, managedByLabel, ManagerQuorate)
	if r.Term == nil {
		return nil
	}
	return setTerm(lease, *r.Term)
}

// RenewLease extends a Lease that is ours; if it is not, the error is a LeaseLost.
func (l leases) RenewLease(
	ctx context.Context, namespace, name string, request LeaseRequest, now func() time.Time,
) (regions.LeaseState, error) {
	if err := request.check(); err != nil {
		return regions.LeaseState{}, fmt.Errorf("cluster %s: Lease %s/%s: %w", l.name, namespace, name, err)
	}
	return l.swapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if err := l.ours(lease, namespace, name, request.Holder); err != nil {
			return err
		}
		return request.take(lease, now())
	})
}

// ReleaseLease frees a Lease that is ours, and keeps its count of holders, so that the next epoch is higher. If it is not
// ours, the error is a LeaseLost.
func (l leases) ReleaseLease(ctx context.Context, namespace, name, holder string, now func() time.Time) error {
	_, err := l.swapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if err := l.ours(lease, namespace, name, holder); err != nil {
			return err
		}
		stamp := metav1.NewMicroTime(now())
		lease.Spec.HolderIdentity, lease.Spec.RenewTime = nil, &stamp
		delete(lease.Annotations, HolderAnnotation)
		return nil
	})
	return err
}

func (l leases) ours(lease *coordinationv1.Lease, namespace, name, holder string) error {
	if current := leaseState(lease).Holder; holder == "" || current != holder {
		return &LeaseLost{Cluster: l.name, Lease: namespace + "/" + name, Holder: current}
	}
	return nil
}

// swapLease reads a Lease, lets edit change it or refuse, and writes it back if nobody
// else wrote meanwhile; after a lost race it begins again. A Lease that does not exist is given to edit empty.
func (l leases) swapLease(ctx context.Context, namespace, name string, edit func(*coordinationv1.Lease) error) (regions.LeaseState, error) {
	var last error
	for range leaseAttempts {
		lease, err := l.getLease(ctx, namespace, name)
		if err != nil {
			return regions.LeaseState{}, err
		}
		write := l.updateLease
		if lease == nil {
			write = l.createLease
			lease = &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
		}
		if err := edit(lease); err != nil {
			return leaseState(lease), err
		}
		written, err := write(ctx, lease)
		if err == nil {
			return leaseState(written), nil
		}
		if !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
			return regions.LeaseState{}, err
		}
		last = err
	}
	return regions.LeaseState{}, fmt.Errorf("cluster %s: Lease %s/%s: update failed after %d consecutive conflicts: %w", l.name,
		namespace, name, leaseAttempts, last)
}

func (l leases) createLease(ctx context.Context, lease *coordinationv1.Lease) (written *coordinationv1.Lease, err error) {
	err = l.request(ctx, fmt.Sprintf("create Lease/%s/%s", lease.Namespace, lease.Name), func(ctx context.Context) (err error) {
		written, err = l.clientset.CoordinationV1().Leases(lease.Namespace).Create(ctx, lease,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	return written, err
}

func (l leases) updateLease(ctx context.Context, lease *coordinationv1.Lease) (written *coordinationv1.Lease, err error) {
	err = l.request(ctx, fmt.Sprintf("update Lease/%s/%s", lease.Namespace, lease.Name), func(ctx context.Context) (err error) {
		written, err = l.clientset.CoordinationV1().Leases(lease.Namespace).Update(ctx, lease,
			metav1.UpdateOptions{FieldManager: ManagerQuorate})
		return err
	})
	return written, err
}

// getLease reads a Lease; nil if it does not exist.
func (l leases) getLease(ctx context.Context, namespace, name string) (*coordinationv1.Lease, error) {
	var lease *coordinationv1.Lease
	err := l.read(ctx, fmt.Sprintf("get Lease/%s/%s", namespace, name), func(ctx context.Context) (err error) {
		lease, err = l.clientset.CoordinationV1().Leases(namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return lease, nil
}

// readLease returns the state of a Lease; nil if it does not exist.
func (l leases) readLease(ctx context.Context, namespace, name string) (*regions.LeaseState, error) {
	lease, err := l.getLease(ctx, namespace, name)
	if err != nil || lease == nil {
		return nil, err
	}
	state := leaseState(lease)
	return &state, nil
}

func leaseState(lease *coordinationv1.Lease) regions.LeaseState {
	state := regions.LeaseState{
		HolderInfo: lease.Annotations[HolderAnnotation], ResourceVersion: lease.ResourceVersion, Term: termOf(lease),
	}
	if lease.Spec.HolderIdentity != nil {
		state.Holder = *lease.Spec.HolderIdentity
	}
	if lease.Spec.RenewTime != nil {
		state.RenewTime = lease.Spec.RenewTime.Time
	}
	if lease.Spec.LeaseDurationSeconds != nil {
		state.DurationSeconds = int(*lease.Spec.LeaseDurationSeconds)
	}
	if lease.Spec.LeaseTransitions != nil {
		state.Transitions = int(*lease.Spec.LeaseTransitions)
	}
	return state
}
