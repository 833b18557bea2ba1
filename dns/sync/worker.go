package sync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns"
)

// conflictsInARow is how many consecutive conflicts are allowed before backing off.
const conflictsInARow = 3

// worker keeps the zones of one DNS server in sync.
type worker struct {
	w       *Writer
	target  Target
	pause   time.Duration              // 0 if the last pass succeeded
	again   time.Time                  // when to re-read and retry; zero if nothing failed
	readAt  time.Time                  // when the zones were last read
	reading Reading                    // as last read, plus this writer's changes; zero if invalid
	logged  map[string]map[string]bool // by zone: conditions that were logged and have not cleared
	mu      gosync.Mutex               // guards zones and inSyncUntil
	zones   map[string]*ZoneStatus
	settled <-chan struct{}                // closed when new changes are pending; nil if out of sync
	deleted map[string]deletions           // by zone
	edits   map[string]map[string]dns.Edit // by zone and name; not reverted yet
	failure string
	silent  []string        // clusters that failed the last probe
	answer  <-chan []string // nil if no probe is in flight
	unread  []string        // clusters not fully known in the last pass, including unreachable ones
}

func newWorker(w *Writer, t Target) *worker {
	k := &worker{
		w: w, target: t, zones: map[string]*ZoneStatus{}, logged: map[string]map[string]bool{}, deleted: map[string]deletions{},
		edits: map[string]map[string]dns.Edit{},
	}
	for _, zone := range t.Zones() {
		k.zones[zone] = &ZoneStatus{Server: t.Server, Zone: zone}
		k.logged[zone] = map[string]bool{}
		k.deleted[zone] = deletions{}
	}
	return k
}

// run keeps the zones in sync until ctx is done. It reads them first, since another leader may have changed them.
func (k *worker) run(ctx context.Context) {
	k.forget()
	for ctx.Err() == nil {
		_, changed, err := k.w.c.Source.Wanted(nil)
		k.w.awaits(err)
		if err != nil {
			if !wait(ctx, changed, k.w.c.Patience) && ctx.Err() == nil {
				k.w.unready(err) // only warn if it persists
			}
			continue
		}
		err = k.passes(ctx)
		if ctx.Err() != nil {
			return
		}
		k.logOutcome(err)
		switch {
		case err == nil:
			k.pause, k.again = 0, time.Time{}
		case k.reading.held == nil:
			wait(ctx, nil, k.backoff()) // ignore changes while the server is failing
			continue
		case !k.again.After(k.w.c.Now()):
			k.again = k.w.c.Now().Add(k.backoff())
		}
		if err == nil && len(k.unread) == 0 {
			k.settle(changed)
		}
		k.waitForWork(ctx, changed)
		k.settle(nil)
	}
}

// forget forces a re-read before the next change.
func (k *worker) forget() { k.reading, k.readAt = Reading{}, time.Time{} }

func (k *worker) untilReading() time.Duration {
	next := k.readAt.Add(k.w.c.Recheck)
	if !k.again.IsZero() && k.again.Before(next) {
		next = k.again
	}
	return max(0, next.Sub(k.w.c.Now()))
}

// passes re-reads and retries after a conflict. A name that conflicts on every attempt is treated like any other failed name, and the
// observed records of the others stay valid.
func (k *worker) passes(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		conflict, err := k.pass(ctx)
		if !conflict || attempt == conflictsInARow {
			return err
		}
		k.forget()
		wait(ctx, nil, k.w.c.Settle)
	}
}

// pass plans and applies once, and reports whether another writer interfered.
func (k *worker) pass(ctx context.Context) (conflict bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, k.w.c.Attempt)
	defer cancel()
	plans, err := k.plan(ctx)
	if err != nil {
		k.forget()
		return false, err
	}
	outcomes := Apply(ctx, k.target, plans)
	return k.learn(plans, outcomes)
}

// plan plans against the observed zones, re-reading them if due. After a read it checks that the watches are current, because an
// unexplained difference may come from a writer with newer data.
func (k *worker) plan(ctx context.Context) ([]ZonePlan, error) {
	fresh := k.reading.held == nil || k.untilReading() == 0
	if fresh {
		if err := k.readAll(ctx); err != nil {
			return nil, err
		}
		k.silent, k.answer = k.w.c.Source.Silent(ctx), nil
	}
	w, _, err := k.w.c.Source.Wanted(k.silent) // as late as possible
	if err != nil {
		return nil, err
	}
	k.unread = w.Unread
	return k.reading.planEach(w, func(zone string, wanted dns.Wanted) ZonePlan {
		o := k.w.c.Options
		o.Gone = k.deleted[zone].lately(k.w.c.Now())
		p := k.reading.planZone(zone, wanted, o)
		withheld := 0
		if p.Refused() {
			p, withheld = k.withhold(zone, wanted, p.Err)
		}
		k.note(p, fresh, withheld)
		return p
	}), nil
}

