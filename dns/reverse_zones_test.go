package dns_test

import (
	"fmt"
	"net/netip"
	"testing"

	"quorate.dev/quorate/dns"
)

func TestReverseZonePTRRecords(t *testing.T) {
	w := desiredBankZone(allPods())
	byZone := w.ForReverseZones([]string{"10.in-addr.arpa", "1.10.in-addr.arpa.", "0.0.d.f.ip6.arpa", "9.in-addr.arpa"})
	got := fmt.Sprint(len(byZone["9.in-addr.arpa."].Sets)) + "\n"
	for _, zone := range []string{"10.in-addr.arpa.", "1.10.in-addr.arpa.", "0.0.d.f.ip6.arpa."} {
		got += formatRecordSets(byZone[zone].Sets)
	}
	want := `0
4.0.2.10.in-addr.arpa. 15 PTR bank-0.euw1.bank.db.example.com. cluster="euw1"
4.0.3.10.in-addr.arpa. 15 PTR bank-0.euw2.bank.db.example.com. cluster="euw2"
4.0.1.10.in-addr.arpa. 15 PTR bank-0.use1.bank.db.example.com. cluster="use1"
5.0.1.10.in-addr.arpa. 15 PTR bank-1.use1.bank.db.example.com. cluster="use1"
2.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa. 15 PTR bank-0.euw1.bank.db.example.com. cluster="euw1"
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	// A PTR record follows its pod, and those of an unread cluster are kept.
	zone := mustApplyPlan(t, nil, mustReconcile(t, byZone["10.in-addr.arpa."], nil, dns.Options{}))
	next := desiredBankZone([]dns.Endpoint{podEndpoint("euw1", 0, "c2", "10.2.0.9")},
		"euw2").ForReverseZones([]string{"10.in-addr.arpa"})["10.in-addr.arpa."]
	text := formatPlan(mustReconcile(t, next, zone, dns.Options{}))
	if want := "delete 4.0.2.10.in-addr.arpa. bank-0.euw1.bank.db.example.com. → \ncreate 9.0.2.10.in-addr.arpa.  → " +
		"bank-0.euw1.bank.db.example.com.\n"; text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
	if ip := netip.MustParseAddr("::ffff:10.1.2.3"); dns.ReverseName(ip) != "3.2.1.10.in-addr.arpa." {
		t.Errorf("%s is looked up at %s", ip, dns.ReverseName(ip))
	}
}
