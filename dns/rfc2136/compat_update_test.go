package rfc2136_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/rfc2136"
)

const reverseZone = "0.10.in-addr.arpa."

func updateCases() []compatCase {
	return []compatCase{
		{name: "create", cfg: servers.Config{Reverse: []string{reverseZone}}, test: testCreateRecords},
		{name: "update", test: testUpdateRecords},
		{name: "delete", test: testDeleteRecords},
		{name: "nsupdate edit between plan and apply", test: testEditBetweenPlanAndApply},
		{name: "two writers at once", test: testConcurrentCounterUpdates},
		{name: "DNSSEC-signed zone", cfg: servers.Config{Signed: true}, test: testDNSSECSignedZone},
		{name: "IPv6", cfg: servers.Config{IPv6: true}, test: testCreateOverIPv6},
		{name: "views by key", cfg: servers.Config{Views: true}, kinds: []servers.Kind{servers.BIND}, test: testKeySelectsView},
		{name: "key of hmac-sha512", cfg: servers.Config{Algorithm: "hmac-sha512"}, test: testCreateOneName},
		{name: "key of hmac-sha384", cfg: servers.Config{Algorithm: "hmac-sha384"}, test: testCreateOneName},
		{name: "key of hmac-sha224", cfg: servers.Config{Algorithm: "hmac-sha224"}, test: testCreateOneName},
		{name: "key of hmac-sha1", cfg: servers.Config{Algorithm: "hmac-sha1"}, test: testCreateOneName},
	}
}

func createBank0Records() dns.ChangeSet {
	return createWithOwnership("bank-0.use1",
		recordSet("bank-0.use1", dns.TypeA, 10, "10.0.0.1", "10.0.0.2"),
		recordSet("bank-0.use1", dns.TypeAAAA, 10, "fd00::1"))
}

func createSRVRecords() dns.ChangeSet {
	return createWithOwnership("_sql._tcp", recordSet("_sql._tcp", "SRV", 30, "0 100 26257 bank-0.use1."+compatZone,
		"0 100 26257 bank-1.use1."+compatZone))
}

func testCreateRecords(c *compatTest) {
	p := c.newPublisher()
	before := c.mustReadZone(p)
	c.mustApply(p, createBank0Records(), createSRVRecords())
	c.assertZoneRecords(recordSetsAfter(createBank0Records(), createSRVRecords())...)
	now := c.mustReadZone(p)
	c.assertSameRecords("the publisher reads", flattenRecordSets(now.Sets), c.transferWithDig())
	if moved := now.Serial - before.Serial; moved == 0 || moved >= 1<<31 {
		c.Errorf("the serial moved by %d", moved)
	}
	if len(before.Sets) > 0 && !slices.ContainsFunc(now.Sets, func(s dns.RecordSet) bool { return s.Type == "NS" }) {
		c.Error("the zone's NS was not read")
	}
	pointer := dns.RecordSet{Name: "1.0." + reverseZone, Type: "PTR", TTL: 10, Values: []string{"bank-0.use1." + compatZone}}
	results, err := p.Apply(c.Context(), reverseZone, []dns.ChangeSet{{Name: pointer.Name, Fresh: true, Changes: []dns.Change{
		{Action: dns.Create, Name: pointer.Name, Type: pointer.Type, After: pointer.Values, TTL: 10},
	}}})
	if err != nil || results[0].Err != nil {
		c.Errorf("the reverse zone: %v, %v", err, results)
	}
	if got := c.runDig("+short", "-x", "10.0.0.1"); got != "bank-0.use1."+compatZone {
		c.Errorf("the reverse name of 10.0.0.1 is %q", got)
	}
}

func testCreateOverIPv6(c *compatTest) {
	if !strings.HasPrefix(c.Address, "[::1]:") {
		c.Fatalf("the server listens on %s", c.Address)
	}
	testCreateOneName(c)
}

