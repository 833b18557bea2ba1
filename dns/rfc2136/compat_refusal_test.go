package rfc2136_test

import (
	"errors"
	"slices"
	"strings"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/rfc2136"
)

func refusalCases() []compatCase {
	return []compatCase{
		{name: "wrong key", test: testWrongSecret},
		{name: "wrong key name", test: testWrongKeyName},
		{name: "wrong algorithm", test: testWrongAlgorithm},
		{name: "no key", test: testNoKey},
		{name: "clock 301 s ahead", test: func(c *compatTest) { testClockSkew(c, 301) }},
		{name: "clock 301 s behind", test: func(c *compatTest) { testClockSkew(c, -301) }},
		{
			name: "CNAME in the way", cfg: servers.Config{Records: []string{"bank-0.use1 60 CNAME elsewhere.example.com."}},
			test: testConflictingCNAME,
		},
		{name: "wildcard above", cfg: servers.Config{Records: []string{"*.use1 60 A 192.0.2.9"}}, test: testWildcardAnswers},
		{
			name: "transfer refused", cfg: servers.Config{NoTransfer: true, Records: []string{"orphan 60 A 192.0.2.9"}},
			test: testTransferRefused,
		},
		{name: "zone not there", test: testUnknownZone},
	}
}

// assertTSIGRefused checks that Read and Apply fail with the TSIG error code and leave the zone unchanged. PowerDNS returns no code, so
// its error must list the possible causes.
func (c *compatTest) assertTSIGRefused(p *rfc2136.Publisher, code int, wantTexts ...string) {
	c.Helper()
	_, readErr := p.Read(c.Context(), compatZone, nil)
	for what, err := range map[string]error{"Read": readErr, "Apply": c.applyOneName(p)} {
		if err == nil {
			c.Errorf("%s was not refused", what)
			continue
		}
		if sig, ok := errors.AsType[*rfc2136.TSIGError](err); c.Kind != servers.PowerDNS && (!ok || sig.Code != code) {
			c.Errorf("%s: got %v, want %s", what, err, mdns.RcodeToString[code])
		}
		for _, s := range append(wantTexts, c.Address) {
			if !strings.Contains(err.Error(), s) {
				c.Errorf("%s: %v does not say %q", what, err, s)
			}
		}
		if strings.Contains(err.Error(), c.Key.Secret) {
			c.Errorf("%s shows the secret: %v", what, err)
		}
		if rcode, ok := errors.AsType[*rfc2136.RcodeError](err); ok && what == "Apply" {
			c.note("a bare %s", mdns.RcodeToString[rcode.Rcode])
		}
	}
	c.assertZoneRecords()
}

func (c *compatTest) applyOneName(p *rfc2136.Publisher) error {
	return firstResultError(p.Apply(c.Context(), compatZone, []dns.ChangeSet{createBank0Records()}))
}

func (c *compatTest) publisherWithKey(name, algorithm, secret string) *rfc2136.Publisher {
	c.Helper()
	key, err := rfc2136.NewKey(name, algorithm, secret)
	if err != nil {
		c.Fatal(err)
	}
	return c.newPublisher(func(cfg *rfc2136.Config) { cfg.Key = key })
}

func testWrongSecret(c *compatTest) {
	c.assertTSIGRefused(c.publisherWithKey(c.Key.Name, c.Key.Algorithm, servers.NewKey("x.", "").Secret), mdns.RcodeBadSig, "secret")
}

func testWrongKeyName(c *compatTest) {
	c.assertTSIGRefused(c.publisherWithKey("other.", c.Key.Algorithm, c.Key.Secret), mdns.RcodeBadKey, "other.", "name")
}

func testWrongAlgorithm(c *compatTest) {
	c.assertTSIGRefused(c.publisherWithKey(c.Key.Name, "hmac-sha512", c.Key.Secret), mdns.RcodeBadKey, "algorithm")
}

