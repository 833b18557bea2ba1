// Package dnstest provides an in-memory dns.Provider ([Zone]) and the tests that every provider must pass. Start with [Contract].
package dnstest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"quorate.dev/quorate/dns"
)

// Zone is an in-memory dns.Provider. Like a DNS UPDATE server, it checks the prerequisites of each change.
type Zone struct {
	origin string

	mu     sync.Mutex
	serial uint32
	sets   []dns.RecordSet
}

var _ dns.Provider = (*Zone)(nil)

// NewZone returns a zone with the given sets.
func NewZone(origin string, sets ...dns.RecordSet) (*Zone, error) {
	z := &Zone{origin: dns.Canonical(origin), serial: 1}
	for _, s := range sets {
		if err := dns.CheckNameIn(s.Name, z.origin); err != nil {
			return nil, err
		}
	}
	var err error
	z.sets, err = dns.Apply(sets, nil)
	return z, err
}

// Caps reports every capability.
func (z *Zone) Caps() dns.Caps {
	return dns.Caps{Atomic: true, Prerequisites: true, SRV: true, PTR: true}
}

// Read returns the whole zone.
func (z *Zone) Read(ctx context.Context, zone string, _ []string) (dns.Snapshot, error) {
	if err := z.checkRequest(ctx, "read", zone); err != nil {
		return dns.Snapshot{}, err
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	return dns.Snapshot{Serial: z.serial, Sets: cloneSets(z.sets)}, nil
}

// Apply applies each change set atomically.
func (z *Zone) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	if err := z.checkRequest(ctx, "change", zone); err != nil {
		return nil, err
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	results := make([]dns.Result, len(sets))
	for i, set := range sets {
		results[i] = dns.Result{Name: set.Name, Err: z.applyChangeSet(set)}
	}
	return results, nil
}

func (z *Zone) applyChangeSet(set dns.ChangeSet) error {
	for _, c := range set.Changes {
		if !set.CoversName(c.Name) {
			return fmt.Errorf("change set of %s holds a change of %s", set.Name, c.Name)
		}
	}
	if found := z.valuesAt(set.Name); set.Fresh && len(found) > 0 {
		return &dns.ConflictError{Change: set.Changes[0], Found: found}
	}
	if err := dns.CheckNameIn(set.Name, z.origin); err != nil {
		return err
	}
	after, err := dns.Apply(z.sets, set.Changes)
	if err != nil {
		return err
	}
	if len(set.Changes) > 0 {
		z.sets, z.serial = after, z.serial+1
	}
	return nil
}

// valuesAt returns the values of all types at a name.
func (z *Zone) valuesAt(name string) []string {
	var values []string
	for _, s := range z.sets {
		if s.Name == dns.Canonical(name) {
			values = append(values, s.Values...)
		}
	}
	return values
}

func (z *Zone) checkRequest(ctx context.Context, verb, zone string) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("cannot %s zone %s: %w", verb, zone, err)
	}
	if dns.Canonical(zone) != z.origin {
		return fmt.Errorf("cannot %s zone %s: only %s is here", verb, zone, z.origin)
	}
	return nil
}

func cloneSets(sets []dns.RecordSet) []dns.RecordSet {
	sets = slices.Clone(sets)
	for i := range sets {
		sets[i].Values = slices.Clone(sets[i].Values)
	}
	return sets
}
