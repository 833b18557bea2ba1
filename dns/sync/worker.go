package sync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
)

// maxConflictAttempts is how many consecutive conflicts are allowed before backing off.
const maxConflictAttempts = 3

// serverWorker keeps the zones of one DNS server in sync.
type serverWorker struct {
	w                 *Writer
	target            Target
	backoff           time.Duration              // 0 if the last pass succeeded
	retryAt           time.Time                  // when to re-read and retry; zero if nothing failed
	readAt            time.Time                  // when the zones were last read
	observed          ObservedZones              // as last read, plus this writer's changes; zero if invalid
	logged            map[string]map[string]bool // by zone: conditions that were logged and have not cleared
	mu                gosync.Mutex               // guards zones and inSyncUntil
	zones             map[string]*ZoneStatus
	inSyncUntil       <-chan struct{}                        // closed when new changes are pending; nil if out of sync
	deleted           map[string]recentDeletions             // by zone
	externalEdits     map[string]map[string]dns.ExternalEdit // by zone and name; not reverted yet
	lastLoggedFailure string
	unreachable       []string        // clusters that failed the last probe
	probeResult       <-chan []string // nil if no probe is in flight
	unread            []string        // clusters not fully known in the last pass, including unreachable ones
}

func newServerWorker(w *Writer, t Target) *serverWorker {
	k := &serverWorker{
		w: w, target: t, zones: map[string]*ZoneStatus{}, logged: map[string]map[string]bool{}, deleted: map[string]recentDeletions{},
		externalEdits: map[string]map[string]dns.ExternalEdit{},
	}
	for _, zone := range t.Zones() {
		k.zones[zone] = &ZoneStatus{Server: t.Server, Zone: zone}
		k.logged[zone] = map[string]bool{}
		k.deleted[zone] = recentDeletions{}
	}
	return k
}

// run keeps the zones in sync until ctx is done. It reads them first, since another leader may have changed them.
func (k *serverWorker) run(ctx context.Context) {
	k.invalidateObservedZones()
	for ctx.Err() == nil {
		_, changed, err := k.w.c.Source.DesiredRecords(nil)
		k.w.setSourceError(err)
		if err != nil {
			if !waitForSignal(ctx, changed, k.w.c.Patience) && ctx.Err() == nil {
				k.w.warnSourceNotReady(err) // only warn if it persists
			}
			continue
		}
		err = k.reconcileWithRetries(ctx)
		if ctx.Err() != nil {
			return
		}
		k.logFailureOrRecovery(err)
		switch {
		case err == nil:
			k.backoff, k.retryAt = 0, time.Time{}
		case k.observed.snapshots == nil:
			waitForSignal(ctx, nil, k.nextBackoff()) // ignore changes while the server is failing
			continue
		case !k.retryAt.After(k.w.c.Now()):
			k.retryAt = k.w.c.Now().Add(k.nextBackoff())
		}
		if err == nil && len(k.unread) == 0 {
			k.markInSyncUntil(changed)
		}
		k.waitForWork(ctx, changed)
		k.markInSyncUntil(nil)
	}
}

// invalidateObservedZones forces a re-read before the next change.
func (k *serverWorker) invalidateObservedZones() { k.observed, k.readAt = ObservedZones{}, time.Time{} }

func (k *serverWorker) timeUntilReread() time.Duration {
	next := k.readAt.Add(k.w.c.Recheck)
	if !k.retryAt.IsZero() && k.retryAt.Before(next) {
		next = k.retryAt
	}
	return max(0, next.Sub(k.w.c.Now()))
}

// reconcileWithRetries re-reads and retries after a conflict. A name that conflicts on every attempt is treated like any other failed
// name, and the observed records of the others stay valid.
func (k *serverWorker) reconcileWithRetries(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		conflict, err := k.reconcileOnce(ctx)
		if !conflict || attempt == maxConflictAttempts {
			return err
		}
		k.invalidateObservedZones()
		waitForSignal(ctx, nil, k.w.c.Settle)
	}
}

// reconcileOnce plans and applies once, and reports whether another writer interfered.
func (k *serverWorker) reconcileOnce(ctx context.Context) (conflict bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, k.w.c.Attempt)
	defer cancel()
	plans, err := k.planChanges(ctx)
	if err != nil {
		k.invalidateObservedZones()
		return false, err
	}
	outcomes := Apply(ctx, k.target, plans)
	return k.recordOutcomes(plans, outcomes)
}

// planChanges plans against the observed zones, re-reading them if due. After a read it checks that the watches are current, because an
// unexplained difference may come from a writer with newer data.
func (k *serverWorker) planChanges(ctx context.Context) ([]ZonePlan, error) {
	fresh := k.observed.snapshots == nil || k.timeUntilReread() == 0
	if fresh {
		if err := k.readAllZones(ctx); err != nil {
			return nil, err
		}
		k.unreachable, k.probeResult = k.w.c.Source.UnreachableClusters(ctx), nil
	}
	w, _, err := k.w.c.Source.DesiredRecords(k.unreachable) // as late as possible
	if err != nil {
		return nil, err
	}
	k.unread = w.Unread
	return k.observed.planEachZone(w, func(zone string, wanted dns.DesiredZone) ZonePlan {
		o := k.w.c.Options
		o.RecentlyDeleted = k.deleted[zone].setsWithinWindow(k.w.c.Now())
		p := k.observed.planZone(zone, wanted, o)
		withheld := 0
		if p.ExceedsDeleteCap() {
			p, withheld = k.planWithoutDeletions(zone, wanted, p.Err)
		}
		k.recordPlan(p, fresh, withheld)
		return p
	}), nil
}

