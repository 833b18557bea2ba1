package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// checkNetworkMode refuses a network mode that the deployment cannot use, or cannot switch to.
func checkNetworkMode(ps *planState, b *planBuilder) {
	t := ps.Topology
	if !t.MayHaveLoadBalancers() {
		refuseAbandonedLoadBalancers(ps, b)
		return
	}
	if t.UsesLoadBalancers() {
		for _, check := range []planningPass{
			refuseUnverifiableLoadBalancers, refuseMissingPeerPorts, refuseAdvertisedBypass, refusePeerAddressCheck, refuseUnsafeSwitch,
			refuseSwitchDuringOutage, refusePublicPlaintext, refuseMoveToSharedDNS, checkLoadBalancerAnnotations,
		} {
			check(ps, b)
		}
	}
	for _, s := range ps.remainingAvailableClusters() {
		checkNetworkPolicy(ps, b, s)
		if t.UsesLoadBalancers() {
			refuseServiceNameCollisions(b, s)
		}
		for _, lb := range s.state.LoadBalancers {
			checkLoadBalancer(ps, b, s, lb)
		}
	}
}

// checkNetworkForRestore refuses only the topologies with which the restored replicas would be cut off or exposed.
func checkNetworkForRestore(ps *planState, b *planBuilder) {
	checkHostNetwork(ps, b)
	switch t := ps.Topology; {
	case t.UsesLoadBalancers():
		refuseMissingPeerPorts(ps, b)
	case !t.MayHaveLoadBalancers():
		refuseAbandonedLoadBalancers(ps, b)
	default:
		for _, s := range ps.remainingAvailableClusters() {
			checkNetworkPolicy(ps, b, s)
		}
	}
}

// refuseAbandonedLoadBalancers refuses a topology with which the DNS servers would return the pod IPs of all replicas at once.
func refuseAbandonedLoadBalancers(ps *planState, b *planBuilder) {
	at := slices.IndexFunc(ps.clusterStates, func(s regions.ClusterState) bool { return len(s.LoadBalancers) > 0 })
	if at < 0 {
		return
	}
	hint := "set `network.mode: flat`, keep spec.network.loadBalancer, and run `quorate apply`. That switches one replica at a time and " +
		"deletes the load balancers. Then remove spec.network.loadBalancer"
	if ps.restoring {
		hint = "restore spec.network as it was last applied, and change the network mode after the recovery"
	} else if ps.Topology.UsesHostNetwork() {
		hint += " and set `network.mode: hostNetwork`"
	}
	b.addRefusal(Refusal{
		Code: "network-mode-change", Cluster: ps.clusterStates[at].Cluster, Hint: hint,
		Message: ps.clusterStates[at].Cluster + " still has load balancers, but the topology does not set spec.network.loadBalancer",
	})
}

func refuseUnverifiableLoadBalancers(ps *planState, b *planBuilder) {
	t, identity := ps.Topology, ps.Profile.Hooks.MemberIdentity
	if t.InClusterDNSServer() == nil && t.HelperImage() == "" {
		b.addRefusal(Refusal{
			Code: "load-balancer-hairpin", Message: "without an in-cluster DNS server, replicas reach themselves through their load " +
				"balancers. quorate verifies this hairpinning with a probe pod, but the topology has no image for that pod",
			Hint: "set spec.helperImage to an image of this quorate version, or set spec.dns.publish.serve.inCluster",
		})
	}
	uses := func(placeholder string) bool {
		return slices.ContainsFunc(identity.Argv, func(arg string) bool { return strings.Contains(arg, placeholder) })
	}
	if identity == nil || identity.HTTP != nil || !uses("{host}") { // an HTTP request goes to the pod's loopback interface
		b.addRefusal(Refusal{
			Code: "load-balancer-unverifiable", Message: fmt.Sprintf("profile %q has no hooks.memberIdentity that connects to "+
				"{host}, so quorate cannot verify that a replica is reachable through its load balancer", ps.Profile.Name),
			Hint: "use a profile directory with hooks.memberIdentity.argv: a command that connects to {host} and prints a value that " +
				"is unique to that replica, such as its member ID or the serial number of its certificate",
		})
		return
	}
	for _, s := range ps.clusters {
		if ports := t.LoadBalancerOf(s.spec).Ports; uses("{port}") && len(ports) > 0 && !slices.Contains(ports, ps.Profile.SeedPort) {
			b.addRefusal(Refusal{
				Code: "load-balancer-unverifiable", Cluster: s.name, Message: fmt.Sprintf("%s: the load balancers would not expose port "+
					"%d, at which quorate verifies that a replica is reachable", s.name, ps.Profile.SeedPort),
				Hint: fmt.Sprintf("add %d to loadBalancer.ports", ps.Profile.SeedPort),
			})
		}
	}
}

