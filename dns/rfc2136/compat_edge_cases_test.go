package rfc2136_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/rfc2136"
	"quorate.dev/quorate/regions"
)

func edgeCases() []compatCase {
	delegations := []string{"use1 60 NS ns1.elsewhere.example.com.", "use2 60 DNAME other.example.com."}
	return []compatCase{
		{name: "names above others", test: testEmptyNonTerminals},
		{name: "names above others, DNSSEC-signed", cfg: servers.Config{Signed: true}, test: testEmptyNonTerminals},
		{name: "long names, odd texts", test: testLongNamesAndEscapedText},
		{name: "delegation or DNAME above", cfg: servers.Config{Records: delegations}, test: testNamesBelowDelegation},
		{name: "delegation or DNAME above 200 names", cfg: servers.Config{Records: delegations}, test: testManyNamesBelowDelegation},
		{
			name: "policies over what the zone holds", cfg: servers.Config{Records: conflictingForeignRecords()},
			test: testReconcileFindsObstacles,
		},
		{name: "serial wraps", cfg: servers.Config{Serial: 4294967295}, test: testSerialWraparound},
		{name: "four writers, 80 names each", test: testFourConcurrentWriters},
		{name: "transfer refused, DNSSEC-signed", cfg: servers.Config{NoTransfer: true, Signed: true}, test: testSignedZoneWithoutTransfer},
		{name: "300 names deleted", test: testDeleteManyNames},
	}
}

// testEmptyNonTerminals checks that a name with only descendants (RFC 8020 §3.1) counts as fresh, and that a parent and its child can be
// deleted independently.
func testEmptyNonTerminals(c *compatTest) {
	p := c.newPublisher()
	below, region := createBank0Records(), createAddress("use1", "10.0.0.1")
	c.mustApply(p, below)
	c.mustApply(p, region)
	c.assertZoneRecords(recordSetsAfter(below, region)...)
	c.mustApply(p, undoCreate(below))
	c.assertZoneRecords(recordSetsAfter(region)...)
	c.mustApply(p, below)
	c.mustApply(p, undoCreate(region))
	c.assertZoneRecords(recordSetsAfter(below)...)
	if out := c.runDig("use1."+compatZone, "A"); !strings.Contains(out, "status: NOERROR") {
		c.Errorf("an empty non-terminal is denied: %s", out)
	}
	c.mustApply(p, region, createSRVRecords())
	c.assertZoneRecords(recordSetsAfter(below, region, createSRVRecords())...)
}

func testLongNamesAndEscapedText(c *compatTest) {
	long := strings.Repeat("a", 63)
	// Three 63-byte labels, the zone and "_owner." use 3·64 + 10 + 7 of 255 bytes, which leaves 44 for a label and its length.
	longest := strings.Join([]string{strings.Repeat("b", 43), long, long, long}, ".")
	sets := []dns.ChangeSet{
		createWithOwnership(long, recordSet(long, dns.TypeA, 10, "10.0.0.1")),
		createWithOwnership(longest, recordSet(longest, dns.TypeA, 2147483647, "10.0.0.2")),
		createWithOwnership("zero", recordSet("zero", dns.TypeA, 0, "10.0.0.3")),
		createWithOwnership("text", recordSet("text", "TXT", 10, `"`+strings.Repeat("x", 255)+`" "`+strings.Repeat("y", 200)+`"`,
			`"a \"quote\" and a \\ and a ; and (brackets)"`, `"\001\200"`, `""`)),
		createWithOwnership("x-1--2", recordSet("x-1--2", dns.TypeAAAA, 10, "fd00::a:0:0:1", "fe80::1")),
	}
	for i := range sets {
		for j := range sets[i].Changes {
			slices.Sort(sets[i].Changes[j].After)
		}
	}
	p := c.newPublisher()
	c.mustApply(p, sets...)
	c.assertZoneRecords(recordSetsAfter(sets...)...)
	c.assertSameRecords("the publisher reads", flattenRecordSets(c.mustReadZone(p).Sets), c.transferWithDig())
	var undo []dns.ChangeSet
	for _, s := range sets {
		undo = append(undo, undoCreate(s))
	}
	c.mustApply(p, undo...)
	c.assertZoneRecords()
}

