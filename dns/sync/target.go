package sync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	gosync "sync"

	"quorate.dev/quorate/dns"
)

// Target is one server that takes the records.
type Target struct {
	Server   string   // host:port, to be named to people
	Zone     string   // on the server: the topology's, or a parent of it
	Reverse  []string // reverse zones on the same server
	Provider dns.Provider
}

// Zones are the target's zones, canonical: that of the names first.
func (t Target) Zones() []string {
	out := []string{dns.Canonical(t.Zone)}
	for _, zone := range t.Reverse {
		out = append(out, dns.Canonical(zone))
	}
	return out
}

// wanted is what each of the target's zones should hold.
func (t Target) wanted(w dns.Wanted) map[string]dns.Wanted {
	out := w.InReverse(t.Reverse)
	out[dns.Canonical(t.Zone)] = w
	return out
}

// ZonePlan is what is to be changed in one zone.
type ZonePlan struct {
	Server string
	Zone   string // canonical
	Serial uint32
	Blind  string // what could not be seen of the zone; empty: it was read whole
	dns.Reconciliation
	// Err is why nothing is known or nothing may be changed; each *dns.DeleteCapError can be found in it.
	Err error
}

// Refused tells whether deletes were refused by their cap, so that nothing of the zone is changed.
func (p ZonePlan) Refused() bool {
	_, capped := errors.AsType[*dns.DeleteCapError](p.Err)
	return capped
}

// Reading is what the zones of a target held at one time.
type Reading struct {
	target  Target
	held    map[string]dns.Snapshot
	blocked map[string]error // zones that could not be read, and why
}

// Read reads every zone of the target, for the names that are wanted. What became of one zone says nothing of the
// others. All are asked for at once: a server that does not answer is waited for once.
func Read(ctx context.Context, t Target, w dns.Wanted) Reading {
	r := Reading{t, map[string]dns.Snapshot{}, map[string]error{}}
	wanted := t.wanted(w)
	var mu gosync.Mutex
	var group gosync.WaitGroup
	for _, zone := range t.Zones() {
		group.Go(func() {
			actual, err := t.read(ctx, zone, wanted[zone])
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.blocked[zone] = fmt.Errorf("cannot read zone %s from DNS server %s: %w", zone, t.Server, err)
				return
			}
			r.held[zone] = actual
		})
	}
	group.Wait()
	return r
}

// read reads a zone; where that is by names, those that it tells of as well.
func (t Target) read(ctx context.Context, zone string, w dns.Wanted) (dns.Snapshot, error) {
	names := w.OwnerNames()
	actual, err := t.Provider.Read(ctx, zone, names)
	if err != nil || actual.Blind == "" {
		return actual, err
	}
	more := w.Discovered(actual)
	if len(more) == 0 {
		return actual, nil
	}
	return t.Provider.Read(ctx, zone, append(names, more...))
}

// Plan says what is to be changed in each zone, in the order of Zones. What is wanted has to be looked at after the reading: a writer
// that runs meanwhile may have written what was not known before, and that would be undone.
func (r Reading) Plan(w dns.Wanted, o dns.Options) []ZonePlan {
	return r.planEach(w, func(zone string, wanted dns.Wanted) ZonePlan { return r.planZone(zone, wanted, o) })
}

// planEach plans the zones that could be read, one after the other: which names cannot be published says which PTR records must not be.
func (r Reading) planEach(w dns.Wanted, plan func(zone string, wanted dns.Wanted) ZonePlan) []ZonePlan {
	wanted := r.target.wanted(w)
	plans := make([]ZonePlan, 0, len(wanted))
	for _, zone := range r.target.Zones() {
		if err := r.blocked[zone]; err != nil {
			plans = append(plans, ZonePlan{Server: r.target.Server, Zone: zone, Err: err})
			continue
		}
		plans = append(plans, plan(zone, unobstructed(wanted[zone], plans)))
	}
	return plans
}