func testNoKey(c *compatTest) {
	err := c.applyOneName(c.newPublisher(func(cfg *rfc2136.Config) { cfg.Key = rfc2136.Key{} }))
	rcode, ok := errors.AsType[*rfc2136.RcodeError](err)
	if !ok || rcode.Key != "no key" {
		c.Fatalf("Apply without a key: %v", err)
	}
	c.note("%s", mdns.RcodeToString[rcode.Rcode])
	c.assertZoneRecords()
}

// testClockSkew offsets the publisher's clock by more than the 300 s that RFC 8945 recommends.
func testClockSkew(c *compatTest, seconds int) {
	// TSIG compares whole seconds. Start early in a second, but late enough for the servers' coarse clocks to have ticked.
	for ns := time.Duration(time.Now().Nanosecond()); ns < 100*time.Millisecond ||
		ns > 300*time.Millisecond; ns = time.Duration(time.Now().Nanosecond()) {
		time.Sleep(10 * time.Millisecond)
	}
	off := time.Duration(seconds) * time.Second
	wrong := c.newPublisher(func(cfg *rfc2136.Config) { cfg.Now = func() time.Time { return time.Now().Add(off) } })
	if sig, ok := errors.AsType[*rfc2136.TSIGError](c.applyOneName(wrong)); ok {
		if skewError := sig.Skew + off; skewError.Abs() > 2*time.Second {
			c.Errorf("the error tells of %v: %v", sig.Skew, sig)
		}
	}
	c.assertTSIGRefused(wrong, mdns.RcodeBadTime, "clock")

	within := off - off/301*10 // 291 s
	p := c.newPublisher(func(cfg *rfc2136.Config) { cfg.Now = func() time.Time { return time.Now().Add(within) } })
	c.mustApply(p, createBank0Records())
	c.assertZoneRecords(recordSetsAfter(createBank0Records())...)
}

// testConflictingCNAME checks that an addition that the server silently ignores (RFC 2136 §3.4.2.2) is detected.
func testConflictingCNAME(c *compatTest) {
	p := c.newPublisher()
	alias := recordSet("bank-0.use1", "CNAME", 60, "elsewhere.example.com.")
	fresh, unseen := createAddress("bank-0.use1", "10.0.0.1"), createAddress("bank-0.use1", "10.0.0.1")
	unseen.Fresh = false
	other := createAddress("bank-1.use1", "10.0.0.2")
	for _, s := range []dns.ChangeSet{fresh, unseen} {
		err := c.applyAndCollectErrors(p, s)[s.Name]
		if !isConflict(err) {
			c.Errorf("fresh=%v beside a CNAME: got %v, want a conflict", s.Fresh, err)
		} else if !strings.Contains(err.Error(), "CNAME elsewhere.example.com.") {
			c.Errorf("the error does not name the CNAME: %v", err)
		}
	}
	remaining := c.transferWithDig()
	if owner := unseen.Changes[1].Name + " TXT"; remaining[owner] != nil {
		c.note("the ownership record is left beside the CNAME")
		delete(remaining, owner)
	}
	c.assertSameRecords("dig sees", remaining, flattenRecordSets([]dns.RecordSet{alias}))
	if failed := c.applyAndCollectErrors(p, fresh, other); failed[other.Name] != nil {
		c.Errorf("an unrelated CNAME blocks %s: %v", other.Name, failed[other.Name])
	}
	if !slices.ContainsFunc(c.mustReadZone(p).Sets, func(s dns.RecordSet) bool { return s.Name == alias.Name && s.Type == "CNAME" }) {
		c.Error("the CNAME was not read")
	}
}

