package simulator

import (
	"slices"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// checkAddressAccepted checks that a Service selects its pod only at an address that the topology accepts.
func (l *fakeLoadBalancer) checkAddressAccepted() {
	if lb := *l.currentLoadBalancer(l.id); lb.SelectsPod && (len(lb.IPs) == 0 || loadbalancer.Rejection(l.sim.topology, lb) != "") {
		l.sim.reportViolation("the Service of %s selects its pod at the unaccepted address %v", l.id, lb.IPs)
	}
}

// checkServiceChange checks the invariants of an update of a Service. after has no status.
func (r *simulatedRun) checkServiceChange(before, after regions.LoadBalancerState) {
	id := before.Replica
	if after.SelectsPod && !before.SelectsPod {
		if len(before.IPs) == 0 || loadbalancer.Rejection(r.sim.topology, before) != "" {
			r.sim.reportViolation("the Service of %s was made to select its pod at the unaccepted address %v", id, before.IPs)
		}
		if r.sim.topology.InClusterDNSServer() == nil && r.sim.clusters[id.Cluster].hairpinChecks == 0 {
			r.sim.reportViolation("the Service of %s selects its pod, but hairpinning was not verified", id)
		}
	}
	if loadbalancer.IsServing(&before) && (!after.SelectsPod || after.Unverified) {
		r.sim.checkOthersReachable(id)
	}
}

// checkOthersReachable checks that no serving replica is taken down or cut off while another one cannot be reached from other clusters.
func (i *invariantChecker) checkOthersReachable(target regions.ReplicaID) {
	if !i.sim.topology.MayHaveLoadBalancers() {
		return
	}
	var serving []regions.ReplicaID
	for _, name := range i.sim.clusterNames() {
		for _, p := range i.sim.clusters[name].sortedPods() {
			if p.isUp() && !p.apiUnreachable {
				serving = append(serving, p.id)
			}
		}
	}
	for _, id := range serving {
		elsewhere := func(from regions.ReplicaID) bool { return from.Cluster != id.Cluster }
		reaches := func(from regions.ReplicaID) bool {
			return elsewhere(from) && i.sim.network.canOpenConnection(from.Cluster, id)
		}
		if id != target && slices.ContainsFunc(serving, elsewhere) && !slices.ContainsFunc(serving, reaches) {
			i.reportViolation("%s was taken down while %s was unreachable from other clusters", target, id)
		}
	}
}

// checkHasLoadBalancers checks that no replica is started without a path from the other clusters.
func (s *fakeStatefulSet) checkHasLoadBalancers(replicas int) {
	for ordinal := s.spec.replicas; ordinal < replicas; ordinal++ {
		if id := s.replicaID(ordinal); s.sim.network.isCutOff(id) {
			s.sim.reportViolation("%s was started before its load balancer", id)
		}
	}
}
