package dns_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
)

// No set exceeds MaxRecordsPerSet, and the zone's SRV set falls back to the seeds.
func TestLargeSetsAreTruncated(t *testing.T) {
	topology := bankTopology()
	topology.Spec.Regions[0].Clusters[0].Replicas = 101
	var pods []dns.Endpoint
	for i := range 101 {
		pods = append(pods, podEndpoint("use1", i, fmt.Sprint(i), fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)))
	}
	w := dns.NewDesiredZone(topology, bankSeeds(), pods, nil, sqlPort)
	plan := mustReconcile(t, w, nil, dns.Options{})
	text := formatPlan(plan)
	for _, name := range []string{"_sql._tcp.us-east1.", "us-east1.", "use1."} {
		i := slices.IndexFunc(plan.Sets, func(s dns.ChangeSet) bool { return s.Name == name+"bank.db.example.com." })
		if i < 0 || len(plan.Sets[i].Changes[len(plan.Sets[i].Changes)-1].After) != dns.MaxRecordsPerSet {
			t.Errorf("%s is not filled to the record limit:\n%s", name, text)
		}
	}
	if want := "create _sql._tcp.bank.db.example.com.  → 0 100 26257 bank-0.use1.bank.db.example.com.,0 100 26257 " +
		"bank-1.use1.bank.db.example.com.\n"; !strings.Contains(text, want) {
		t.Errorf("the zone's own set does not hold the seeds, want %q", want)
	}
}

func TestTruncatedRegionSetCoversAllClusters(t *testing.T) {
	b := bankTopology()
	var pods []dns.Endpoint
	for i, c := range []string{"euw1", "euw2"} {
		b.Spec.Regions[1].Clusters[i].Replicas = 150
		pods = append(pods, podsInCluster(c, 150, i+2)...)
	}
	sets := dns.Desired(b, nil, pods, sqlPort)
	for _, name := range []string{"europe-west1.bank.db.example.com.", "_sql._tcp.europe-west1.bank.db.example.com."} {
		i := slices.IndexFunc(sets, func(s dns.RecordSet) bool { return s.Name == name })
		inSecond := 0
		for _, v := range sets[i].Values {
			if strings.HasPrefix(v, "10.3.") || strings.Contains(v, "euw2") {
				inSecond++
			}
		}
		if len(sets[i].Values) != dns.MaxRecordsPerSet || inSecond != dns.MaxRecordsPerSet/2 {
			t.Errorf("%s holds %d records, %d of them of the second cluster", name, len(sets[i].Values), inSecond)
		}
	}
}
