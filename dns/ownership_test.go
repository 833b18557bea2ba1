package dns_test

import (
	"testing"

	"quorate.dev/quorate/dns"
)

func TestOwnershipParsingAndHash(t *testing.T) {
	o := dns.Ownership{Deployment: "bank", Zone: "70a8c851", Cluster: "use1", Hash: "00ff"}
	if got, ok := dns.ParseOwnership(o.Text()); !ok || got != o {
		t.Errorf("%s reads %v", o.Text(), got)
	}
	for _, text := range []string{
		"", `"v1;tool=quorate"`, `"v2;tool=quorate;deployment=bank"`, `"v1;tool=external-dns;deployment=bank"`,
		`v1;tool=quorate;deployment=bank`,
	} {
		if _, ok := dns.ParseOwnership(text); ok {
			t.Errorf("%s was accepted as an ownership record", text)
		}
	}
	sets := []dns.RecordSet{recordSet("a.", dns.TypeA, 5, "10.0.0.2", "10.0.0.1"), recordSet("a.", dns.TypeAAAA, 5, "FD00::1")}
	same := []dns.RecordSet{
		recordSet("a.", dns.TypeAAAA, 5, "fd00::1"), recordSet("a.", dns.TypeA, 5, "10.0.0.1", "10.0.0.2"), recordSet("a.", dns.TypeTXT,
			5, `"x"`),
	}
	if dns.HashSets(sets) != dns.HashSets(same) || dns.HashSets(sets) == dns.HashSets(sets[:1]) {
		t.Error("the hash does not follow the records")
	}
}

func FuzzParseOwnership(f *testing.F) {
	f.Add(dns.Ownership{Deployment: "bank", Zone: "70a8c851", Cluster: "use1", Hash: "00ff"}.Text())
	f.Fuzz(func(t *testing.T, text string) {
		if o, ok := dns.ParseOwnership(text); ok && o.Deployment == "" {
			t.Errorf("%q has no deployment", text)
		}
	})
}
