package rollout

import (
	"context"
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// fixedDNSViews returns the same answers for every name.
type fixedDNSViews map[string][]string

func (fixedDNSViews) Lookup(context.Context, string) ([]string, error) {
	return nil, errors.New("the servers disagree")
}
func (fixedDNSViews) CheckServers(context.Context, string) error { return nil }
func (f fixedDNSViews) LookupByViewer(context.Context, string) (map[string][]string, error) {
	return f, nil
}

func TestDNSCheckWithLoadBalancers(t *testing.T) {
	id := regions.ReplicaID{Cluster: "e1", Pool: "bank"}
	podIP, balancerIP := []string{"10.1.0.5"}, []string{"10.9.0.1"}
	published := regions.LoadBalancerState{Replica: id, IPs: balancerIP, SelectsPod: true, Published: true}
	unpublished, unaccepted, terminating := published, published, published
	unpublished.Published, unaccepted.SelectsPod, terminating.Terminating = false, false, true
	for name, tt := range map[string]struct {
		lb                regions.LoadBalancerState
		answers           fixedDNSViews
		correct, hasPodIP bool
	}{
		"published":               {published, fixedDNSViews{"e1": podIP, "w1": balancerIP}, true, true},
		"not switched yet":        {unpublished, fixedDNSViews{"e1": podIP, "w1": podIP}, true, true},
		"a server ignores it":     {published, fixedDNSViews{"e1": podIP, "w1": podIP}, false, true},
		"address is not accepted": {unaccepted, fixedDNSViews{"e1": podIP, "w1": nil}, false, true},
		"Service is terminating":  {terminating, fixedDNSViews{"e1": podIP, "w1": balancerIP}, false, true},
		"pod record is removed":   {published, fixedDNSViews{"e1": nil, "w1": balancerIP}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			x := &planExecution{Ports: Ports{DNS: tt.answers}}
			x.Topology = &regions.Topology{Spec: regions.Spec{Network: regions.Network{LoadBalancer: &regions.LoadBalancer{}}}}
			checker := dnsChecker{stepBase{run: x}}
			v := clusterSnapshot{states: map[string]regions.ClusterState{"e1": {
				Cluster: "e1", Pods: []regions.PodState{{ID: id, IPs: podIP}}, LoadBalancers: []regions.LoadBalancerState{tt.lb},
			}}}
			pending := checker.describePendingRecords(t.Context(), v, []regions.ReplicaID{id})
			assert.Equal(t, len(pending) == 0, tt.correct, "%v", pending)
			hasPodIP, err := checker.resolvesToPodIP(t.Context(), v, id)
			assert.NilError(t, err)
			assert.Equal(t, hasPodIP, tt.hasPodIP)
		})
	}
}