// testNamesBelowDelegation checks that a name hidden by a delegation or DNAME is not reported as published. PowerDNS ignores DNAMEs unless
// dname-processing is set, so those names do resolve there.
func testNamesBelowDelegation(c *compatTest) {
	p, queryOnly := c.newPublisher(), c.newPublisher(withoutTransfer)
	names := []string{"bank-0.use1." + compatZone, "bank-0.use2." + compatZone}
	byName, err := queryOnly.Read(c.Context(), compatZone, names)
	if err != nil {
		c.Fatal(err)
	}
	for what, sets := range map[string][]dns.RecordSet{"by transfer": c.mustReadZone(p).Sets, "by queries": byName.Sets} {
		for name, rtype := range map[string]dns.Type{"use1." + compatZone: "NS", "use2." + compatZone: "DNAME"} {
			if !slices.ContainsFunc(sets, func(s dns.RecordSet) bool { return s.Name == name && s.Type == rtype }) {
				c.Errorf("%s, the %s of %s does not show: %v", what, rtype, name, sets)
			}
		}
	}
	other := createAddress("bank-0.use3", "10.0.0.3")
	failed := c.applyAndCollectErrors(p, createAddress("bank-0.use1", "10.0.0.1"), createAddress("bank-0.use2", "10.0.0.2"), other)
	for i, name := range names {
		resolves := c.runDig("+short", name, "A") == fmt.Sprintf("10.0.0.%d", i+1)
		if (failed[name] == nil) != resolves {
			c.Errorf("%s: the publisher says %v, and dig finds it: %v", name, failed[name], resolves)
		}
		if resolves {
			c.note("%s still resolves", strings.SplitN(name, ".", 2)[1])
		}
	}
	if failed[other.Name] != nil {
		c.Errorf("another name was not applied: %v", failed[other.Name])
	}
}

// testManyNamesBelowDelegation checks the same for bulk verification.
func testManyNamesBelowDelegation(c *compatTest) {
	p := c.newPublisher()
	c.mustReadZone(p)
	var sets []dns.ChangeSet
	for i := range 300 {
		sets = append(sets, createAddress(fmt.Sprintf("bank-%d.use%d", i, i%3+1), fmt.Sprintf("10.0.%d.%d", i/250, i%250)))
	}
	failed := c.applyAndCollectErrors(p, sets...)
	for _, s := range sets[:6] {
		if resolves := c.runDig("+short", s.Name, "A") == s.Changes[0].After[0]; (failed[s.Name] == nil) != resolves {
			c.Errorf("%s: the publisher says %v, and dig finds it: %v", s.Name, failed[s.Name], resolves)
		}
	}
	c.note("%d of %d answer", len(sets)-len(failed), len(sets))
}

// conflictingForeignRecords returns a wildcard, a CNAME, another owner's address and a delegation.
func conflictingForeignRecords() []string {
	return []string{
		"*.use1 60 A 192.0.2.9", "bank-0.use2 60 CNAME elsewhere.example.com.", "bank-0.use3 60 A 192.0.2.3",
		"use4 60 NS ns1.elsewhere.example.com.",
	}
}

// testReconcileFindsObstacles checks that dns.Reconcile plans the same from a transfer and from queries.
func testReconcileFindsObstacles(c *compatTest) {
	wanted := dns.DesiredZone{Deployment: "bank", Zone: compatZone, Places: []string{"bank"}}
	var names []string
	for i := range 5 {
		s := recordSet(fmt.Sprintf("bank-0.use%d", i+1), dns.TypeA, 10, fmt.Sprintf("10.0.0.%d", i+1))
		cluster := fmt.Sprintf("use%d", i+1)
		id := regions.ReplicaID{Cluster: cluster, Pool: "bank"}
		names, s.Cluster = append(names, s.Name), cluster
		wanted.Names = append(wanted.Names, dns.Name{Name: s.Name, Replicas: []regions.ReplicaID{id}})
		wanted.Sets, wanted.Places = append(wanted.Sets, s), append(wanted.Places, cluster)
	}
	before := c.transferWithDig()
	free := names[4]
	for what, p := range map[string]*rfc2136.Publisher{"by transfer": c.newPublisher(), "by queries": c.newPublisher(withoutTransfer)} {
		snapshot, err := p.Read(c.Context(), compatZone, names)
		if err != nil {
			c.Fatalf("%s: %v", what, err)
		}
		plan, err := dns.Reconcile(wanted, snapshot, dns.Options{})
		if err != nil || len(plan.Sets) != 1 || plan.Sets[0].Name != free || len(plan.Obstacles) != 4 {
			c.Fatalf("%s, it is planned: %+v, %v; want %s alone, and an obstacle at each other name", what, plan, err, free)
		}
		c.mustApply(p, plan.Sets...)
		now := c.transferWithDig()
		if !slices.Equal(now[free+" A"], []string{"10 10.0.0.5"}) {
			c.Errorf("%s: %s is %v", what, free, now[free+" A"])
		}
		snapshot, err = p.Read(c.Context(), compatZone, names)
		if err != nil {
			c.Fatalf("%s: %v", what, err)
		}
		if again, err := dns.Reconcile(wanted, snapshot, dns.Options{}); err != nil || len(again.Sets) > 0 {
			c.Errorf("%s, records just created are planned again: %+v, %v", what, again.Sets, err)
		}
		c.mustApply(p, undoCreate(plan.Sets[0]))
	}
	c.assertSameRecords("dig sees", c.transferWithDig(), before)
}

