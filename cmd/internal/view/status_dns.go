package view

import (
	"sync"

	"quorate.dev/quorate/dns"
)

// Values of ReplicaStatus.DNSState.
const (
	dnsStateCorrect  = "right"
	dnsStateMismatch = "wrong"
	dnsStateUnknown  = "unknown"
)

// CheckDNSRecords compares each replica's DNS record with its pod IPs. Lookups run in parallel, so an unreachable DNS server costs one
// timeout.
func (s *Status) CheckDNSRecords(lookup func(name string) ([]string, error)) {
	var group sync.WaitGroup
	defer group.Wait()
	for i := range s.Clusters {
		for j := range s.Clusters[i].Pools {
			members := s.Clusters[i].Pools[j].Members
			for k := range members {
				group.Go(func() { s.checkDNSRecord(&members[k], lookup) })
			}
		}
	}
}

func (s *Status) checkDNSRecord(m *ReplicaStatus, lookup func(string) ([]string, error)) {
	got, err := lookup(m.DNSName + ".")
	if err != nil {
		m.DNSError = err.Error()
		return
	}
	m.DNSAnswer = got
	m.DNSState = dnsStateMismatch
	if dns.ResolvesToPod(got, s.podIPs[m.DNSName]) {
		m.DNSState = dnsStateCorrect
	}
}