// testWildcardAnswers checks that synthesised answers are not treated as records.
func testWildcardAnswers(c *compatTest) {
	p, queryOnly := c.newPublisher(), c.newPublisher(withoutTransfer)
	star := recordSet("*.use1", dns.TypeA, 60, "192.0.2.9")
	name := "bank-0.use1." + compatZone
	byName, err := queryOnly.Read(c.Context(), compatZone, []string{name})
	if err != nil {
		c.Fatal(err)
	}
	for what, sets := range map[string][]dns.RecordSet{"by transfer": c.mustReadZone(p).Sets, "by queries": byName.Sets} {
		if !slices.ContainsFunc(sets, func(s dns.RecordSet) bool { return s.Name == star.Name && s.Type == dns.TypeA }) {
			c.Errorf("%s, the wildcard does not show: %v", what, sets)
		}
		if slices.ContainsFunc(sets, func(s dns.RecordSet) bool { return s.Name == name }) {
			c.Errorf("%s, a wildcard answer is listed as a record: %v", what, sets)
		}
	}
	// Plan a change as if the wildcard's answer were a real record.
	err = c.applyAndCollectErrors(p, updateRecordSet(recordSet("bank-0.use1", dns.TypeA, 60, "192.0.2.9"), "10.0.0.1"))[name]
	if !isConflict(err) {
		c.Errorf("update of a name that only the wildcard matches: got %v, want a conflict", err)
	}
	c.assertZoneRecords(star)
	if err := c.applyAndCollectErrors(p, createAddress("bank-0.use1", "10.0.0.1"))[name]; err != nil {
		c.Errorf("a fresh name under a wildcard: %v", err)
	}
	c.assertZoneRecords(append(recordSetsAfter(createAddress("bank-0.use1", "10.0.0.1")), star)...)
	c.mustApply(p, undoCreate(createAddress("bank-0.use1", "10.0.0.1")))
	c.assertZoneRecords(star)
}

func testTransferRefused(c *compatTest) {
	p := c.newPublisher()
	c.mustApply(p, createBank0Records(), createSRVRecords())
	names := []string{createBank0Records().Name, createSRVRecords().Name, "bank-1.use1." + compatZone}
	snapshot, err := p.Read(c.Context(), compatZone, names)
	if err != nil {
		c.Fatalf("Read: %v", err)
	}
	if !strings.Contains(snapshot.Unread, "BADKEY") && !strings.Contains(snapshot.Unread, "NOTAUTH") &&
		!strings.Contains(snapshot.Unread, "REFUSED") {
		c.Errorf("the server's response is not reported: %q", snapshot.Unread)
	}
	c.assertSameRecords("the publisher reads", flattenRecordSets(snapshot.Sets), flattenRecordSets(recordSetsAfter(createBank0Records(),
		createSRVRecords())))
	if out := c.runDig(compatZone, "AXFR"); !strings.Contains(out, "Transfer failed") {
		c.Errorf("the server does transfer: %s", out)
	}
	c.mustApply(p, updateRecordSet(bank0RecordSet(dns.TypeA), "10.0.0.7"))
	if got := c.runDig("+short", createBank0Records().Name); got != "10.0.0.7" {
		c.Errorf("the address is %q", got)
	}
	if got := c.runDig("+short", "orphan."+compatZone); got != "192.0.2.9" {
		c.Errorf("a foreign name is %q", got)
	}
}

func testUnknownZone(c *compatTest) {
	const other = "other.example.net."
	p := c.newPublisher()
	change := dns.Change{Action: dns.Create, Name: "a." + other, Type: dns.TypeA, After: []string{"10.0.0.1"}, TTL: 10}
	if _, err := p.Read(c.Context(), other, nil); err == nil || !strings.Contains(err.Error(), other) {
		c.Errorf("Read: %v", err)
	}
	err := firstResultError(p.Apply(c.Context(), other, dns.ChangeSets([]dns.Change{change})))
	if rcode, ok := errors.AsType[*rfc2136.RcodeError](err); !ok || !strings.Contains(err.Error(), other) {
		c.Errorf("Apply: %v", err)
	} else {
		c.note("%s", mdns.RcodeToString[rcode.Rcode])
	}
	c.assertZoneRecords()
}
