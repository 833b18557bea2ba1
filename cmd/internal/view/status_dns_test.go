package view

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-multierror"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestStatusChecksDNSViews(t *testing.T) {
	topology, _ := load.Parse([]byte(twoRegionTopologyYAML), "topology.yaml")
	topology.Spec.Network = regions.Network{Mode: regions.NetworkLoadBalancer, LoadBalancer: &regions.LoadBalancer{Preset: "metallb"}}
	id := regions.ReplicaID{Cluster: "use1", Pool: "bank"}
	state := regions.ClusterState{
		Cluster: "use1", StatefulSets: []regions.StatefulSetState{{Name: "bank", Replicas: 1}},
		Pods:          []regions.PodState{{ID: id, Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"}}},
		LoadBalancers: []regions.LoadBalancerState{{Replica: id, IPs: []string{"10.9.0.1"}, SelectsPod: true, Published: true}},
	}
	for remote, want := range map[string]string{"10.9.0.1": dnsStateCorrect, "10.0.0.1": dnsStateMismatch} {
		s := NewStatus(topology, []planner.Observation{{Cluster: "use1", State: state}}, time.Time{})
		s.CheckDNSViews(func(string) (map[string][]string, error) {
			return map[string][]string{"use1": {"10.0.0.1"}, "usw1": {remote}}, nil
		})
		got := s.Clusters[0].Pools[0].Members[0]
		assert.Equal(t, got.DNSState, want)
		assert.DeepEqual(t, got.DNSAnswer, []string{remote})
	}
}

func TestForbiddenDNSLookupIsNotAFailure(t *testing.T) {
	t.Parallel()
	denied := errors.New(`unable to upgrade connection: pods "dns" is forbidden: User "u" cannot create resource "pods/portforward"`)
	for lookupErr, skipped := range map[error]bool{
		multierror.Append(denied, denied):                                   true,
		multierror.Append(denied, errors.New("no DNS server pod is ready")): false,
	} {
		for _, check := range []func(*Status){
			func(s *Status) { s.CheckDNSRecords(func(string) ([]string, error) { return nil, lookupErr }) },
			func(s *Status) { s.CheckDNSViews(func(string) (map[string][]string, error) { return nil, lookupErr }) },
		} {
			fixture := newStatusFixture(t)
			fixture.skipDNSCheck = true
			s := fixture.buildStatus()
			check(s)
			s.evaluateCondition()
			assert.Equal(t, s.State == condition.ChecksSkipped, skipped, s.Sentence)
			assert.Equal(t, s.Clusters[0].Pools[0].Members[0].DNSError == "", skipped)
		}
	}
}