// testSerialWraparound checks RFC 1982.
func testSerialWraparound(c *compatTest) {
	p := c.newPublisher()
	before := c.mustReadZone(p).Serial
	c.mustApply(p, createBank0Records())
	c.assertZoneRecords(recordSetsAfter(createBank0Records())...)
	now := c.mustReadZone(p).Serial
	if moved := now - before; before != 4294967295 || moved == 0 || moved >= 1<<31 {
		c.Errorf("the serial was %d and is %d", before, now)
	}
	c.note("serial %d", now)
}

func testFourConcurrentWriters(c *compatTest) {
	var all sync.WaitGroup
	var mu sync.Mutex
	var sets []dns.ChangeSet
	failed := map[string]error{}
	for w := range 4 {
		var own []dns.ChangeSet
		for i := range 80 {
			own = append(own, createAddress(fmt.Sprintf("bank-%d.use%d", i, w), fmt.Sprintf("10.%d.0.%d", w, i)))
		}
		sets = append(sets, own...)
		p := c.newPublisher()
		all.Go(func() {
			results, err := p.Apply(c.Context(), compatZone, own)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[own[0].Name] = err
			}
			for _, r := range results {
				if r.Err != nil {
					failed[r.Name] = r.Err
				}
			}
		})
	}
	all.Wait()
	for _, name := range slices.Sorted(maps.Keys(failed))[:min(3, len(failed))] {
		c.Errorf("%s (and %d more): %v", name, len(failed)-1, failed[name])
	}
	c.assertZoneRecords(recordSetsAfter(sets...)...)
}

// testSignedZoneWithoutTransfer checks that reading with queries omits DNSSEC records and still detects conflicts.
func testSignedZoneWithoutTransfer(c *compatTest) {
	p := c.newPublisher()
	c.mustApply(p, createBank0Records(), createSRVRecords(), createAddress("use1", "10.0.0.1"))
	names := []string{createBank0Records().Name, createSRVRecords().Name, "use1." + compatZone, "nothing.use1." + compatZone}
	snapshot, err := p.Read(c.Context(), compatZone, names)
	if err != nil {
		c.Fatalf("Read: %v", err)
	}
	if snapshot.Unread == "" {
		c.Error("the incomplete read is not reported")
	}
	c.assertSameRecords("the publisher reads", flattenRecordSets(snapshot.Sets), flattenRecordSets(recordSetsAfter(createBank0Records(),
		createSRVRecords(), createAddress("use1", "10.0.0.1"))))
	c.mustApply(p, undoCreate(createSRVRecords()))
	if err := c.applyAndCollectErrors(p, createAddress("use1", "10.0.0.2"))["use1."+compatZone]; !isConflict(err) {
		c.Errorf("a name that is there already: got %v, want a conflict", err)
	}
}

func isConflict(err error) bool {
	_, ok := errors.AsType[*dns.ConflictError](err)
	return ok
}

func testDeleteManyNames(c *compatTest) {
	var sets, undo []dns.ChangeSet
	for i := range 300 {
		s := createAddress(fmt.Sprintf("bank-%d.use1", i), fmt.Sprintf("10.1.%d.%d", i/250, i%250))
		sets, undo = append(sets, s), append(undo, undoCreate(s))
	}
	p := c.newPublisher()
	c.mustApply(p, sets...)
	c.mustApply(p, undo[1:]...)
	c.assertZoneRecords(recordSetsAfter(sets[0])...)
}