// refuseMoveToSharedDNS refuses to remove the in-cluster DNS servers while replicas serve through load balancers. The hairpin probe needs
// a Service that selects no replica yet, so it cannot run.
func refuseMoveToSharedDNS(ps *planState, b *planBuilder) {
	isDNSServer := func(ref regions.ObjectRef) bool {
		return ref.Kind == "Deployment" && ref.Name == regions.DNSServerName(ps.Topology.Metadata.Name)
	}
	dependsOnIt := func(s regions.ClusterState) bool {
		return slices.ContainsFunc(s.Stored.Inventory, isDNSServer) &&
			slices.ContainsFunc(s.LoadBalancers, func(lb regions.LoadBalancerState) bool { return lb.SelectsPod })
	}
	if ps.Topology.InClusterDNSServer() == nil && slices.ContainsFunc(ps.clusterStates, dependsOnIt) {
		b.addRefusal(Refusal{
			Code: "load-balancer-hairpin", Message: "without the in-cluster DNS servers, replicas would reach their own cluster through " +
				"its load balancers. quorate cannot verify this hairpinning while the load balancers are in use",
			Hint: "keep the serve.inCluster entry in spec.dns.publish. To publish the records elsewhere too, add a second entry",
		})
	}
}

// refuseMissingPeerPorts requires the ports of the profile's member list entry. The reachability check may use another port, and the
// health check passes for as long as established connections last.
func refuseMissingPeerPorts(ps *planState, b *planBuilder) {
	address := regexp.MustCompile(`\{host\}(:\d+)+`).FindString(ps.Profile.Members.ListEntry)
	for _, s := range ps.remainingAvailableClusters() {
		exposed := ps.Topology.LoadBalancerOf(s.spec).Ports
		for text := range strings.SplitSeq(address, ":") {
			if port, err := strconv.Atoi(text); err == nil && len(exposed) > 0 && !slices.Contains(exposed, port) {
				b.addRefusal(Refusal{
					Code: "load-balancer-ports", Cluster: s.name, Message: fmt.Sprintf("%s: the load balancers would not expose port %d, "+
						"on which the members connect to each other", s.name, port),
					Hint: fmt.Sprintf("add %d to loadBalancer.ports", port),
				})
			}
		}
	}
}

func refuseAdvertisedBypass(ps *planState, b *planBuilder) {
	t := ps.Topology
	for _, id := range ps.inScope(everyPool).desiredReplicas() {
		if host := Hostname(t, id); !strings.EqualFold(host+".", dns.ReplicaName(t, id)) {
			b.addRefusal(Refusal{
				Code: "load-balancer-advertised", Cluster: id.Cluster, Message: fmt.Sprintf("%s advertises %s (spec.advertised), but "+
					"only its name in the DNS zone %s resolves to its load balancer", id, host, t.Spec.DNS.Zone),
				Hint: "make the replicas advertise {pod}.{cluster}." + t.Spec.DNS.Zone + " and remove spec.advertised, or use another " +
					"network mode",
			})
			return
		}
	}
}

// refusePeerAddressCheck refuses members that reject a peer whose source address does not match its certificate. Before a switch, the
// running pods count too, because the switch precedes their update.
func refusePeerAddressCheck(ps *planState, b *planBuilder) {
	for _, p := range ps.everyPool() {
		flag := ""
		verifies := func(template map[string]any) bool {
			_, start, found := parseTLSStartup(p.cluster.spec, template)
			rules := start.Known.CommandLine.TLS
			if !found || len(rules.PeerAuth.AnyAddress) == 0 || start.FlagOrEnvValue(rules.Listeners[rules.PeerAuth.Port].Cert) == "" {
				return false
			}
			flag = rules.PeerAuth.AnyAddress[0]
			return peerCertificateRules{start: start}.verifiesPeerAddress()
		}
		if verifies(podTemplate(p.cluster.desiredStatefulSet(p.name))) ||
			p.live != nil && !ps.publishesAtOnce() && p.anyPodRunsTemplate(verifies) {
			b.addRefusal(Refusal{
				Code: "load-balancer-peer-address", Cluster: p.cluster.name, Message: fmt.Sprintf("%s: the members of StatefulSet %s "+
					"verify the source addresses of their peers, which load balancers rewrite", p.cluster.name, p.name),
				Hint: "add " + flag + "=true to the container command. For a running database, apply that before you change network.mode",
			})
			return
		}
	}
}

