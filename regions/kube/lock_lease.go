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
	"quorate.dev/quorate/regions/drains"
)

// HolderAnnotation describes a Lease's holder for display: host, command and start time.
const HolderAnnotation = "quorate.dev/holder"

// maxLeaseAttempts limits the retries after a conflict.
const maxLeaseAttempts = 5

// LeaseRequest specifies the holder and duration of a Lease.
type LeaseRequest struct {
	Holder   string // unique to one run
	Info     string // optional description for display; must not contain secrets
	Duration time.Duration
	// Ended is a holder that is known to have exited. Its Lease can be taken immediately.
	Ended string
	// Term is written to the Lease. If it is nil, the existing term is preserved.
	Term *regions.Term
}

// leaseClient acquires, renews and releases Leases.
type leaseClient struct {
	*connection
	clock *leaseClock
}

// leaseClock records when this process first observed each Lease in its current state. The holder's clock may be skewed, so expiry is
// measured from that observation, as in client-go's leaderelection.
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

// unchangedSince records an observation, and returns when the Lease was first observed in this state.
func (k *leaseClock) unchangedSince(lease string, state regions.LeaseState, now time.Time) time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	last, known := k.seen[lease]
	holder := leaseHolder(state).String()
	if known && last.holder == holder && last.transitions == state.Transitions && last.renewed.Equal(state.RenewTime) {
		return last.since
	}
	if k.seen == nil {
		k.seen = map[string]observedLease{}
	}
	k.seen[lease] = observedLease{holder: holder, renewed: state.RenewTime, transitions: state.Transitions, since: now}
	return now
}

// AcquireLease acquires or creates a Lease by compare-and-swap on its resourceVersion. It does not wait: while another holder has the
// Lease, it returns a LeaseHeldError, and the caller should retry no later than its Expires time.
//
// A Lease expires once this process has observed it unchanged for its whole duration; a released Lease is free immediately. A new holder
// increments Transitions, which is its epoch. Acquiring a Lease again keeps the epoch.
func (l leaseClient) AcquireLease(
	ctx context.Context, namespace, name string, request LeaseRequest, now func() time.Time,
) (regions.LeaseState, error) {
	if err := request.validate(); err != nil {
		return regions.LeaseState{}, fmt.Errorf("cluster %s: Lease %s/%s: %w", l.name, namespace, name, err)
	}
	return l.compareAndSwapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if other := l.heldByOther(lease, request, now()); other != nil {
			return other
		}
		return request.applyToLease(lease, now())
	})
}

// effectiveLeaseDuration returns how long a Lease lasts without renewal. It uses the requested duration if the Lease has none, since the
// field is optional, or an implausibly long one, which would lock out all runs indefinitely.
func effectiveLeaseDuration(state regions.LeaseState, request LeaseRequest) time.Duration {
	const maxFactor = 10 // times the requested duration
	if state.DurationSeconds <= 0 || state.DurationSeconds > maxFactor*int(request.Duration/time.Second) {
		return request.Duration
	}
	return time.Duration(state.DurationSeconds) * time.Second
}

// ObserveLease records an observation of a Lease. AcquireLease measures expiry from the first observation, so observing all clusters first
// lets the Leases of a dead holder expire in parallel.
func (l leaseClient) ObserveLease(namespace, name string, state regions.LeaseState, now time.Time) {
	l.clock.unchangedSince(namespace+"/"+name, state, now)
}

func (r LeaseRequest) validate() error {
	if r.Holder == "" || r.Duration < time.Second {
		return fmt.Errorf("internal error: a Lease request needs a holder identity and a duration of at least one second, got %q and "+
			"%s. Report this bug in quorate", r.Holder, r.Duration)
	}
	return nil
}

func (r LeaseRequest) applyToLease(lease *coordinationv1.Lease, now time.Time) error {
	state := toLeaseState(lease)
	stamp := metav1.NewMicroTime(now)
	next, _ := leaseHolder(state).Acquire(r.Holder, r.Ended, r.Duration)
	if !leaseHolder(state).Includes(r.Holder) {
		transitions := int32(state.Transitions + 1)
		lease.Spec.LeaseTransitions = &transitions
		lease.Spec.AcquireTime = &stamp
	}
	seconds := int32((r.Duration + time.Second - 1) / time.Second)
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds, lease.Spec.RenewTime = new(next.String()), &seconds, &stamp
	if next.Owner() != r.Holder {
		return nil // the Lease still describes the run that has lent it
	}
	if r.Info == "" {
		delete(lease.Annotations, HolderAnnotation) // it would describe the previous holder
	} else {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, HolderAnnotation, r.Info)
	}
	metav1.SetMetaDataLabel(&lease.ObjectMeta, managedByLabel, ManagerQuorate)
	if r.Term == nil {
		return nil
	}
	return setLeaseTerm(lease, *r.Term)
}

// RenewLease extends a Lease. It returns a LeaseLost if the request's holder no longer holds it, and a LeaseHeldError while it is lent.
func (l leaseClient) RenewLease(
	ctx context.Context, namespace, name string, request LeaseRequest, now func() time.Time,
) (regions.LeaseState, error) {
	if err := request.validate(); err != nil {
		return regions.LeaseState{}, fmt.Errorf("cluster %s: Lease %s/%s: %w", l.name, namespace, name, err)
	}
	return l.compareAndSwapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if err := l.checkLeaseHolder(lease, namespace, name, request.Holder); err != nil {
			return err
		}
		if lent := l.heldByOther(lease, request, now()); lent != nil {
			return lent
		}
		return request.applyToLease(lease, now())
	})
}

