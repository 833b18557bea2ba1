package dns_test

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
)

func TestNear(t *testing.T) {
	t.Parallel()
	places := []string{
		"example.com.", "*.example.com.", "www.example.com.", "db.example.com.", "*.db.example.com.", "www.db.example.com.",
		"a.b.db.example.com.", "bank.db.example.com.", "*.bank.db.example.com.", "use1.bank.db.example.com.", "*.use1.bank.db.example.com.",
		"bank-0.use1.bank.db.example.com.", "*.www.example.com.", "bank-0.use1.old.example.com.", "bank-1.use1.old.example.com.",
	}
	rapid.Check(t, func(t *rapid.T) {
		apex := rapid.SampledFrom([]string{"", "example.com.", "db.example.com.", "bank.db.example.com."}).Draw(t, "apex")
		var sets []dns.RecordSet
		if apex != "" {
			sets = append(sets, set(apex, dns.TypeSOA, 60, "ns. host. 1 2 3 4 5"))
		}
		for _, place := range places {
			if apex != "" && !dns.Within(place, apex) {
				continue
			}
			if kind := rapid.SampledFrom([]dns.Type{"", "", dns.TypeA, dns.TypeCNAME, dns.TypeDNAME, dns.TypeNS}).Draw(t,
				place); kind != "" {
				sets = append(sets, set(place, kind, 60, map[bool]string{true: "192.0.2.7", false: "elsewhere.net."}[kind == dns.TypeA]))
			}
			if who := rapid.SampledFrom([]string{"", "bank", "other"}).Draw(t, "owner of "+place); who != "" {
				sets = append(sets, set(dns.OwnerName(place), dns.TypeTXT, 60,
					dns.Ownership{Deployment: who, Cluster: "use1", Hash: "1"}.Text()))
			}
		}
		o := dns.Options{LiftDeleteCap: true, Forget: rapid.SampledFrom([][]string{nil, {"old.example.com"}}).Draw(t, "forget")}
		w, whole := wanted(genPods(t, "pods")), dns.Snapshot{Sets: sets, Serial: 7}
		want, wantErr := dns.Reconcile(w, whole, o)
		got, err := dns.Reconcile(w, whole.Near(w), o)
		if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("of the whole: %+v, %v\nof what is near: %+v, %v", want, wantErr, got, err)
		}
	})
	sets := []dns.RecordSet{
		set("example.com.", dns.TypeSOA, 60, "ns. host. 1 2 3 4 5"), set("www.example.com.", dns.TypeA, 60, "192.0.2.7"),
	}
	if near := (dns.Snapshot{Sets: sets, Serial: 7}).Near(wanted(nil)); len(near.Sets) != 1 || near.Serial != 7 || len(sets) != 2 {
		t.Errorf("unrelated records were not filtered out: %+v of %v", near, sets)
	}
}