// refuseUnsafeSwitch refuses to switch from anything but a working flat network.
func refuseUnsafeSwitch(ps *planState, b *planBuilder) {
	if ps.publishesAtOnce() {
		return
	}
	inHostNetwork := func(template map[string]any) bool { return specOf(template)["hostNetwork"] == true }
	for _, p := range ps.everyPool() {
		s := p.cluster
		switch {
		case p.live != nil && p.anyPodRunsTemplate(inHostNetwork) && !inHostNetwork(podTemplate(s.desiredStatefulSet(p.name))):
			b.addRefusal(Refusal{
				Code: "network-mode-change", Cluster: s.name, Message: "cannot switch from hostNetwork to loadBalancer in one run",
				Hint: "apply `network.mode: flat` first, which requires that pod IPs are routable between the clusters",
			})
			return
		case ps.Topology.HasOverlappingPodCIDRs() && slices.ContainsFunc(s.replicasWithPods(), func(id regions.ReplicaID) bool {
			lb := s.state.LoadBalancerOf(id)
			return lb == nil || !lb.Published
		}):
			b.addRefusal(Refusal{
				Code: "network-mode-change", Cluster: s.name, Message: "the clusters' podCIDRs overlap, but replicas in " + s.name +
					" are still reached at their pod IPs",
				Hint: "finish the switch to `network.mode: loadBalancer` without the overlapping clusters, then add them",
			})
			return
		}
	}
}

// refuseSwitchDuringOutage refuses to restart in-cluster DNS servers that have never read the Services of an unreachable cluster. They
// would stop resolving its replicas, which may still be serving.
func refuseSwitchDuringOutage(ps *planState, b *planBuilder) {
	started := slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.LoadBalancers != nil })
	at := slices.IndexFunc(ps.clusters, func(s *targetCluster) bool { return s.unavailable == ReasonUnreachable && !s.beingRemoved })
	if at < 0 || started || !ps.stage.IsInstalled() || ps.Topology.InClusterDNSServer() == nil {
		return
	}
	b.addRefusal(Refusal{
		Code: "network-mode-change", Cluster: ps.clusters[at].name, Message: "cannot start the switch to load balancers while cluster " +
			ps.clusters[at].name + " is unreachable: the in-cluster DNS servers would stop resolving its replicas",
		Hint: "wait until the cluster is reachable. To make other changes now, set `network.mode: flat` and remove " +
			"spec.network.loadBalancer",
	})
}

// checkNetworkPolicy refuses a switch during which the policy of spec.networkPolicy exists. It admits only pod CIDRs, and a run applies it
// before the switch and prunes it afterwards.
func checkNetworkPolicy(ps *planState, b *planBuilder, s *targetCluster) {
	t := ps.Topology
	refusal := Refusal{
		Code: "policy-blocks-switch", Cluster: s.name,
		Message: s.name + ": the NetworkPolicy of spec.networkPolicy would block the connections that pass through the load balancers",
		Hint: "apply the topology with `network.mode: flat` and without spec.networkPolicy first, then make the other change in a " +
			"second apply",
	}
	switch {
	case t.Spec.NetworkPolicy != nil && len(s.state.LoadBalancers) > 0 && !ps.isNothingServing():
		b.addRefusal(refusal)
	case !t.UsesLoadBalancers() || !ps.hasAppliedNetworkPolicy(s):
	case ps.publishesAtOnce(): // the flat network may not work, so the hint does not apply
		b.addNote(fmt.Sprintf("%s. The run prunes it last, so delete it now: kubectl --context %s -n %s delete networkpolicy %s",
			refusal.Message, ShellQuote(s.spec.Context), s.spec.Namespace, t.Metadata.Name))
	default:
		b.addRefusal(refusal)
	}
}

func refusePublicPlaintext(ps *planState, b *planBuilder) {
	for _, state := range ps.clusterStates {
		if ps.stage.IsInstalled() && ps.Topology.AllowsPublicAddresses() && acceptsPlaintext(ps.Topology, state) {
			b.addRefusal(Refusal{
				Code: "load-balancer-address", Cluster: state.Cluster, Message: "the topology allows public addresses, but replicas in " +
					state.Cluster + " still accept connections without TLS",
				Hint: "remove `network.addresses.public: allowed` until `quorate apply` has finished the change to spec.tls",
			})
			return
		}
	}
}