// readAll returns an error only if no zone can be read.
func (k *worker) readAll(ctx context.Context) error {
	w, _, err := k.w.c.Source.Wanted(nil) // only the names are used
	if err != nil {
		return err
	}
	began := k.w.c.Now()
	r := Read(ctx, k.target, w)
	if len(r.held) == 0 {
		k.failed(r.blocked)
		var errs []error
		for _, zone := range k.target.Zones() {
			errs = append(errs, r.blocked[zone])
		}
		return errors.Join(errs...)
	}
	wanted := k.target.wanted(w)
	for zone, snapshot := range r.held {
		r.held[zone] = snapshot.Near(wanted[zone])
	}
	k.reading, k.readAt = r, began
	return nil
}

// withhold plans a zone that exceeds the deletion limit, and returns the number of withheld names. A mass deletion is probably a mistake,
// but must not block other changes.
func (k *worker) withhold(zone string, w dns.Wanted, refused error) (ZonePlan, int) {
	o := k.w.c.Options
	o.LiftDeleteCap = true
	p := k.reading.planZone(zone, w, o)
	planned := len(p.Sets)
	p.Sets = slices.DeleteFunc(p.Sets, deletes)
	withheld := planned - len(p.Sets)
	k.logOnce(zone, "withheld", func() {
		k.w.c.Log.Warn("skipping deletion of DNS names: the deletion limit is exceeded", "zone", zone, "server", k.target.Server,
			"names", withheld, "error",
			refused)
	})
	return p, withheld
}

// learn updates the observed zones and the status from the results of Apply.
func (k *worker) learn(plans []ZonePlan, outcomes []Outcome) (conflict bool, err error) {
	results := map[string]*zoneResult{}
	for _, p := range plans {
		results[p.Zone] = &zoneResult{}
		if p.Err != nil {
			results[p.Zone].errs = []error{p.Err}
		}
	}
	for _, o := range outcomes {
		r := results[o.Zone]
		if anotherHand(o.Err) {
			r.conflicts++
			conflict = true
		}
		if o.Err == nil {
			r.written = append(r.written, o.Changes...)
			delete(k.edits[o.Zone], o.Name)
		}
		k.deleted[o.Zone].note(o.Changes, o.Err == nil, k.w.c.Now())
		switch {
		case o.ofZone && k.reading.blocked[o.Zone] == nil:
			k.reading.blocked[o.Zone] = o.Err // the zone's contents are now unknown
			r.errs = append(r.errs, o.Err)
		case o.Err != nil && !o.ofZone:
			r.errs = append(r.errs, fmt.Errorf("%s: %w", o.Name, o.Err))
		}
	}
	for zone, r := range results {
		if err := k.hold(zone, r.written); err != nil {
			r.errs = append(r.errs, err)
		}
	}
	if k.reading.blocked[dns.Canonical(k.target.Zone)] != nil {
		k.forget()
	}
	return conflict, k.count(plans, results)
}

// anotherHand reports whether another writer changed a name just before or after this one.
func anotherHand(err error) bool {
	_, before := errors.AsType[*dns.ConflictError](err)
	_, after := errors.AsType[*dns.OvertakenError](err)
	return before || after
}

// zoneResult collects the results of one zone in a pass.
type zoneResult struct {
	written   []dns.Change
	conflicts uint64
	errs      []error
}

// errorsShown is how many errors are listed; the rest are only counted.
const errorsShown = 3

func (r *zoneResult) err() error {
	shown := r.errs
	if more := len(shown) - errorsShown; more > 0 {
		shown = append(slices.Clone(shown[:errorsShown]), fmt.Errorf("and %d more", more))
	}
	return errors.Join(shown...)
}

// hold applies written changes to the cached snapshot in one batch, because the zone may be large.
func (k *worker) hold(zone string, changes []dns.Change) error {
	if len(changes) == 0 {
		return nil
	}
	snapshot := k.reading.held[zone]
	sets, err := dns.Apply(snapshot.Sets, changes)
	if err != nil {
		return err
	}
	snapshot.Sets = sets
	k.reading.held[zone] = snapshot
	return nil
}