func testCreateOneName(c *compatTest) {
	p := c.newPublisher()
	c.mustApply(p, createBank0Records())
	c.assertZoneRecords(recordSetsAfter(createBank0Records())...)
	c.assertSameRecords("the publisher reads", flattenRecordSets(c.mustReadZone(p).Sets), c.transferWithDig())
}

func testUpdateRecords(c *compatTest) {
	p := c.newPublisher()
	c.mustApply(p, createBank0Records(), createSRVRecords(), createAddress("bank-1.use1", "10.0.0.9"))
	moved := recordSet("bank-0.use1", dns.TypeA, 10, "10.0.0.7")
	c.mustApply(p, updateRecordSet(bank0RecordSet(dns.TypeA), moved.Values...))
	rest := recordSetsAfter(createBank0Records(), createSRVRecords(), createAddress("bank-1.use1", "10.0.0.9"))
	c.assertZoneRecords(withReplacedSet(rest, moved)...)

	longer := moved // change only the TTL
	longer.TTL = 20
	ttl := updateRecordSet(longer, moved.Values...)
	c.mustApply(p, ttl)
	c.assertZoneRecords(withReplacedSet(rest, longer)...)
}

func bank0RecordSet(rtype dns.Type) dns.RecordSet {
	all := recordSetsAfter(createBank0Records())
	return all[slices.IndexFunc(all, func(s dns.RecordSet) bool { return s.Type == rtype })]
}

func withReplacedSet(sets []dns.RecordSet, now dns.RecordSet) []dns.RecordSet {
	sets = slices.Clone(sets)
	for i, s := range sets {
		if s.Name == now.Name && s.Type == now.Type {
			sets[i] = now
		}
	}
	return sets
}

func testDeleteRecords(c *compatTest) {
	p := c.newPublisher()
	c.mustApply(p, createBank0Records(), createSRVRecords())
	c.mustApply(p, undoCreate(createBank0Records()))
	c.assertZoneRecords(recordSetsAfter(createSRVRecords())...)
	if out := c.runDig("bank-0.use1." + compatZone); !strings.Contains(out, "status: NXDOMAIN") {
		c.Errorf("a deleted name is not NXDOMAIN: %s", out)
	}
	c.mustApply(p, undoCreate(createSRVRecords()))
	c.assertZoneRecords()
	c.mustApply(p, createBank0Records()) // a deleted name is fresh again
	c.assertZoneRecords(recordSetsAfter(createBank0Records())...)
}

func undoCreate(created dns.ChangeSet) dns.ChangeSet {
	undo := dns.ChangeSet{Name: created.Name}
	for _, change := range created.Changes {
		undo.Changes = append(undo.Changes, dns.Change{Action: dns.Delete, Name: change.Name, Type: change.Type, Before: change.After})
	}
	return undo
}

// testEditBetweenPlanAndApply checks that an external edit is never overwritten and blocks no other name.
func testEditBetweenPlanAndApply(c *compatTest) {
	p := c.newPublisher()
	other, third := createAddress("bank-1.use1", "10.0.1.1"), createAddress("bank-2.use1", "10.0.2.1")
	c.mustApply(p, createBank0Records(), other)
	c.runNsupdate("update add bank-0.use1."+compatZone+" 10 A 192.0.2.66", "update delete bank-1.use1."+compatZone+" A",
		"update add bank-2.use1."+compatZone+" 10 TXT theirs")
	edited := recordSet("bank-0.use1", dns.TypeA, 10, "10.0.0.1", "10.0.0.2", "192.0.2.66")
	foreign := recordSet("bank-2.use1", "TXT", 10, `"theirs"`)
	fourth := createAddress("bank-3.use1", "10.0.3.1")
	failed := c.applyAndCollectErrors(p,
		updateRecordSet(bank0RecordSet(dns.TypeA), "10.0.0.7"), // a value was added
		updateRecordSet(recordSetsAfter(other)[0], "10.0.1.7"), // deleted
		third, // created by another writer
		fourth)
	for _, name := range []string{"bank-0.use1.", "bank-1.use1.", "bank-2.use1."} {
		if err := failed[name+compatZone]; !isConflict(err) {
			c.Errorf("%s was edited meanwhile: got %v, want a conflict", name, err)
		}
	}
	if err := failed["bank-3.use1."+compatZone]; err != nil {
		c.Errorf("an unedited name was not applied: %v", err)
	}
	now := append(withReplacedSet(recordSetsAfter(createBank0Records(), fourth), edited), foreign, recordSetsAfter(other)[1])
	c.assertZoneRecords(now...)

	c.mustApply(p, updateRecordSet(edited, "10.0.0.7")) // planned again
	c.assertZoneRecords(withReplacedSet(now, recordSet("bank-0.use1", dns.TypeA, 10, "10.0.0.7"))...)
}

