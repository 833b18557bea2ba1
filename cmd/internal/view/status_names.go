package view

import (
	"sync"

	"quorate.dev/quorate/dns"
)

// Values of ReplicaStatus.DNSState.
const (
	nameRight   = "right"
	nameWrong   = "wrong"
	nameUnknown = "unknown"
)

// AskNames compares each replica's DNS record with its pod IPs. Lookups run in parallel, so an unreachable DNS server costs one timeout.
func (s *Status) AskNames(lookup func(name string) ([]string, error)) {
	var group sync.WaitGroup
	defer group.Wait()
	for i := range s.Clusters {
		for j := range s.Clusters[i].Pools {
			members := s.Clusters[i].Pools[j].Members
			for k := range members {
				group.Go(func() { s.askName(&members[k], lookup) })
			}
		}
	}
}

func (s *Status) askName(m *ReplicaStatus, lookup func(string) ([]string, error)) {
	got, err := lookup(m.Name + ".")
	if err != nil {
		m.NameError = err.Error()
		return
	}
	m.Answer = got
	m.NameOK = nameWrong
	if dns.NamesPod(got, s.podIPs[m.Name]) {
		m.NameOK = nameRight
	}
}
