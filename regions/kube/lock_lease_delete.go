package kube

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// heldByOther returns an error if another live holder has the Lease. A holder is dead if it is request.Ended, or if this process has
// observed its Lease unchanged for the whole duration.
func (l leaseClient) heldByOther(lease *coordinationv1.Lease, request LeaseRequest, now time.Time) *LeaseHeldError {
	state, key := toLeaseState(lease), lease.Namespace+"/"+lease.Name
	holder := leaseHolder(state)
	_, wait := holder.Acquire(request.Holder, request.Ended, effectiveLeaseDuration(state, request))
	if wait == 0 {
		return nil
	}
	expires := l.clock.unchangedSince(key, state, now).Add(wait)
	if !now.Before(expires) {
		return nil
	}
	return &LeaseHeldError{Cluster: l.name, Lease: key, Holder: holder.Owner(), Info: state.HolderInfo, Expires: expires}
}

// DeleteLease deletes a Lease, if it exists. Like AcquireLease, it returns a LeaseHeldError while another holder may still be alive.
func (l leaseClient) DeleteLease(ctx context.Context, namespace, name string, request LeaseRequest, now func() time.Time) error {
	var last error
	for range maxLeaseAttempts {
		lease, err := l.getLease(ctx, namespace, name)
		if err != nil || lease == nil {
			return err
		}
		if other := l.heldByOther(lease, request, now()); other != nil {
			return other
		}
		last = l.doRequest(ctx, fmt.Sprintf("delete Lease/%s/%s", namespace, name), func(ctx context.Context) error {
			return l.clientset.CoordinationV1().Leases(namespace).Delete(ctx, name, metav1.DeleteOptions{
				Preconditions: &metav1.Preconditions{UID: &lease.UID, ResourceVersion: &lease.ResourceVersion},
			})
		})
		if last == nil || apierrors.IsNotFound(last) {
			return nil
		}
		if !apierrors.IsConflict(last) {
			return last
		}
	}
	return last
}
