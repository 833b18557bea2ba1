package evictions

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

const (
	// The clusters are read at these intervals, and whenever a member's pod changes.
	idleInterval, blockedInterval = 30 * time.Second, 10 * time.Second
	// liftDuration is how long no hold is renewed after an admission. The API server cancels the request after 34 seconds, and the
	// admitting drain keeps the lock until the holds are back.
	liftDuration = drains.AdmissionWindow - blockedInterval - writeTimeout
	// A request waits for at most urgentTimeout until the hold is set.
	writeTimeout, urgentTimeout = 10 * time.Second, 3 * time.Second
)

// Budget is the cluster's PodDisruptionBudgets, as one webhook pod changes them.
type Budget interface {
	// Block sets or renews this pod's hold, and Release releases it.
	Block(ctx context.Context, reason string) error
	Release(ctx context.Context) error
	// Lift records an admission, and releases the holds whose holders have these prefixes. It fails only if it has released none.
	Lift(ctx context.Context, id regions.ReplicaID, uid string, holders ...string) error
}

// Block makes the PodDisruptionBudgets reject the evictions that the webhook would deny, because with the failure policy Ignore, the API
// server skips a webhook that it cannot reach. It holds the block while the clusters' state forbids an eviction, and while a client is
// expected to repeat a request. It permits nothing: an admission lifts the block after its own checks.
type Block struct {
	Budget Budget
	// Assess reads all clusters, and returns why each of this cluster's members may not be evicted. It does not query the database.
	Assess func(context.Context) (map[regions.ReplicaID]string, error)
	// ReadLocal reads this cluster.
	ReadLocal func(context.Context) (drains.Local, error)
	Clock     *clock.Clock

	mu          sync.Mutex
	denials     map[regions.ReplicaID]string
	failure     string                // of the last assessment
	suspicion   string                // an event that no assessment has covered yet
	events      int                   // counts those events
	pods        map[string]drains.Pod // by UID, as last watched
	expected    map[string]time.Time  // by pod UID: until when a request is expected
	worsened    time.Time             // when the last such event happened, or the state became unsafe
	isHeld      bool                  // with a problem: it may be
	problem     error
	reassess    signal
	reconsider  signal
	writerTaken chan struct{} // not nil while a hold is being changed
}

// signal wakes those who wait for the next event. Its owner's mutex guards it.
type signal struct{ fired chan struct{} }

func (s *signal) next() <-chan struct{} {
	if s.fired == nil {
		s.fired = make(chan struct{})
	}
	return s.fired
}

func (s *signal) fire() {
	if s.fired != nil {
		close(s.fired)
		s.fired = nil
	}
}

// Run returns once ctx is cancelled. It leaves the hold to expire, because the drain may have evicted this pod.
func (b *Block) Run(ctx context.Context) {
	group := b.Clock.Group()
	for wake, work := range map[*signal]func(context.Context){&b.reassess: b.assess, &b.reconsider: b.reconcile} {
		group.Go(func() error {
			for ctx.Err() == nil {
				b.mu.Lock()
				woken := wake.next()
				b.mu.Unlock()
				work(ctx)
				b.Clock.Wait(ctx, woken, b.interval())
			}
			return nil
		})
	}
	_ = group.Wait() // it returns no error
}

func (b *Block) interval() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isHeld || b.unsafeReason() != "" || len(b.expected) > 0 {
		return blockedInterval
	}
	return idleInterval
}

// ObservePod takes an event of a watch. A member that has gone down sets the hold at once, since an assessment can take many seconds.
func (b *Block) ObservePod(pod drains.Pod) {
	b.mu.Lock()
	defer b.mu.Unlock()
	previous := b.pods[pod.UID]
	if previous == pod {
		return
	}
	if b.pods == nil {
		b.pods = map[string]drains.Pod{}
	}
	maps.DeleteFunc(b.pods, func(_ string, other drains.Pod) bool { return other.ID == pod.ID })
	if b.pods[pod.UID] = pod; previous.IsUp && !pod.IsUp {
		b.suspect(pod.ID.String() + " is not ready")
	}
	b.reassess.fire()
	b.reconsider.fire()
}

// ObserveFailure is like ObservePod for a cluster that has become unreachable.
func (b *Block) ObserveFailure(cluster string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.suspect("cannot watch the replicas in " + cluster)
	b.reassess.fire()
	b.reconsider.fire()
}

// suspect sets the hold until an assessment has covered the event. The caller holds mu.
func (b *Block) suspect(reason string) {
	b.suspicion, b.events, b.worsened = reason, b.events+1, b.Clock.Now()
}

func (b *Block) assess(ctx context.Context) {
	b.mu.Lock()
	events := b.events
	b.mu.Unlock()
	var denials map[regions.ReplicaID]string
	err := recovering(func() (err error) { denials, err = b.Assess(ctx); return err })
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.unsafeReason()
	if b.denials, b.failure = denials, ""; err != nil {
		b.failure = err.Error()
	}
	if b.events == events {
		b.suspicion = ""
	}
	if before == "" && b.unsafeReason() != "" {
		b.worsened = b.Clock.Now()
	}
	if b.unsafeReason() != before {
		b.reconsider.fire()
	}
}

// unsafeReason returns "" if every member of this cluster may be evicted. The caller holds mu.
func (b *Block) unsafeReason() string {
	for _, reason := range slices.Concat([]string{b.failure}, slices.Sorted(maps.Values(b.denials)), []string{b.suspicion}) {
		if reason != "" {
			return shorten(reason)
		}
	}
	return ""
}

