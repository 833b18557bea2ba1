package rfc2136_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
)

func scaleCases() []compatCase {
	records := make([]string, 3000)
	for i := range records {
		records[i] = fmt.Sprintf(`bank-%d.use1 10 A 10.1.%d.%d`, i, i/250, i%250)
	}
	return []compatCase{
		{name: "2,000 names", test: testThousandsOfNames},
		{name: "AXFR of more than 64 KiB with TSIG", cfg: servers.Config{Records: records}, test: testLargeTransfer},
		{
			name: "AXFR of a signed zone, more than 64 KiB", cfg: servers.Config{Records: records[:400], Signed: true},
			test: testLargeTransfer,
		},
		{name: "100-record SRV", test: func(c *compatTest) { testLargeSRVSet(c, 100) }},
		{name: "101-record SRV", test: func(c *compatTest) { testLargeSRVSet(c, 101) }},
		{
			name: "50 messages a connection", kinds: []servers.Kind{servers.PowerDNS},
			cfg: servers.Config{Extra: []string{"max-tcp-transactions-per-conn=50"}}, test: testPerConnectionQueryLimit,
		},
	}
}

func testThousandsOfNames(c *compatTest) {
	var sets []dns.ChangeSet
	for i := range 2000 {
		sets = append(sets, createAddress(fmt.Sprintf("bank-%d.use1", i), fmt.Sprintf("10.1.%d.%d", i/250, i%250)))
	}
	p := c.newPublisher()
	start := time.Now()
	c.mustApply(p, sets...)
	c.note("%.1f s", time.Since(start).Seconds())
	stored := c.transferWithDig()
	c.assertSameRecords("dig sees", stored, flattenRecordSets(recordSetsAfter(sets...)))
	c.assertSameRecords("the publisher reads", flattenRecordSets(c.mustReadZone(p).Sets), stored)
}

// testPerConnectionQueryLimit checks writing, verifying and reading against a server that closes connections.
func testPerConnectionQueryLimit(c *compatTest) {
	var sets []dns.ChangeSet
	var names []string
	for i := range 60 {
		sets = append(sets, createAddress(fmt.Sprintf("bank-%d.use1", i), fmt.Sprintf("10.1.0.%d", i)))
		names = append(names, sets[i].Name)
	}
	p := c.newPublisher(withoutTransfer)
	c.mustApply(p, sets...)
	snapshot, err := p.Read(c.Context(), compatZone, names)
	if err != nil {
		c.Fatalf("Read: %v", err)
	}
	c.assertSameRecords("the publisher reads", flattenRecordSets(snapshot.Sets), c.transferWithDig())
}

func testLargeTransfer(c *compatTest) {
	out := c.runDig(compatZone, "AXFR")
	size := regexp.MustCompile(`XFR size: (\d+) records \(messages (\d+), bytes (\d+)\)`).FindStringSubmatch(out)
	if size == nil {
		c.Fatalf("dig does not transfer the zone: %s", out)
	}
	if bytes, _ := strconv.Atoi(size[3]); bytes <= 64<<10 {
		c.Fatalf("the transfer has %d bytes only", bytes)
	}
	c.note("%s messages, %s bytes", size[2], size[3])
	c.assertSameRecords("the publisher reads", flattenRecordSets(c.mustReadZone(c.newPublisher()).Sets), parseDigTransfer(c, out))
}

// testLargeSRVSet checks that a set above the server's limit fails without a partial write.
func testLargeSRVSet(c *compatTest, n int) {
	values := make([]string, n)
	for i := range values {
		values[i] = fmt.Sprintf("0 100 26257 bank-%d.use1.%s", i, compatZone)
	}
	slices.Sort(values)
	srv, other := createWithOwnership("_sql._tcp", recordSet("_sql._tcp", "SRV", 30, values...)), createAddress("bank-0.use1", "10.0.0.1")
	failed := c.applyAndCollectErrors(c.newPublisher(), srv, other)
	if failed[other.Name] != nil {
		c.Errorf("another name was not applied: %v", failed[other.Name])
	}
	if err := failed[srv.Name]; err != nil {
		if n <= 100 || c.Kind != servers.BIND {
			c.Errorf("%d records: %v", n, err)
		}
		c.note("refused, nothing made")
		c.Logf("%v", err)
		c.assertZoneRecords(recordSetsAfter(other)...)
		return
	}
	c.assertZoneRecords(recordSetsAfter(srv, other)...)
}

// testDNSSECSignedZone checks that the server signs our records, and that the publisher ignores its DNSSEC records.
func testDNSSECSignedZone(c *compatTest) {
	p := c.newPublisher()
	c.mustApply(p, createBank0Records(), createSRVRecords())
	c.assertZoneRecords(recordSetsAfter(createBank0Records(), createSRVRecords())...)
	c.assertSameRecords("the publisher reads", flattenRecordSets(c.mustReadZone(p).Sets), c.transferWithDig())
	moved := recordSet("bank-0.use1", dns.TypeA, 10, "10.0.0.7")
	c.mustApply(p, updateRecordSet(bank0RecordSet(dns.TypeA), moved.Values...), undoCreate(createSRVRecords()))
	c.assertZoneRecords(withReplacedSet(recordSetsAfter(createBank0Records()), moved)...)
	c.assertSameRecords("the publisher reads", flattenRecordSets(c.mustReadZone(p).Sets), c.transferWithDig())
	c.assertValidRRSIG(moved.Name, mdns.TypeA)
	if out := c.runDig("+dnssec", createSRVRecords().Name, "SRV"); !strings.Contains(out, "NXDOMAIN") || !strings.Contains(out,
		"RRSIG\tNSEC") {
		c.Errorf("a deleted name is not denied with signatures: %s", out)
	}
}

// assertValidRRSIG verifies a set's signature with the zone's DNSKEY.
func (c *compatTest) assertValidRRSIG(name string, rtype uint16) {
	c.Helper()
	var set []mdns.RR
	var sig *mdns.RRSIG
	for _, rr := range c.digAnswerRecords("+dnssec", name, mdns.TypeToString[rtype]) {
		switch rr := rr.(type) {
		case *mdns.RRSIG:
			sig = rr
		default:
			set = append(set, rr)
		}
	}
	if sig == nil || len(set) == 0 {
		c.Fatalf("%s is not signed: %v", name, set)
	}
	for _, rr := range c.digAnswerRecords(compatZone, "DNSKEY") {
		if key, ok := rr.(*mdns.DNSKEY); ok && key.KeyTag() == sig.KeyTag {
			if err := sig.Verify(key, set); err != nil || !sig.ValidityPeriod(time.Now()) {
				c.Errorf("the signature of %s is wrong: %v", name, err)
			}
			return
		}
	}
	c.Errorf("no key of the zone made the signature of %s", name)
}

func (c *compatTest) digAnswerRecords(args ...string) []mdns.RR {
	c.Helper()
	var all []mdns.RR
	for line := range strings.Lines(c.runDig(append([]string{"+noall", "+answer"}, args...)...)) {
		if rr, err := mdns.NewRR(line); err == nil && rr != nil {
			all = append(all, rr)
		}
	}
	return all
}
