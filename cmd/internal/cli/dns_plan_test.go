package cli

import (
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
)

// A misspelt name is an error, instead of producing a plan in which the conflict remains.
func TestOverwriteRejectsUnpublishedNames(t *testing.T) {
	t.Parallel()
	w := dns.DesiredZone{
		Zone: "bank.example.com.", Deployment: "bank", Sets: []dns.RecordSet{{
			Name: "bank-0.use1.bank.example.com.", Type: dns.TypeA, TTL: 5, Values: []string{"10.0.0.1"},
		}},
	}
	targets := []sync.Target{{Zone: "example.com", Reverse: []string{"10.in-addr.arpa"}}}
	if err := validateOverwriteNames(targets, w, []string{"Bank-0.use1.bank.example.com", "1.0.0.10.in-addr.arpa."}); err != nil {
		t.Errorf("desired names: %v", err)
	}
	err := validateOverwriteNames(targets, w, []string{
		"bank-0.use1.bank.example.com", "bank-O.use1.bank.example.com",
		"2.0.0.10.in-addr.arpa",
	})
	if exitCode(err) != 10 || !strings.Contains(err.Error(), "--overwrite bank-O.use1.bank.example.com, 2.0.0.10.in-addr.arpa:") {
		t.Errorf("unknown names: %v", err)
	}
	w.Unread = []string{"euw1"}
	if err := validateOverwriteNames(targets, w, []string{"2.0.0.10.in-addr.arpa", "_sql._tcp.europe-west1.bank.example.com"}); err != nil {
		t.Errorf("names that may belong to an unread cluster: %v", err)
	}
	if err := validateOverwriteNames(targets, w, []string{"bank-O.use1.bank.example.com"}); exitCode(err) != 10 {
		t.Errorf("name of a nonexistent replica: %v", err)
	}
}
