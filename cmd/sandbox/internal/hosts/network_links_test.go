package hosts

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func TestOnlyTrafficBetweenLinkedSidesIsDelayed(t *testing.T) {
	l := newTestLayout(t)
	l.spec.LoadBalancer, l.spec.DualStack = state.LoadBalancerSimulated, true
	l.spec.Links = []state.NetworkLink{{A: "a", B: "b", RTT: time.Second}, {A: "client", B: "b", Bandwidth: 1000}}
	l, err := NewLayout(l.spec)
	if err != nil {
		t.Fatal(err)
	}
	p := l.Plan
	nodeA, nodeB, client := p.NodeIP(0, 1), p.NodeIP(1, 0), p.ClientHostIP(0)
	podA, podB, balancerB := p.NodePodCIDR(0, 1).Addr().Next(), p.NodePodCIDR(1, 0).Addr().Next(), p.LoadBalancerCIDR(1).Addr().Next()
	for name, test := range map[string]struct {
		sender              string
		source, destination netip.Addr
		want                bool
	}{
		"pod to pod":                   {"a-n1", podA, podB, true},
		"the reply":                    {"b-n0", podB, podA, true},
		"IPv6":                         {"a-n1", p.DualStackAddresses(podA)[1], p.DualStackAddresses(podB)[1], true},
		"node to node":                 {"a-n1", nodeA, nodeB, true},
		"pod to another API server":    {"a-n1", podA, p.ControlPlaneIP(1), true},
		"client to load balancer":      {"client", client, balancerB, true},
		"load balancer to client":      {state.LoadBalancerHostName, balancerB, client, true},
		"load balancer to its backend": {state.LoadBalancerHostName, p.LoadBalancerHostIP(), nodeB, false},
		"kubelet to its API server":    {"a-n1", nodeA, p.ControlPlaneIP(0), false},
		"API server to this machine":   {"a", p.ControlPlaneIP(0), p.BridgeIP(), false},
		"a pair without a link":        {"client", client, podA, false},
		"forwarded inside a cluster":   {"b-n1", podA, podB, false},
	} {
		sender := l.Hosts[slices.IndexFunc(l.Hosts, func(h Host) bool { return h.Name == test.sender })]
		if got := slices.ContainsFunc(l.DelayedFlows(sender), func(f Flow) bool {
			return f.Source.Contains(test.source) && f.Destination.Contains(test.destination)
		}); got != test.want {
			t.Errorf("%s: delayed is %t", name, got)
		}
	}
	if directions := l.LinkDirections(); len(directions) != 4 || directions[1].Delay != time.Second/2 || directions[3].Bandwidth != 1000 {
		t.Errorf("directions: %+v", directions)
	}
}
