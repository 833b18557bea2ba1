package view

import (
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// LoadBalancerStatus is the load balancer of one replica.
type LoadBalancerStatus struct {
	Service   string   `json:"service"`
	Addresses []string `json:"addresses,omitempty"`
	// Published means that the replica's DNS name points to the load balancer.
	Published bool   `json:"published"`
	Problem   string `json:"problem,omitempty"`
	rejected  bool
}

// newLoadBalancerStatus returns nil if the replica neither has nor needs a load balancer.
func newLoadBalancerStatus(t *regions.Topology, state regions.ClusterState, id regions.ReplicaID) *LoadBalancerStatus {
	lb := state.LoadBalancerOf(id)
	if lb == nil && !t.UsesLoadBalancers() {
		return nil
	}
	out := &LoadBalancerStatus{Service: regions.LoadBalancerName(id.Pod())}
	problem := loadbalancer.Problem(lb)
	if lb != nil {
		out.Addresses, out.Published = lb.IPs, lb.Published
		if out.Problem = planner.LoadBalancerRejection(t, state, *lb); out.Problem != "" {
			out.rejected = true
			return out
		}
	}
	switch {
	case !t.UsesLoadBalancers():
		problem = "still exists, although network.mode is not loadBalancer"
	case problem != "":
	case !lb.Published:
		problem = "is not published in DNS"
	case lb.Unverified:
		problem = "was published in DNS, but has not been verified"
	default:
		return out
	}
	out.Problem = "Service " + out.Service + " " + problem
	return out
}

// describeLoadBalancerProblems returns the most urgent problem with a load balancer, or "".
func (s *Status) describeLoadBalancerProblems() string {
	var affected []ReplicaStatus
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if m.LoadBalancer != nil && m.LoadBalancer.Problem != "" {
			affected = append(affected, m)
		}
	})
	if len(affected) == 0 {
		return ""
	}
	next := "run `quorate apply`"
	at := slices.IndexFunc(affected, func(m ReplicaStatus) bool { return m.LoadBalancer.rejected })
	if at >= 0 {
		next = "run `quorate plan` for the next step"
	}
	first := affected[max(at, 0)]
	return "load balancer of " + first.ID.String() + andMoreSuffix(len(affected)-1) + ": " + first.LoadBalancer.Problem + "; " + next
}
