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

func oddRows() []row {
	cut := []string{"use1 60 NS ns1.elsewhere.example.com.", "use2 60 DNAME other.example.com."}
	return []row{
		{name: "names above others", test: above},
		{name: "names above others, DNSSEC-signed", cfg: servers.Config{Signed: true}, test: above},
		{name: "long names, odd texts", test: odd},
		{name: "delegation or DNAME above", cfg: servers.Config{Records: cut}, test: cutAbove},
		{name: "delegation or DNAME above 200 names", cfg: servers.Config{Records: cut}, test: cutAboveMany},
		{name: "policies over what the zone holds", cfg: servers.Config{Records: foreign()}, test: policies},
		{name: "serial wraps", cfg: servers.Config{Serial: 4294967295}, test: wraps},
		{name: "four writers, 80 names each", test: fourWriters},
		{name: "transfer refused, DNSSEC-signed", cfg: servers.Config{NoTransfer: true, Signed: true}, test: blindSigned},
		{name: "300 names deleted", test: manyDeleted},
	}
}

// above checks that a name with only descendants (RFC 8020 §3.1) counts as fresh, and that a parent and its child can be deleted
// independently.
func above(c *cell) {
	p := c.publisher()
	below, region := bank0(), address("use1", "10.0.0.1")
	c.mustApply(p, below)
	c.mustApply(p, region)
	c.expect(after(below, region)...)
	c.mustApply(p, gone(below))
	c.expect(after(region)...)
	c.mustApply(p, below)
	c.mustApply(p, gone(region))
	c.expect(after(below)...)
	if out := c.dig("use1."+zone, "A"); !strings.Contains(out, "status: NOERROR") {
		c.Errorf("an empty non-terminal is denied: %s", out)
	}
	c.mustApply(p, region, ports())
	c.expect(after(below, region, ports())...)
}

func odd(c *cell) {
	long := strings.Repeat("a", 63)
	// Three 63-byte labels, the zone and "_owner." use 3·64 + 10 + 7 of 255 bytes, which leaves 44 for a label and its length.
	longest := strings.Join([]string{strings.Repeat("b", 43), long, long, long}, ".")
	sets := []dns.ChangeSet{
		made(long, set(long, dns.TypeA, 10, "10.0.0.1")),
		made(longest, set(longest, dns.TypeA, 2147483647, "10.0.0.2")),
		made("zero", set("zero", dns.TypeA, 0, "10.0.0.3")),
		made("text", set("text", "TXT", 10, `"`+strings.Repeat("x", 255)+`" "`+strings.Repeat("y", 200)+`"`,
			`"a \"quote\" and a \\ and a ; and (brackets)"`, `"\001\200"`, `""`)),
		made("x-1--2", set("x-1--2", dns.TypeAAAA, 10, "fd00::a:0:0:1", "fe80::1")),
	}
	for i := range sets {
		for j := range sets[i].Changes {
			slices.Sort(sets[i].Changes[j].After)
		}
	}
	p := c.publisher()
	c.mustApply(p, sets...)
	c.expect(after(sets...)...)
	c.compare("the publisher reads", flat(c.read(p).Sets), c.held())
	var undo []dns.ChangeSet
	for _, s := range sets {
		undo = append(undo, gone(s))
	}
	c.mustApply(p, undo...)
	c.expect()
}

// cutAbove checks that a name hidden by a delegation or DNAME is not reported as published. PowerDNS ignores DNAMEs unless
// dname-processing is set, so those names do resolve there.
func cutAbove(c *cell) {
	p, blind := c.publisher(), c.publisher(blind)
	names := []string{"bank-0.use1." + zone, "bank-0.use2." + zone}
	byName, err := blind.Read(c.Context(), zone, names)
	if err != nil {
		c.Fatal(err)
	}
	for what, sets := range map[string][]dns.RecordSet{"by transfer": c.read(p).Sets, "by queries": byName.Sets} {
		for name, rtype := range map[string]dns.Type{"use1." + zone: "NS", "use2." + zone: "DNAME"} {
			if !slices.ContainsFunc(sets, func(s dns.RecordSet) bool { return s.Name == name && s.Type == rtype }) {
				c.Errorf("%s, the %s of %s does not show: %v", what, rtype, name, sets)
			}
		}
	}
	other := address("bank-0.use3", "10.0.0.3")
	failed := c.apply(p, address("bank-0.use1", "10.0.0.1"), address("bank-0.use2", "10.0.0.2"), other)
	for i, name := range names {
		holds := c.dig("+short", name, "A") == fmt.Sprintf("10.0.0.%d", i+1)
		if (failed[name] == nil) != holds {
			c.Errorf("%s: the publisher says %v, and dig finds it: %v", name, failed[name], holds)
		}
		if holds {
			c.note("%s still resolves", strings.SplitN(name, ".", 2)[1])
		}
	}
	if failed[other.Name] != nil {
		c.Errorf("another name was not applied: %v", failed[other.Name])
	}
}

// cutAboveMany checks the same for bulk verification.
func cutAboveMany(c *cell) {
	p := c.publisher()
	c.read(p)
	var sets []dns.ChangeSet
	for i := range 300 {
		sets = append(sets, address(fmt.Sprintf("bank-%d.use%d", i, i%3+1), fmt.Sprintf("10.0.%d.%d", i/250, i%250)))
	}
	failed := c.apply(p, sets...)
	for _, s := range sets[:6] {
		if holds := c.dig("+short", s.Name, "A") == s.Changes[0].After[0]; (failed[s.Name] == nil) != holds {
			c.Errorf("%s: the publisher says %v, and dig finds it: %v", s.Name, failed[s.Name], holds)
		}
	}
	c.note("%d of %d answer", len(sets)-len(failed), len(sets))
}

