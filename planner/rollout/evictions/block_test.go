package evictions

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// slowBudget has the hold of one webhook pod, which takes a second to write.
type slowBudget struct {
	mu     sync.Mutex
	isHeld bool
	local  drains.Local
}

func (b *slowBudget) locked(f func()) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
	return nil
}

func (b *slowBudget) Block(context.Context, string) error {
	time.Sleep(time.Second)
	return b.locked(func() { b.isHeld = true })
}

func (b *slowBudget) Release(context.Context) error { return b.locked(func() { b.isHeld = false }) }

func (b *slowBudget) Lift(_ context.Context, id regions.ReplicaID, uid string, _ ...string) error {
	return b.locked(func() {
		b.isHeld, b.local.Admitted = false, []regions.EvictionRecord{drains.NewRecord(id, uid, time.Now())}
	})
}

// The other pod admits the eviction while this one is writing its hold. The hold returns before the admitting drain releases the lock.
func TestRenewalDoesNotUndoOtherPodsLift(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		budget := &slowBudget{local: drains.Local{IsRegistered: true, Pods: []drains.Pod{{UID: "u", IsUp: true}}}}
		block := &Block{
			Budget: budget,
			Assess: func(context.Context) (map[regions.ReplicaID]string, error) {
				return map[regions.ReplicaID]string{}, nil
			},
			ReadLocal: func(context.Context) (local drains.Local, _ error) {
				err := budget.locked(func() { local = budget.local })
				return local, err
			},
		}
		go block.Run(t.Context())
		go block.expectRequests(t.Context(), "u")
		time.Sleep(time.Second / 2)
		assert.NilError(t, budget.Lift(t.Context(), regions.ReplicaID{}, "u"))
		time.Sleep(time.Second)
		assert.NilError(t, budget.locked(func() { assert.Check(t, !budget.isHeld) }))
		time.Sleep(drains.AdmissionWindow - 5*time.Second)
		assert.NilError(t, budget.locked(func() { assert.Check(t, budget.isHeld) }))
	})
}