// testConcurrentCounterUpdates checks that no increment is lost or applied twice.
func testConcurrentCounterUpdates(c *compatTest) {
	c.mustApply(c.newPublisher(), createWithOwnership("count", recordSet("count", "TXT", 10, `"0"`)))
	const writers, steps = 4, 6
	var done, conflicts atomic.Int32
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for p := c.newPublisher(); done.Load() < steps; {
				if !c.incrementCounter(p, &conflicts) {
					return
				}
				done.Add(1)
			}
		})
	}
	all.Wait()
	want := fmt.Sprintf(`"%d"`, done.Load())
	if got := c.runDig("+short", "count."+compatZone, "TXT"); got != want {
		c.Errorf("the record says %s after %s steps and %d conflicts: an update was lost or made twice", got, want, conflicts.Load())
	}
}

// incrementCounter retries on conflicts.
func (c *compatTest) incrementCounter(p *rfc2136.Publisher, conflicts *atomic.Int32) bool {
	for range 200 {
		snapshot, err := p.Read(c.Context(), compatZone, nil)
		if err != nil {
			c.Errorf("Read: %v", err)
			return false
		}
		i := slices.IndexFunc(snapshot.Sets, func(s dns.RecordSet) bool { return s.Name == "count."+compatZone })
		var n int
		if _, err := fmt.Sscanf(snapshot.Sets[i].Values[0], `"%d"`, &n); err != nil {
			c.Errorf("the record is %v", snapshot.Sets[i])
			return false
		}
		results, err := p.Apply(c.Context(), compatZone, []dns.ChangeSet{updateRecordSet(snapshot.Sets[i], fmt.Sprintf(`"%d"`, n+1))})
		if err != nil {
			c.Errorf("Apply: %v", err)
			return false
		}
		// Another writer may have changed the record before it was verified.
		if _, seen := errors.AsType[*dns.ConcurrentUpdateError](results[0].Err); seen || results[0].Err == nil {
			return true
		}
		if !isConflict(results[0].Err) {
			c.Errorf("counting up: %v", results[0].Err)
			return false
		}
		conflicts.Add(1)
	}
	c.Error("200 conflicts in a row")
	return false
}

func testKeySelectsView(c *compatTest) {
	inside := c.newPublisher()
	key, err := rfc2136.NewKey(c.Config.Outside.Name, c.Config.Outside.Algorithm, c.Config.Outside.Secret)
	if err != nil {
		c.Fatal(err)
	}
	outside := c.newPublisher(func(cfg *rfc2136.Config) { cfg.Key = key })
	c.mustApply(inside, createAddress("bank-0.use1", "10.0.0.1"))
	c.mustApply(outside, createAddress("bank-0.use1", "192.0.2.1"))
	c.assertZoneRecords(recordSetsAfter(createAddress("bank-0.use1", "10.0.0.1"))...)
	c.assertSameRecords("outside", flattenRecordSets(c.mustReadZone(outside).Sets),
		flattenRecordSets(recordSetsAfter(createAddress("bank-0.use1", "192.0.2.1"))))
	c.assertSameRecords("inside", flattenRecordSets(c.mustReadZone(inside).Sets),
		flattenRecordSets(recordSetsAfter(createAddress("bank-0.use1", "10.0.0.1"))))
}
