package view

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// Values of ReplicaStatus.DNSState.
const (
	dnsStateCorrect  = "right"
	dnsStateMismatch = "wrong"
	dnsStateUnknown  = "unknown"
)

// CheckDNSRecords compares each replica's DNS record with its pod IPs.
func (s *Status) CheckDNSRecords(lookup func(name string) ([]string, error)) {
	s.checkReplicasInParallel(func(m *ReplicaStatus) error { return s.checkDNSRecord(m, lookup) })
}

// CheckDNSViews replaces CheckDNSRecords for a deployment that may have load balancers. lookup returns the answers by viewer; see
// [loadbalancer.Addresses].
func (s *Status) CheckDNSViews(lookup func(name string) (map[string][]string, error)) {
	s.checkReplicasInParallel(func(m *ReplicaStatus) error { return s.checkDNSView(m, lookup) })
}

// checkReplicasInParallel ensures that an unreachable DNS server costs only one timeout. A forbidden lookup leaves the record unchecked.
func (s *Status) checkReplicasInParallel(check func(*ReplicaStatus) error) {
	noteForbidden := sync.OnceFunc(func() {
		s.DNSCheckNote = "DNS records were not checked: querying the in-cluster DNS servers needs the pods/portforward permission " +
			"(`quorate rbac --mode dns-verify`)"
	})
	var group sync.WaitGroup
	defer group.Wait()
	for i := range s.Clusters {
		for j := range s.Clusters[i].Pools {
			members := s.Clusters[i].Pools[j].Members
			for k := range members {
				group.Go(func() {
					if err := check(&members[k]); failure.IsPermissionDenied(err) {
						noteForbidden()
					} else if err != nil {
						members[k].DNSError = err.Error()
					}
				})
			}
		}
	}
}

func (s *Status) checkDNSRecord(m *ReplicaStatus, lookup func(string) ([]string, error)) error {
	got, err := lookup(m.DNSName + ".")
	if err != nil {
		return err
	}
	m.DNSAnswer = got
	m.DNSState = dnsStateMismatch
	if dns.ResolvesToPod(got, s.podIPs[m.DNSName]) {
		m.DNSState = dnsStateCorrect
	}
	return nil
}

// checkDNSView sets DNSAnswer to the first wrong answer or, if there is none, to the answer that other clusters get.
func (s *Status) checkDNSView(m *ReplicaStatus, lookup func(string) (map[string][]string, error)) error {
	answers, err := lookup(m.DNSName + ".")
	if err != nil {
		return err
	}
	var lb *regions.LoadBalancerState
	if i := slices.IndexFunc(s.states, func(state regions.ClusterState) bool { return state.Cluster == m.ID.Cluster }); i >= 0 {
		lb = s.states[i].LoadBalancerOf(m.ID)
	}
	podIPs := s.podIPs[m.DNSName]
	wrong := loadbalancer.FindMismatch(s.topology, m.ID, podIPs, lb, answers)
	if wrong == nil {
		m.DNSState, m.DNSAnswer = dnsStateCorrect, answers[m.ID.Cluster]
		for _, viewer := range slices.Sorted(maps.Keys(answers)) {
			if viewer != m.ID.Cluster {
				m.DNSAnswer = answers[viewer]
				break
			}
		}
		return nil
	}
	m.DNSState, m.DNSAnswer = dnsStateMismatch, wrong.Got
	name := m.DNSName
	if wrong.Viewer != "" {
		name += " in " + wrong.Viewer
	}
	m.dnsMismatch = fmt.Sprintf("DNS name %s resolves to %s; expected %s", name, formatDNSAnswer("address", wrong.Got),
		formatDNSAnswer("address", wrong.Want))
	if len(wrong.Want) == 0 && len(podIPs) > 0 {
		m.dnsMismatch = "DNS name " + m.DNSName + " has no address for other clusters: " + loadbalancer.MissingAddressReason(m.ID, lb)
	}
	return nil
}
