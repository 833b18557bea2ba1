package sync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	gosync "sync"

	"quorate.dev/quorate/dns"
)

// Target is a DNS server to which records are published.
type Target struct {
	Server   string   // host:port, for messages
	Zone     string   // the topology's DNS zone, or a parent of it
	Reverse  []string // reverse zones on the same server
	Provider dns.Provider
}

// Zones returns the target's canonical zone names, with the forward zone first.
func (t Target) Zones() []string {
	out := []string{dns.Canonical(t.Zone)}
	for _, zone := range t.Reverse {
		out = append(out, dns.Canonical(zone))
	}
	return out
}

func (t Target) wanted(w dns.Wanted) map[string]dns.Wanted {
	out := w.InReverse(t.Reverse)
	out[dns.Canonical(t.Zone)] = w
	return out
}

// ZonePlan holds the changes for one zone.
type ZonePlan struct {
	Server string
	Zone   string // canonical
	Serial uint32
	Blind  string // what could not be read; empty if the whole zone was
	dns.Reconciliation
	// Err is why the zone could not be read or must not be changed. It wraps any *[dns.DeleteCapError].
	Err error
}

// Refused reports whether the deletion limit blocks all changes to the zone.
func (p ZonePlan) Refused() bool {
	_, capped := errors.AsType[*dns.DeleteCapError](p.Err)
	return capped
}

// Reading holds the records that were read from a target's zones.
type Reading struct {
	target  Target
	held    map[string]dns.Snapshot
	blocked map[string]error // why a zone could not be read or updated
}

// Read reads the desired names from all zones of the target. Zones fail independently, and are read in parallel so that an unreachable
// server costs one timeout.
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

// read reads a zone. If the provider can only query individual names, it also reads the names discovered in the first result.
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

// Plan returns the changes for each zone, in the order of Zones. w must be computed after Read; otherwise the plan could revert newer
// changes of a concurrent writer.
func (r Reading) Plan(w dns.Wanted, o dns.Options) []ZonePlan {
	return r.planEach(w, func(zone string, wanted dns.Wanted) ZonePlan { return r.planZone(zone, wanted, o) })
}

// planEach plans the zones in order, because unpublishable names in the forward zone must not get PTR records.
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

// unobstructed drops PTR records whose target is an obstacle in one of the plans, since it would not resolve back.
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

// Outcome is the result of one name's changes.
type Outcome struct {
	Server, Zone, Name string
	Changes            []dns.Change // including its ownership record
	Err                error        // nil on success; a *[dns.ConflictError] after a concurrent change

	ofZone bool // Err concerns the server or zone, not this name
}

// Apply applies a target's plans, skipping those with an error. It deletes PTR records first and adds them last, so that a PTR record
// never points to a name that does not resolve back.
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
		return out // the forward names are unknown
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

func deletes(s dns.ChangeSet) bool {
	return !slices.ContainsFunc(s.Changes, func(c dns.Change) bool { return c.Action != dns.Delete })
}