// foreign returns a wildcard, a CNAME, another owner's address and a delegation.
func foreign() []string {
	return []string{
		"*.use1 60 A 192.0.2.9", "bank-0.use2 60 CNAME elsewhere.example.com.", "bank-0.use3 60 A 192.0.2.3",
		"use4 60 NS ns1.elsewhere.example.com.",
	}
}

// policies checks that dns.Reconcile plans the same from a transfer and from queries.
func policies(c *cell) {
	wanted := dns.Wanted{Deployment: "bank", Zone: zone, Places: []string{"bank"}}
	var names []string
	for i := range 5 {
		s := set(fmt.Sprintf("bank-0.use%d", i+1), dns.TypeA, 10, fmt.Sprintf("10.0.0.%d", i+1))
		cluster := fmt.Sprintf("use%d", i+1)
		id := regions.ReplicaID{Cluster: cluster, Pool: "bank"}
		names, s.Cluster = append(names, s.Name), cluster
		wanted.Names = append(wanted.Names, dns.Name{Name: s.Name, Replicas: []regions.ReplicaID{id}})
		wanted.Sets, wanted.Places = append(wanted.Sets, s), append(wanted.Places, cluster)
	}
	before := c.held()
	free := names[4]
	for what, p := range map[string]*rfc2136.Publisher{"by transfer": c.publisher(), "by queries": c.publisher(blind)} {
		snapshot, err := p.Read(c.Context(), zone, names)
		if err != nil {
			c.Fatalf("%s: %v", what, err)
		}
		plan, err := dns.Reconcile(wanted, snapshot, dns.Options{})
		if err != nil || len(plan.Sets) != 1 || plan.Sets[0].Name != free || len(plan.Obstacles) != 4 {
			c.Fatalf("%s, it is planned: %+v, %v; want %s alone, and an obstacle at each other name", what, plan, err, free)
		}
		c.mustApply(p, plan.Sets...)
		now := c.held()
		if !slices.Equal(now[free+" A"], []string{"10 10.0.0.5"}) {
			c.Errorf("%s: %s is %v", what, free, now[free+" A"])
		}
		snapshot, err = p.Read(c.Context(), zone, names)
		if err != nil {
			c.Fatalf("%s: %v", what, err)
		}
		if again, err := dns.Reconcile(wanted, snapshot, dns.Options{}); err != nil || len(again.Sets) > 0 {
			c.Errorf("%s, records just created are planned again: %+v, %v", what, again.Sets, err)
		}
		c.mustApply(p, gone(plan.Sets[0]))
	}
	c.compare("dig sees", c.held(), before)
}

// wraps checks RFC 1982.
func wraps(c *cell) {
	p := c.publisher()
	before := c.read(p).Serial
	c.mustApply(p, bank0())
	c.expect(after(bank0())...)
	now := c.read(p).Serial
	if moved := now - before; before != 4294967295 || moved == 0 || moved >= 1<<31 {
		c.Errorf("the serial was %d and is %d", before, now)
	}
	c.note("serial %d", now)
}

func fourWriters(c *cell) {
	var all sync.WaitGroup
	var mu sync.Mutex
	var sets []dns.ChangeSet
	failed := map[string]error{}
	for w := range 4 {
		var own []dns.ChangeSet
		for i := range 80 {
			own = append(own, address(fmt.Sprintf("bank-%d.use%d", i, w), fmt.Sprintf("10.%d.0.%d", w, i)))
		}
		sets = append(sets, own...)
		p := c.publisher()
		all.Go(func() {
			results, err := p.Apply(c.Context(), zone, own)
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
	c.expect(after(sets...)...)
}

// blindSigned checks that reading with queries omits DNSSEC records and still detects conflicts.
func blindSigned(c *cell) {
	p := c.publisher()
	c.mustApply(p, bank0(), ports(), address("use1", "10.0.0.1"))
	names := []string{bank0().Name, ports().Name, "use1." + zone, "nothing.use1." + zone}
	snapshot, err := p.Read(c.Context(), zone, names)
	if err != nil {
		c.Fatalf("Read: %v", err)
	}
	if snapshot.Blind == "" {
		c.Error("the incomplete read is not reported")
	}
	c.compare("the publisher reads", flat(snapshot.Sets), flat(after(bank0(), ports(), address("use1", "10.0.0.1"))))
	c.mustApply(p, gone(ports()))
	if err := c.apply(p, address("use1", "10.0.0.2"))["use1."+zone]; !isConflict(err) {
		c.Errorf("a name that is there already: got %v, want a conflict", err)
	}
}

func isConflict(err error) bool {
	_, ok := errors.AsType[*dns.ConflictError](err)
	return ok
}

func manyDeleted(c *cell) {
	var sets, undo []dns.ChangeSet
	for i := range 300 {
		s := address(fmt.Sprintf("bank-%d.use1", i), fmt.Sprintf("10.1.%d.%d", i/250, i%250))
		sets, undo = append(sets, s), append(undo, gone(s))
	}
	p := c.publisher()
	c.mustApply(p, sets...)
	c.mustApply(p, undo[1:]...)
	c.expect(after(sets[0])...)
}
