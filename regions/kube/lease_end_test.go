package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestLeaseIsEnded(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	clock := time.Now()
	now := func() time.Time { return clock }
	holder, request := LeaseRequest{Holder: "run-1", Duration: 30 * time.Second}, LeaseRequest{Duration: 30 * time.Second}
	inUse := func() {
		t.Helper()
		_, err := c.AcquireLease(t.Context(), namespace, "quorate-bank", holder, now)
		assert.NilError(t, err)
		assert.ErrorType(t, c.EndLease(t.Context(), namespace, "quorate-bank", request, now), &Held{})
	}
	ended := func(request LeaseRequest) {
		t.Helper()
		assert.NilError(t, c.EndLease(t.Context(), namespace, "quorate-bank", request, now))
		left, err := c.getLease(t.Context(), namespace, "quorate-bank")
		assert.NilError(t, err)
		assert.Assert(t, left == nil)
	}
	ended(request) // the Lease does not exist yet
	inUse()
	ended(LeaseRequest{Duration: request.Duration, Ended: "run-1"})
	inUse()
	clock = clock.Add(29 * time.Second)
	inUse() // renewed
	clock = clock.Add(30 * time.Second)
	ended(request)
	inUse()
	assert.NilError(t, c.ReleaseLease(t.Context(), namespace, "quorate-bank", "run-1", now))
	ended(request)
}