// readAllZones returns an error only if no zone can be read.
func (k *serverWorker) readAllZones(ctx context.Context) error {
	w, _, err := k.w.c.Source.DesiredRecords(nil) // only the names are used
	if err != nil {
		return err
	}
	start := k.w.c.Now()
	r := Read(ctx, k.target, w)
	if len(r.snapshots) == 0 {
		k.recordReadFailures(r.zoneErrors)
		errs := lists.Map(k.target.Zones(), func(zone string) error { return r.zoneErrors[zone] })
		return errors.Join(errs...)
	}
	wanted := k.target.desiredByZone(w)
	for zone, snapshot := range r.snapshots {
		r.snapshots[zone] = snapshot.RelevantTo(wanted[zone])
	}
	k.observed, k.readAt = r, start
	return nil
}

// planWithoutDeletions plans a zone that exceeds the deletion limit, and returns the number of withheld names. A mass deletion is
// probably a mistake, but must not block other changes.
func (k *serverWorker) planWithoutDeletions(zone string, w dns.DesiredZone, capErr error) (ZonePlan, int) {
	o := k.w.c.Options
	o.LiftDeleteCap = true
	p := k.observed.planZone(zone, w, o)
	planned := len(p.Sets)
	p.Sets = slices.DeleteFunc(p.Sets, isDeleteOnly)
	withheld := planned - len(p.Sets)
	k.logOnce(zone, "withheld", func() {
		k.w.c.Log.Warn("skipping deletion of DNS names: the deletion limit is exceeded", "zone", zone, "server", k.target.Server,
			"names", withheld, "error",
			capErr)
	})
	return p, withheld
}

// recordOutcomes updates the observed zones and the status from the results of Apply.
func (k *serverWorker) recordOutcomes(plans []ZonePlan, outcomes []Outcome) (conflict bool, err error) {
	results := map[string]*zoneResult{}
	for _, p := range plans {
		results[p.Zone] = &zoneResult{}
		if p.Err != nil {
			results[p.Zone].errs = []error{p.Err}
		}
	}
	for _, o := range outcomes {
		r := results[o.Zone]
		if isConcurrentWriteError(o.Err) {
			r.conflicts++
			conflict = true
		}
		if o.Err == nil {
			r.written = append(r.written, o.Changes...)
			delete(k.externalEdits[o.Zone], o.Name)
		}
		k.deleted[o.Zone].recordChanges(o.Changes, o.Err == nil, k.w.c.Now())
		switch {
		case o.zoneWide && k.observed.zoneErrors[o.Zone] == nil:
			k.observed.zoneErrors[o.Zone] = o.Err // the zone's contents are now unknown
			r.errs = append(r.errs, o.Err)
		case o.Err != nil && !o.zoneWide:
			r.errs = append(r.errs, fmt.Errorf("%s: %w", o.Name, o.Err))
		}
	}
	for zone, r := range results {
		if err := k.applyToObservedZone(zone, r.written); err != nil {
			r.errs = append(r.errs, err)
		}
	}
	if k.observed.zoneErrors[dns.Canonical(k.target.Zone)] != nil {
		k.invalidateObservedZones()
	}
	return conflict, k.recordZoneResults(plans, results)
}

// isConcurrentWriteError reports whether another writer changed a name just before or after this one.
func isConcurrentWriteError(err error) bool {
	_, before := errors.AsType[*dns.ConflictError](err)
	_, after := errors.AsType[*dns.ConcurrentUpdateError](err)
	return before || after
}

// zoneResult collects the results of one zone in a pass.
type zoneResult struct {
	written   []dns.Change
	conflicts uint64
	errs      []error
}

// maxErrorsPerZone is how many errors are listed; the rest are only counted.
const maxErrorsPerZone = 3

func (r *zoneResult) summaryError() error {
	shown := r.errs
	if more := len(shown) - maxErrorsPerZone; more > 0 {
		shown = append(slices.Clone(shown[:maxErrorsPerZone]), fmt.Errorf("and %d more", more))
	}
	return errors.Join(shown...)
}

// applyToObservedZone applies written changes to the cached snapshot in one batch, because the zone may be large.
func (k *serverWorker) applyToObservedZone(zone string, changes []dns.Change) error {
	if len(changes) == 0 {
		return nil
	}
	snapshot := k.observed.snapshots[zone]
	sets, err := dns.Apply(snapshot.Sets, changes)
	if err != nil {
		return err
	}
	snapshot.Sets = sets
	k.observed.snapshots[zone] = snapshot
	return nil
}