// OfferLease lets one node drain take a Lease that holder has.
func (l leaseClient) OfferLease(ctx context.Context, namespace, name, holder string, now func() time.Time) error {
	_, err := l.compareAndSwapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if current := leaseHolder(toLeaseState(lease)); current != (drains.Holder{Run: holder}) {
			return &LeaseLost{Cluster: l.name, Lease: namespace + "/" + name, Holder: current.String()}
		}
		lease.Spec.HolderIdentity = new(drains.Holder{Run: holder, Drain: drains.Offer}.String())
		lease.Spec.LeaseDurationSeconds = new(int32(drains.LeaseDuration / time.Second))
		lease.Spec.RenewTime = new(metav1.NewMicroTime(now()))
		return nil
	})
	return err
}

func leaseHolder(state regions.LeaseState) drains.Holder {
	return drains.Holder{Run: state.Holder, Drain: state.Drain}
}

// ReleaseLease clears the holder but keeps the transition count, so that the next epoch is higher. It returns a LeaseLost if holder no
// longer holds the Lease.
func (l leaseClient) ReleaseLease(ctx context.Context, namespace, name, holder string, now func() time.Time) error {
	_, err := l.compareAndSwapLease(ctx, namespace, name, func(lease *coordinationv1.Lease) error {
		if err := l.checkLeaseHolder(lease, namespace, name, holder); err != nil {
			return err
		}
		stamp := metav1.NewMicroTime(now())
		next := leaseHolder(toLeaseState(lease)).Release(holder)
		lease.Spec.HolderIdentity, lease.Spec.RenewTime = nil, &stamp
		if next != (drains.Holder{}) {
			lease.Spec.HolderIdentity = new(next.String())
		}
		if next.Run == "" {
			delete(lease.Annotations, HolderAnnotation)
		}
		return nil
	})
	return err
}

func (l leaseClient) checkLeaseHolder(lease *coordinationv1.Lease, namespace, name, holder string) error {
	if current := leaseHolder(toLeaseState(lease)); !current.Includes(holder) {
		return &LeaseLost{Cluster: l.name, Lease: namespace + "/" + name, Holder: current.Owner()}
	}
	return nil
}

// compareAndSwapLease reads a Lease, calls edit and writes the result, starting over after a conflict. If the Lease does not exist, edit
// receives an empty one.
func (l leaseClient) compareAndSwapLease(ctx context.Context, namespace, name string,
	edit func(*coordinationv1.Lease) error,
) (regions.LeaseState, error) {
	var last error
	for range maxLeaseAttempts {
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
			return toLeaseState(lease), err
		}
		written, err := write(ctx, lease)
		if err == nil {
			return toLeaseState(written), nil
		}
		if !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
			return regions.LeaseState{}, err
		}
		last = err
	}
	return regions.LeaseState{}, fmt.Errorf("cluster %s: Lease %s/%s: update failed after %d consecutive conflicts: %w", l.name,
		namespace, name, maxLeaseAttempts, last)
}

func (l leaseClient) createLease(ctx context.Context, lease *coordinationv1.Lease) (written *coordinationv1.Lease, err error) {
	err = l.doRequest(ctx, fmt.Sprintf("create Lease/%s/%s", lease.Namespace, lease.Name), func(ctx context.Context) (err error) {
		written, err = l.clientset.CoordinationV1().Leases(lease.Namespace).Create(ctx, lease,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	return written, err
}

func (l leaseClient) updateLease(ctx context.Context, lease *coordinationv1.Lease) (written *coordinationv1.Lease, err error) {
	err = l.doRequest(ctx, fmt.Sprintf("update Lease/%s/%s", lease.Namespace, lease.Name), func(ctx context.Context) (err error) {
		written, err = l.clientset.CoordinationV1().Leases(lease.Namespace).Update(ctx, lease,
			metav1.UpdateOptions{FieldManager: ManagerQuorate})
		return err
	})
	return written, err
}

// getLease returns nil if the Lease does not exist.
func (l leaseClient) getLease(ctx context.Context, namespace, name string) (*coordinationv1.Lease, error) {
	return nilIfNotFound(getObject(ctx, l.connection, "Lease", l.clientset.CoordinationV1().Leases, namespace, name))
}

// readLeaseState returns nil if the Lease does not exist.
func (l leaseClient) readLeaseState(ctx context.Context, namespace, name string) (*regions.LeaseState, error) {
	asked := time.Now()
	lease, err := l.getLease(ctx, namespace, name)
	if err != nil || lease == nil {
		return nil, err
	}
	state := toLeaseState(lease)
	state.ReadAt = asked
	return &state, nil
}

func toLeaseState(lease *coordinationv1.Lease) regions.LeaseState {
	state := regions.LeaseState{
		HolderInfo: lease.Annotations[HolderAnnotation], ResourceVersion: lease.ResourceVersion, Term: parseLeaseTerm(lease),
	}
	if lease.Spec.HolderIdentity != nil {
		holder := drains.ParseHolder(*lease.Spec.HolderIdentity)
		state.Holder, state.Drain = holder.Run, holder.Drain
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