// denial returns why the last assessment forbids the replica's eviction, or "".
func (b *Block) denial(id regions.ReplicaID) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure != "" {
		return b.failure
	}
	return b.denials[id]
}

// Problem returns why the last change of the hold has failed, or nil.
func (b *Block) Problem() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.problem
}

// expectRequests keeps the hold for drains.RetryWindow, or until the pod is gone. It returns once the hold is set.
func (b *Block) expectRequests(ctx context.Context, uid string) {
	b.mu.Lock()
	b.expectRequestAfter(uid, b.Clock.Now())
	isHeld := b.isHeld && b.problem == nil
	b.mu.Unlock()
	if isHeld {
		return
	}
	ctx, cancel := b.Clock.WithTimeout(context.WithoutCancel(ctx), urgentTimeout) // the hold matters most if the connection is lost
	defer cancel()
	b.reconcile(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reconsider.fire() // it may be waiting for the idle interval
}

// expectRequestAfter is called with mu held.
func (b *Block) expectRequestAfter(uid string, requested time.Time) {
	if b.expected == nil {
		b.expected = map[string]time.Time{}
	}
	if until := requested.Add(drains.RetryWindow); until.After(b.expected[uid]) {
		b.expected[uid] = until
	}
}

// reconcile sets, renews or releases this pod's hold.
func (b *Block) reconcile(ctx context.Context) {
	_ = b.asOnlyWriter(ctx, func(ctx context.Context) error { // Problem returns the error
		local, isRead := b.readLocal(ctx)
		reason := b.holdReason(local, isRead)
		if reason == "" {
			return b.release(ctx)
		}
		if b.isLifted(local) {
			return b.recordWrite(false, nil)
		}
		if err := b.recordWrite(true, b.Budget.Block(ctx, reason)); err != nil {
			return err
		}
		if local, _ = b.readLocal(ctx); b.isLifted(local) { // the other pod has admitted an eviction meanwhile
			return b.release(ctx)
		}
		return nil
	})
}

// readLocal leaves time to set the hold if the read fails.
func (b *Block) readLocal(ctx context.Context) (_ drains.Local, isRead bool) {
	ctx, cancel := b.Clock.WithTimeout(ctx, writeTimeout/2)
	defer cancel()
	if local, err := b.ReadLocal(ctx); err == nil {
		return local, true
	}
	return drains.Local{}, false
}

func (b *Block) release(ctx context.Context) error {
	b.mu.Lock()
	isHeld := b.isHeld
	b.mu.Unlock()
	if !isHeld {
		return nil
	}
	err := b.Budget.Release(ctx)
	return b.recordWrite(err != nil, err)
}

func (b *Block) recordWrite(isHeld bool, err error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isHeld, b.problem = isHeld, err
	return err
}

// holdReason returns "" if this pod should not hold the block. Only a successful read can show a bypass.
func (b *Block) holdReason(local drains.Local, isRead bool) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range local.Waiting { // the drain may have evicted the pod that has received the request
		b.expectRequestAfter(e.UID, e.Requested)
	}
	maps.DeleteFunc(b.expected, func(uid string, until time.Time) bool {
		return b.Clock.Now().After(until) || isRead && !hasRunningPod(local, uid)
	})
	isAnnotated := slices.ContainsFunc(local.Pods, func(p drains.Pod) bool { return p.AllowsEviction && !p.Terminating })
	switch reason := b.unsafeReason(); {
	case isRead && (!local.IsRegistered || isAnnotated):
		return ""
	case reason == "" && len(b.expected) > 0:
		return "the eviction webhook has not admitted a requested eviction yet"
	default:
		return reason
	}
}

// isLifted reports whether either pod has just admitted an eviction that has not happened yet. A later failure ends the lift.
func (b *Block) isLifted(local drains.Local) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(local.Admitted, func(r regions.EvictionRecord) bool {
		return b.Clock.Since(r.Time).Abs() < liftDuration && hasRunningPod(local, r.UID) &&
			b.worsened.Before(r.Time.Add(time.Second)) // the record has whole seconds
	})
}

func hasRunningPod(local drains.Local, uid string) bool {
	return slices.ContainsFunc(local.Pods, func(p drains.Pod) bool { return p.UID == uid && !p.Terminating })
}

// Lift lets an admitted eviction pass the PodDisruptionBudget.
func (b *Block) Lift(ctx context.Context, id regions.ReplicaID, uid string, holders ...string) error {
	return b.asOnlyWriter(ctx, func(ctx context.Context) error { return b.Budget.Lift(ctx, id, uid, holders...) })
}

// asOnlyWriter keeps a renewal from undoing a lift. writeTimeout includes the wait for the other writer.
func (b *Block) asOnlyWriter(ctx context.Context, write func(context.Context) error) error {
	ctx, cancel := b.Clock.WithTimeout(ctx, writeTimeout)
	defer cancel()
	for mine := make(chan struct{}); ctx.Err() == nil; {
		b.mu.Lock()
		other := b.writerTaken
		if other == nil {
			b.writerTaken = mine
		}
		b.mu.Unlock()
		if other != nil {
			b.Clock.Wait(ctx, other, clock.Forever)
			continue
		}
		err := write(ctx)
		b.mu.Lock()
		b.writerTaken = nil
		b.mu.Unlock()
		close(mine)
		return err
	}
	return context.Cause(ctx)
}
