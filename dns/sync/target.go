package sync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	gosync "sync"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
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

func (t Target) desiredByZone(w dns.DesiredZone) map[string]dns.DesiredZone {
	out := w.ForReverseZones(t.Reverse)
	out[dns.Canonical(t.Zone)] = w
	return out
}

// ZonePlan holds the changes for one zone.
type ZonePlan struct {
	Server string
	Zone   string // canonical
	Serial uint32
	Unread string // what could not be read; empty if the whole zone was
	dns.Reconciliation
	// Err is why the zone could not be read or must not be changed. It wraps any *[dns.DeleteCapError].
	Err error
}

// ExceedsDeleteCap reports whether the deletion limit blocks all changes to the zone.
func (p ZonePlan) ExceedsDeleteCap() bool {
	_, capped := errors.AsType[*dns.DeleteCapError](p.Err)
	return capped
}

// ObservedZones holds the records that were read from a target's zones.
type ObservedZones struct {
	target     Target
	snapshots  map[string]dns.Snapshot
	zoneErrors map[string]error // why a zone could not be read or updated
}

// Read reads the desired names from all zones of the target. Zones fail independently, and are read in parallel so that an unreachable
// server costs one timeout.
func Read(ctx context.Context, t Target, w dns.DesiredZone) ObservedZones {
	r := ObservedZones{t, map[string]dns.Snapshot{}, map[string]error{}}
	wanted := t.desiredByZone(w)
	var mu gosync.Mutex
	var group gosync.WaitGroup
	for _, zone := range t.Zones() {
		group.Go(func() {
			actual, err := t.readZone(ctx, zone, wanted[zone])
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.zoneErrors[zone] = fmt.Errorf("cannot read zone %s from DNS server %s: %w", zone, t.Server, err)
				return
			}
			r.snapshots[zone] = actual
		})
	}
	group.Wait()
	return r
}

// readZone reads a zone. If the provider can only query individual names, it also reads the names discovered in the first result.
func (t Target) readZone(ctx context.Context, zone string, w dns.DesiredZone) (dns.Snapshot, error) {
	names := w.OwnerNames()
	actual, err := t.Provider.Read(ctx, zone, names)
	if err != nil || actual.Unread == "" {
		return actual, err
	}
	more := w.UnknownSRVTargets(actual)
	if len(more) == 0 {
		return actual, nil
	}
	return t.Provider.Read(ctx, zone, append(names, more...))
}

// Plan returns the changes for each zone, in the order of Zones. w must be computed after Read; otherwise the plan could revert newer
// changes of a concurrent writer.
func (r ObservedZones) Plan(w dns.DesiredZone, o dns.Options) []ZonePlan {
	return r.planEachZone(w, func(zone string, wanted dns.DesiredZone) ZonePlan { return r.planZone(zone, wanted, o) })
}

// planEachZone plans the zones in order, because unpublishable names in the forward zone must not get PTR records.
func (r ObservedZones) planEachZone(w dns.DesiredZone, plan func(zone string, wanted dns.DesiredZone) ZonePlan) []ZonePlan {
	wanted := r.target.desiredByZone(w)
	plans := make([]ZonePlan, 0, len(wanted))
	for _, zone := range r.target.Zones() {
		if err := r.zoneErrors[zone]; err != nil {
			plans = append(plans, ZonePlan{Server: r.target.Server, Zone: zone, Err: err})
			continue
		}
		plans = append(plans, plan(zone, withoutPTRsToUnpublishableNames(wanted[zone], plans)))
	}
	return plans
}

// withoutPTRsToUnpublishableNames drops PTR records whose target is an obstacle in one of the plans, since it would not resolve back.
func withoutPTRsToUnpublishableNames(w dns.DesiredZone, plans []ZonePlan) dns.DesiredZone {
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

func (r ObservedZones) planZone(zone string, w dns.DesiredZone, o dns.Options) ZonePlan {
	actual := r.snapshots[zone]
	p := ZonePlan{Server: r.target.Server, Zone: zone, Serial: actual.Serial, Unread: actual.Unread}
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

	zoneWide bool // Err concerns the server or zone, not this name
}

// Apply applies a target's plans, skipping those with an error. It deletes PTR records first and adds them last, so that a PTR record
// never points to a name that does not resolve back.
func Apply(ctx context.Context, t Target, plans []ZonePlan) []Outcome {
	forward := dns.Canonical(t.Zone)
	var out []Outcome
	applyMatching := func(matches func(p ZonePlan, s dns.ChangeSet) bool) {
		for _, p := range plans {
			if p.Err != nil {
				continue
			}
			sets := slices.DeleteFunc(slices.Clone(p.Sets), func(s dns.ChangeSet) bool { return !matches(p, s) })
			out = append(out, applyZoneChanges(ctx, t, p.Zone, sets)...)
		}
	}
	applyMatching(func(p ZonePlan, s dns.ChangeSet) bool { return p.Zone != forward && isDeleteOnly(s) })
	applyMatching(func(p ZonePlan, _ dns.ChangeSet) bool { return p.Zone == forward })
	if slices.ContainsFunc(plans, func(p ZonePlan) bool { return p.Zone == forward && p.Err != nil }) {
		return out // the forward names are unknown
	}
	missing := map[string]bool{}
	for _, o := range out {
		missing[o.Name] = missing[o.Name] || o.Zone == forward && o.Err != nil
	}
	applyMatching(func(p ZonePlan, s dns.ChangeSet) bool {
		return p.Zone != forward && !isDeleteOnly(s) && !hasPTRToAny(s, missing)
	})
	return out
}

func hasPTRToAny(s dns.ChangeSet, names map[string]bool) bool {
	return slices.ContainsFunc(s.Changes, func(c dns.Change) bool {
		return c.Type == dns.TypePTR && slices.ContainsFunc(c.After, func(v string) bool { return names[dns.Canonical(v)] })
	})
}

func applyZoneChanges(ctx context.Context, t Target, zone string, sets []dns.ChangeSet) []Outcome {
	out := lists.Map(sets, func(s dns.ChangeSet) Outcome {
		return Outcome{Server: t.Server, Zone: zone, Name: s.Name, Changes: s.Changes}
	})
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
			out[i].Err, out[i].zoneWide = fmt.Errorf("cannot update zone %s on DNS server %s: %w", zone, t.Server, err), true
		default:
			out[i].Err = results[i].Err
		}
	}
	return out
}

func isDeleteOnly(s dns.ChangeSet) bool {
	return !slices.ContainsFunc(s.Changes, func(c dns.Change) bool { return c.Action != dns.Delete })
}