// unobstructed leaves out PTR records to names that cannot be published, as the plans of the zones before tell: they would not point back.
func unobstructed(w dns.Wanted, plans []ZonePlan) dns.Wanted {
	if w.Forward == "" {
		return w
	}
	names := map[string]bool{}
	for _, p := range plans {
		for _, o := range p.Obstacles {
			names[o.Name] = true
		}
	}
	w.Sets = slices.DeleteFunc(slices.Clone(w.Sets), func(s dns.RecordSet) bool {
		return slices.ContainsFunc(s.Values, func(v string) bool { return names[v] })
	})
	return w
}

func (r Reading) planZone(zone string, w dns.Wanted, o dns.Options) ZonePlan {
	actual := r.held[zone]
	p := ZonePlan{Server: r.target.Server, Zone: zone, Serial: actual.Serial, Blind: actual.Blind}
	if p.Reconciliation, p.Err = dns.Reconcile(w, actual, o); p.Err != nil {
		p.Err = fmt.Errorf("zone %s on DNS server %s: %w", zone, r.target.Server, p.Err)
	}
	return p
}

// Outcome is what became of one name's changes.
type Outcome struct {
	Server, Zone, Name string
	Changes            []dns.Change // of the name and of its ownership record
	Err                error        // nil: they are true; a *dns.ConflictError where another hand was there first

	ofZone bool // Err is of the server or the zone, not of the name
}

// Apply makes the plans of one target true, those with an error aside. An address that is gone loses its
// PTR record before its name loses it, and a new one has its name first, so that no PTR record ever
// points to a name that does not point back.
func Apply(ctx context.Context, t Target, plans []ZonePlan) []Outcome {
	forward := dns.Canonical(t.Zone)
	var out []Outcome
	pass := func(chosen func(p ZonePlan, s dns.ChangeSet) bool) {
		for _, p := range plans {
			if p.Err != nil {
				continue
			}
			sets := slices.DeleteFunc(slices.Clone(p.Sets), func(s dns.ChangeSet) bool { return !chosen(p, s) })
			out = append(out, applyZone(ctx, t, p.Zone, sets)...)
		}
	}
	pass(func(p ZonePlan, s dns.ChangeSet) bool { return p.Zone != forward && deletes(s) })
	pass(func(p ZonePlan, _ dns.ChangeSet) bool { return p.Zone == forward })
	if slices.ContainsFunc(plans, func(p ZonePlan) bool { return p.Zone == forward && p.Err != nil }) {
		return out // which names there are is not known
	}
	missing := map[string]bool{}
	for _, o := range out {
		missing[o.Name] = missing[o.Name] || o.Zone == forward && o.Err != nil
	}
	pass(func(p ZonePlan, s dns.ChangeSet) bool {
		return p.Zone != forward && !deletes(s) && !pointsTo(s, missing)
	})
	return out
}

// pointsTo tells whether PTR records to be written name any of these.
func pointsTo(s dns.ChangeSet, names map[string]bool) bool {
	return slices.ContainsFunc(s.Changes, func(c dns.Change) bool {
		return c.Type == dns.TypePTR && slices.ContainsFunc(c.After, func(v string) bool { return names[dns.Canonical(v)] })
	})
}

func applyZone(ctx context.Context, t Target, zone string, sets []dns.ChangeSet) []Outcome {
	out := make([]Outcome, len(sets))
	for i, s := range sets {
		out[i] = Outcome{Server: t.Server, Zone: zone, Name: s.Name, Changes: s.Changes}
	}
	if len(sets) == 0 {
		return nil
	}
	results, err := t.Provider.Apply(ctx, zone, sets)
	if err == nil && len(results) != len(sets) {
		err = fmt.Errorf("internal error: the DNS provider returned %d results for %d names. Report this bug in quorate", len(results),
			len(sets))
	}
	for i := range out {
		switch {
		case err != nil:
			out[i].Err, out[i].ofZone = fmt.Errorf("cannot update zone %s on DNS server %s: %w", zone, t.Server, err), true
		default:
			out[i].Err = results[i].Err
		}
	}
	return out
}

// deletes tells a change set after which the name holds nothing.
func deletes(s dns.ChangeSet) bool {
	return !slices.ContainsFunc(s.Changes, func(c dns.Change) bool { return c.Action != dns.Delete })
}
