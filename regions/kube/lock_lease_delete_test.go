package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestDeleteLeaseOnlyWithoutLiveHolder(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	clock := time.Now()
	now := func() time.Time { return clock }
	holder, request := LeaseRequest{Holder: "run-1", Duration: 30 * time.Second}, LeaseRequest{Duration: 30 * time.Second}
	assertHeld := func() {
		t.Helper()
		_, err := c.AcquireLease(t.Context(), namespace, "quorate-bank", holder, now)
		assert.NilError(t, err)
		assert.ErrorType(t, c.DeleteLease(t.Context(), namespace, "quorate-bank", request, now), &LeaseHeldError{})
	}
	assertDeleted := func(request LeaseRequest) {
		t.Helper()
		assert.NilError(t, c.DeleteLease(t.Context(), namespace, "quorate-bank", request, now))
		remaining, err := c.getLease(t.Context(), namespace, "quorate-bank")
		assert.NilError(t, err)
		assert.Assert(t, remaining == nil)
	}
	assertDeleted(request) // the Lease does not exist yet
	assertHeld()
	assertDeleted(LeaseRequest{Duration: request.Duration, Ended: "run-1"})
	assertHeld()
	clock = clock.Add(29 * time.Second)
	assertHeld() // renewed
	clock = clock.Add(30 * time.Second)
	assertDeleted(request)
	assertHeld()
	assert.NilError(t, c.ReleaseLease(t.Context(), namespace, "quorate-bank", "run-1", now))
	assertDeleted(request)
}