func refuseServiceNameCollisions(b *planBuilder, s *targetCluster) {
	for _, id := range s.desiredReplicas() {
		name := regions.LoadBalancerName(id.Pod())
		if slices.Contains(s.state.ForeignServices, name) || slices.ContainsFunc(s.desired, func(object map[string]any) bool {
			return RefOf(object).IsBuiltinKind("Service") && RefOf(object).Name == name
		}) {
			b.addRefusal(Refusal{
				Code: "load-balancer-name", Cluster: s.name, Message: fmt.Sprintf("%s: quorate needs the name %s for the load balancer "+
					"of %s, but another Service has that name", s.name, name, id),
				Hint: "rename or delete that Service, in the cluster and in your manifests",
			})
		}
	}
}

// checkLoadBalancer reports a Service that the user must delete. quorate does not cut off a running replica by itself, because all
// Services may be affected at once. While the plan repairs something, the refusal is only a note: that lets the user replace the
// Services one at a time.
func checkLoadBalancer(ps *planState, b *planBuilder, s *targetCluster, lb regions.LoadBalancerState) {
	if !ps.keepsLoadBalancer(s, lb) {
		return
	}
	want, rejection := ps.loadBalancerSettings(lb.Replica), LoadBalancerRejection(ps.Topology, s.state, lb)
	recreate := fmt.Sprintf("delete the Service while all other replicas are healthy (kubectl --context %s -n %s delete service %s), and "+
		"run `quorate apply` to recreate it. Repeat this for one replica at a time", ShellQuote(s.spec.Context), s.spec.Namespace, lb.Name)
	switch {
	case !lb.SelectsPod && rejection != "" && !IsLoadBalancerReplaced(lb, want) && ps.Topology.UsesLoadBalancers():
		b.addNote(s.name + ": " + rejection + ", so it selects no pod. The run stops there unless the address changes")
	case !loadbalancer.IsServing(&lb):
	case rejection != "":
		// A new pod template may weaken TLS behind the address.
		resolved := ps.isRepairing() || !ps.Topology.UsesLoadBalancers() || ps.needsUpdate(lb)
		b.refuseOrNote(!resolved || slices.ContainsFunc(s.pools, func(p *pool) bool { return p.templateChanged }), Refusal{
			Code: "load-balancer-address", Cluster: s.name, Message: s.name + ": " + rejection + ", and exposes " + lb.Replica.String(),
			Hint: "if the address is internal, list its range in network.addresses.privateCIDRs. Otherwise correct the loadBalancer " +
				"settings and apply them without other changes, or " + recreate,
		})
	case ps.Topology.UsesLoadBalancers() && lb.Settings.ClassName != want.ClassName:
		b.refuseOrNote(!ps.isRepairing(), Refusal{
			Code: "load-balancer-class", Cluster: s.name, Message: fmt.Sprintf("%s: the loadBalancerClass of Service %s is immutable, "+
				"and cannot change from %q to %q", s.name, lb.Name, texts.SafeValue(lb.Settings.ClassName), want.ClassName),
			Hint: "restore the previous className or preset, or " + recreate,
		})
	}
}

func (ps *planState) keepsLoadBalancer(s *targetCluster, lb regions.LoadBalancerState) bool {
	return !lb.Terminating && slices.Contains(s.desiredReplicas(), lb.Replica) && !ps.isRecreatedBeforeInit(&lb)
}

func (b *planBuilder) refuseOrNote(refuse bool, r Refusal) {
	if refuse {
		b.addRefusal(r)
	} else {
		b.addNote(r.Message)
	}
}

// isRepairing reports whether a member is down or lacks a working load balancer.
func (ps *planState) isRepairing() bool {
	return slices.ContainsFunc(ps.everyPool(), func(p *pool) bool {
		return slices.ContainsFunc(p.firstReplicas(p.members), func(id regions.ReplicaID) bool {
			return !p.isReady(id.Ordinal) || !loadbalancer.IsServing(p.cluster.state.LoadBalancerOf(id))
		})
	})
}

// refuseDrillInNetworkMode refuses the drills whose NetworkPolicies would not block the traffic, and reports whether it did.
func (r Drill) refuseDrillInNetworkMode(ps *planState, b *planBuilder) bool {
	hasLoadBalancers := slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return len(s.LoadBalancers) > 0 })
	var reason string
	switch {
	case ps.Topology.UsesHostNetwork():
		reason = "most CNI plugins do not apply NetworkPolicies to pods in the host network"
	case r.Fault == FaultIsolate && (ps.Topology.UsesLoadBalancers() || hasLoadBalancers):
		reason = "traffic between clusters passes through load balancers, so a NetworkPolicy cannot identify it by pod CIDR"
	default:
		return false
	}
	b.addRefusal(Refusal{
		Code: "drill-network-mode", Message: "this drill cannot block traffic: " + reason, Hint: "use the region-loss drill instead",
	})
	return true
}
