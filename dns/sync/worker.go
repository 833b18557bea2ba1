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

// conflictsInARow is how often a pass is made anew at once after a conflict, before the back-off.
const conflictsInARow = 3

// worker keeps the zones of one server.
type worker struct {
	w       *Writer
	target  Target
	pause   time.Duration              // of the last failure; 0: the last pass went well
	again   time.Time                  // when what failed is tried anew, with zones that are read anew; zero: nothing failed
	readAt  time.Time                  // when the zones were last read
	reading Reading                    // of then, with what was written since; zero: nothing is relied on
	logged  map[string]map[string]bool // by zone: what was logged and still holds
	mu      gosync.Mutex               // guards zones and settled
	zones   map[string]*ZoneStatus
	settled <-chan struct{}                // nothing is left to be written until it is closed; nil: something is
	deleted map[string]deletions           // by zone
	edits   map[string]map[string]dns.Edit // by zone and name: what another hand has made, as last read, and was not put right since
	failure string                         // that was last logged
	silent  []string                       // clusters that did not answer when they were last asked
	answer  <-chan []string                // those that are still silent, once that is known; nil: nobody was asked again
	unread  []string                       // clusters of which something was not known at the last pass, the silent ones among them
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

// run keeps the zones true until ctx is done. Who begins to lead reads them first.
func (k *worker) run(ctx context.Context) {
	k.forget()
	for ctx.Err() == nil {
		_, changed, err := k.w.c.Source.Wanted(nil)
		k.w.awaits(err)
		if err != nil {
			if !wait(ctx, changed, k.w.c.Patience) && ctx.Err() == nil {
				k.w.unready(err) // it lasts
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
			wait(ctx, nil, k.backoff()) // news would not make the server answer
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

// forget has the zones read anew before the next change.
func (k *worker) forget() { k.reading, k.readAt = Reading{}, time.Time{} }

// untilReading is how long what is held of the zones is relied on.
func (k *worker) untilReading() time.Duration {
	next := k.readAt.Add(k.w.c.Recheck)
	if !k.again.IsZero() && k.again.Before(next) {
		next = k.again
	}
	return max(0, next.Sub(k.w.c.Now()))
}

// passes make the zones true, again where another hand was there first. A name that has changed each time is
// like any other that cannot be written: what is held of the others holds.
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

// pass is one round over the zones, and tells whether another hand was there first.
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

// plan takes what is held of the zones, as last read and changed by this writer since, or reads them when that is too long ago. Before
// anything follows from a reading, the clusters are asked whether they answer: a difference that no news explains may
// be what another writer knew sooner.
func (k *worker) plan(ctx context.Context) ([]ZonePlan, error) {
	fresh := k.reading.held == nil || k.untilReading() == 0
	if fresh {
		if err := k.readAll(ctx); err != nil {
			return nil, err
		}
		k.silent, k.answer = k.w.c.Source.Silent(ctx), nil
	}
	w, _, err := k.w.c.Source.Wanted(k.silent) // as late as can be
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

// readAll reads every zone of the server. One that cannot be read holds up none of the others; the error is that none can be.
func (k *worker) readAll(ctx context.Context) error {
	w, _, err := k.w.c.Source.Wanted(nil) // for its names alone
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

// withhold plans everything but the deletions of too many names of a cluster: that many at once are likelier a mistake than a
// wish, and meanwhile the other names have to be right.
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

// learn takes up what became of the changes.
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
			k.reading.blocked[o.Zone] = o.Err // what it holds now is not known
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

// anotherHand tells whether somebody else wrote before a change, or right after it.
func anotherHand(err error) bool {
	_, before := errors.AsType[*dns.ConflictError](err)
	_, after := errors.AsType[*dns.OvertakenError](err)
	return before || after
}

// zoneResult is what became of one zone in a pass.
type zoneResult struct {
	written   []dns.Change
	conflicts uint64
	errs      []error
}

// errorsShown is how many errors of a zone are told; the others are counted.
const errorsShown = 3

func (r *zoneResult) err() error {
	shown := r.errs
	if more := len(shown) - errorsShown; more > 0 {
		shown = append(slices.Clone(shown[:errorsShown]), fmt.Errorf("and %d more", more))
	}
	return errors.Join(shown...)
}

// hold adds changes that were made to what is held of the zone, all at once: a zone may be large.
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
