package dns_test

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
)

func TestRelevantToDoesNotChangeReconcileResult(t *testing.T) {
	t.Parallel()
	names := []string{
		"example.com.", "*.example.com.", "www.example.com.", "db.example.com.", "*.db.example.com.", "www.db.example.com.",
		"a.b.db.example.com.", "bank.db.example.com.", "*.bank.db.example.com.", "use1.bank.db.example.com.", "*.use1.bank.db.example.com.",
		"bank-0.use1.bank.db.example.com.", "*.www.example.com.", "bank-0.use1.old.example.com.", "bank-1.use1.old.example.com.",
	}
	rapid.Check(t, func(t *rapid.T) {
		apex := rapid.SampledFrom([]string{"", "example.com.", "db.example.com.", "bank.db.example.com."}).Draw(t, "apex")
		var sets []dns.RecordSet
		if apex != "" {
			sets = append(sets, recordSet(apex, dns.TypeSOA, 60, "ns. host. 1 2 3 4 5"))
		}
		for _, name := range names {
			if apex != "" && !dns.IsInZone(name, apex) {
				continue
			}
			if kind := rapid.SampledFrom([]dns.Type{"", "", dns.TypeA, dns.TypeCNAME, dns.TypeDNAME, dns.TypeNS}).Draw(t,
				name); kind != "" {
				sets = append(sets, recordSet(name, kind, 60, map[bool]string{
					true:  "192.0.2.7",
					false: "elsewhere.net.",
				}[kind == dns.TypeA]))
			}
			if owner := rapid.SampledFrom([]string{"", "bank", "other"}).Draw(t, "owner of "+name); owner != "" {
				sets = append(sets, recordSet(dns.OwnershipRecordName(name), dns.TypeTXT, 60,
					dns.Ownership{Deployment: owner, Cluster: "use1", Hash: "1"}.Text()))
			}
		}
		o := dns.Options{LiftDeleteCap: true, Forget: rapid.SampledFrom([][]string{nil, {"old.example.com"}}).Draw(t, "forget")}
		w, whole := desiredBankZone(genPodEndpoints(t, "pods")), dns.Snapshot{Sets: sets, Serial: 7}
		want, wantErr := dns.Reconcile(w, whole, o)
		got, err := dns.Reconcile(w, whole.RelevantTo(w), o)
		if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("of the whole: %+v, %v\nof what is near: %+v, %v", want, wantErr, got, err)
		}
	})
	sets := []dns.RecordSet{
		recordSet("example.com.", dns.TypeSOA, 60, "ns. host. 1 2 3 4 5"), recordSet("www.example.com.", dns.TypeA, 60, "192.0.2.7"),
	}
	if filtered := (dns.Snapshot{Sets: sets, Serial: 7}).RelevantTo(desiredBankZone(nil)); len(filtered.Sets) != 1 ||
		filtered.Serial != 7 || len(sets) != 2 {
		t.Errorf("unrelated records were not filtered out: %+v of %v", filtered, sets)
	}
}
