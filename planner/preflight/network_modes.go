package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/hostnetwork"
	"quorate.dev/quorate/regions"
)

// The values of Finding.Code for the network checks. Check host-network uses the codes of the corresponding refusals.
const (
	CodeUnreachable             = "unreachable"               // a connection failed
	CodeWrongPeer               = "wrong-peer"                // a connection was accepted, but not by the intended pod or server
	CodeUnverified              = "unverified"                // a connection was accepted, but its peer was not identified
	CodeNotChecked              = "not-checked"               // the check could not run
	CodeUnusableAddress         = "unusable-address"          // pods cannot use an API server's address
	CodeSourceRewritten         = "source-rewritten"          // source addresses are translated between clusters
	CodeNoHairpin               = "no-hairpin"                // a pod cannot reach itself through its load balancer
	CodeLoadBalancerUnavailable = "load-balancer-unavailable" // the probe's load balancer was not provisioned
	CodeLoadBalancerRejected    = "load-balancer-rejected"    // the topology does not accept its address

	// The advice for clusters that cannot form a flat network.
	CodeUseHostNetwork  = "use-host-network"
	CodeUseLoadBalancer = "use-load-balancer"
	CodeUseOtherMode    = "use-host-network-or-load-balancer" // the routes between the nodes were not probed
)

// HairpinHint is the advice for a load balancer that does not forward the connections of its own backend.
const HairpinHint = "use the in-cluster DNS server (dns.publish[].serve.inCluster), which resolves local replicas to their pod IPs, or " +
	"enable hairpinning on the load balancer (on AWS, disable client IP preservation). Also check that NetworkPolicies and " +
	"network.loadBalancer.sourceRanges admit the cluster's own pods and nodes"

// NeedsHairpin reports whether replicas connect to their own load balancers. They do unless each cluster has its own DNS server.
func NeedsHairpin(t *regions.Topology) bool {
	return t.UsesLoadBalancers() && t.InClusterDNSServer() == nil
}

// HasUnroutableCluster reports whether every connection to some cluster failed. If only some ports fail, a firewall is the likely cause.
func (p *ProbeReport) HasUnroutableCluster() bool {
	return p != nil && len(unreachedClusters(p.Paths)) > 0
}

// unreachedClusters returns the destinations to which no path works, sorted.
func unreachedClusters(paths []NetworkPath) []string {
	to := func(path NetworkPath) string { return path.To }
	working := lists.Filter(paths, func(path NetworkPath) bool { return path.Error == "" })
	return lists.SortedUnique(lists.Difference(lists.Map(paths, to), lists.Map(working, to)))
}

func (ch *checker) addCodedFinding(level Level, check, code, message, hint string) {
	ch.addFinding(level, check, texts.SafeLine(message), hint)
	ch.findings[len(ch.findings)-1].Code = code
}

// checkNetworkMode recommends another mode if the probes have shown that the network is not flat.
func (ch *checker) checkNetworkMode(clusters []TargetCluster) {
	if !ch.settings.Flat || ch.settings.Topology == nil ||
		!slices.ContainsFunc(clusters, func(c TargetCluster) bool { return c.Probe.HasUnroutableCluster() }) {
		return
	}
	code, reason, advice := adviseNetworkMode(ch.settings.Topology, clusters)
	ch.addCodedFinding(Failed, "network-mode", code, "pods cannot reach the pods of another cluster by IP address, which "+
		"`network.mode: flat` requires; "+reason, "if you cannot route pod IPs between the clusters, "+advice)
}

// adviseNetworkMode returns the mode that would work instead of flat: as a code, with its reason, and as an instruction.
func adviseNetworkMode(t *regions.Topology, clusters []TargetCluster) (code, reason, advice string) {
	const (
		useHost         = "set `network.mode: hostNetwork`"
		useLoadBalancer = "set `network.mode: loadBalancer`"
	)
	if obstacle := findHostNetworkObstacle(t, clusters); obstacle != "" {
		return CodeUseLoadBalancer, obstacle, useLoadBalancer + ", which needs routes only to the load balancers' subnets"
	}
	probed := func(c TargetCluster) bool {
		return c.Probe != nil &&
			len(lists.SortedUnique(lists.Map(c.Probe.Nodes, func(p NetworkPath) string { return p.To }))) == len(clusters)-1
	}
	if len(lists.Filter(clusters, probed)) == len(clusters) {
		return CodeUseHostNetwork, "the nodes of all clusters are routable", useHost + " and list each cluster's nodeCIDRs, or " +
			useLoadBalancer + " if pods must not use the host network"
	}
	return CodeUseOtherMode, "the routes between the nodes were not checked", useHost + " if the nodes are routable between the " +
		"clusters, and otherwise " + useLoadBalancer + ". `quorate preflight --probe-image IMAGE` tests the routes to the nodes"
}

// findHostNetworkObstacle returns why host-network mode would not work, or "".
func findHostNetworkObstacle(t *regions.Topology, clusters []TargetCluster) string {
	owners := map[string]string{} // by node address
	for _, c := range clusters {
		public := 0
		for _, node := range c.Resources.Nodes {
			for _, ip := range node.Addresses.InternalIPs {
				if owner := cmp.Or(owners[ip], c.Cluster); owner != c.Cluster {
					return fmt.Sprintf("nodes in %s and %s have the same address %s", owner, c.Cluster, ip)
				}
				owners[ip] = c.Cluster
			}
			if hostnetwork.PublicAddress(t, node.Addresses) != "" {
				public++
			}
		}
		if public > 0 && public == len(c.Resources.Nodes) && !t.AllowsPublicAddresses() {
			return "the host network would expose the replicas, because the nodes of " + c.Cluster + " have public addresses"
		}
		if c.Probe == nil {
			continue
		}
		if unreached := unreachedClusters(c.Probe.Nodes); len(unreached) > 0 {
			return fmt.Sprintf("pods in %s cannot reach the nodes of %s either (tested on the kubelet port, which a firewall may block)",
				c.Cluster, strings.Join(unreached, ", "))
		}
	}
	return ""
}

// checkSourceAddresses reports SNAT between the clusters of a flat network. The other modes do not depend on source addresses.
func (ch *checker) checkSourceAddresses(p *ProbeReport) {
	const check = "source-address"
	t := ch.settings.Topology
	hasPolicy := t != nil && t.Spec.NetworkPolicy != nil
	working := lists.Filter(p.Paths, func(path NetworkPath) bool { return path.Error == "" })
	if !ch.settings.Flat || len(working) == 0 {
		return
	}
	rewritten := lists.Filter(working, func(path NetworkPath) bool { return path.SourceRewritten })
	switch {
	case len(rewritten) > 0:
		level, effect := Warning, "The database can work, but NetworkPolicies and partition drills, which match pod CIDRs, cannot "+
			"identify these pods"
		if hasPolicy {
			level, effect = Failed, "spec.networkPolicy admits other clusters by their pod CIDRs, so it would block these replicas"
		}
		ch.addCodedFinding(level, check, CodeSourceRewritten, fmt.Sprintf("source addresses are rewritten (SNAT): cluster %s sees a pod "+
			"of %s as %s. %s", rewritten[0].To, rewritten[0].From, rewritten[0].Source, effect), "exclude the other clusters' pod CIDRs "+
			"from masquerading: with AWS_VPC_K8S_CNI_EXCLUDE_SNAT_CIDRS on EKS, or nonMasqueradeCIDRs of ip-masq-agent on GKE and AKS")
	case !slices.ContainsFunc(working, func(path NetworkPath) bool { return path.Source == "" }):
		ch.addFinding(OK, check, "the other clusters see the pod's own IP address", "")
	case hasPolicy || t != nil && !p.FromReplica:
		ch.addCodedFinding(Warning, check, CodeNotChecked, "not checked whether source addresses are rewritten between the clusters",
			useCurrentProbeHint+", in a namespace without service mesh sidecars")
	}
}

func (ch *checker) checkHairpin(p *ProbeReport) {
	const check = "hairpin"
	t := ch.settings.Topology
	if t == nil || !t.UsesLoadBalancers() {
		return
	}
	failed := slices.IndexFunc(p.Hairpin, func(path NetworkPath) bool { return path.Error != "" })
	switch {
	case failed < 0 && len(p.Hairpin) > 0 && p.Hairpin[0].Verified:
		ch.addFinding(OK, check, "a pod reaches itself through its load balancer", "")
	case !NeedsHairpin(t):
		ch.addFinding(OK, check, "not required: the in-cluster DNS server resolves local replicas to their pod IPs", "")
	case failed >= 0:
		ch.addCodedFinding(Failed, check, CodeNoHairpin, fmt.Sprintf("a pod cannot connect to itself through its load balancer at %s, "+
			"which a DNS server shared by all clusters requires: %s", p.Hairpin[failed].Target, p.Hairpin[failed].Error), HairpinHint)
	default:
		ch.addCodedFinding(Warning, check, CodeNotChecked, "not checked whether a pod reaches itself through its load balancer",
			useCurrentProbeHint)
	}
}

const useCurrentProbeHint = "run `quorate preflight --probe-image IMAGE` with an image of this quorate version"

// checkAPIServers checks that the cluster's in-cluster DNS server can watch the other clusters, and that they can watch this one.
func (ch *checker) checkAPIServers() {
	const (
		check   = "api-servers"
		setHint = "set the cluster's \"apiServer\" in the topology to a URL that pods in the other clusters can reach, and that the API " +
			"server's certificate covers"
	)
	if problem := ch.cluster.APIServerProblem; problem != "" {
		ch.addCodedFinding(Failed, check, CodeUnusableAddress, problem, setHint)
	}
	p := ch.cluster.Probe
	if p == nil {
		return
	}
	level := Failed
	if p.FromReplica { // a replica may have other NetworkPolicies, or another network, than the DNS server
		level = Warning
	}
	failed := lists.Filter(p.APIServers, func(path NetworkPath) bool { return path.Error != "" })
	for _, path := range failed {
		if path.WrongPeer {
			ch.addCodedFinding(level, check, CodeWrongPeer, fmt.Sprintf("the server that pods reach at %s has no valid certificate for "+
				"the API server of %s: %s", path.Target, path.To, path.Error), setHint)
			continue
		}
		ch.addCodedFinding(level, check, CodeUnreachable, fmt.Sprintf("%s cannot connect to the API server of %s at %s, which the "+
			"in-cluster DNS server must watch: %s", p.By, path.To, path.Target, path.Error), "allow the other clusters' pods and nodes in "+
			"the API server's firewall rules or authorized networks. If the address is not routable, "+setHint)
	}
	reached := strings.Join(lists.Map(p.APIServers, func(path NetworkPath) string { return path.To }), ", ")
	switch {
	case p.APIServersUnchecked != "":
		ch.addCodedFinding(Warning, check, CodeNotChecked, "not checked whether pods reach the other clusters' API servers: "+
			p.APIServersUnchecked, "re-run `quorate preflight --probe-image IMAGE`")
	case len(failed) > 0 || len(p.APIServers) == 0:
	case p.APIServers[0].Verified:
		ch.addFinding(OK, check, "pods reach the API servers of "+reached, "")
	default:
		ch.addCodedFinding(OK, check, CodeUnverified, p.By+" can open TCP connections to the API servers of "+reached+
			"; their certificates were not checked", "")
	}
}

// checkHostNetwork reports the problems for which a plan is refused in host-network mode, and the related warnings.
func (ch *checker) checkHostNetwork(clusters []TargetCluster) {
	const check = "host-network"
	t := ch.settings.Topology
	if t == nil || !t.UsesHostNetwork() {
		return
	}
	found := hostnetwork.Check(t, lists.Map(clusters, func(c TargetCluster) hostnetwork.Cluster {
		return hostnetwork.Cluster{Name: c.Cluster, Objects: c.Objects, State: c.HostNetwork, Replicas: c.Replicas}
	}))
	for _, c := range clusters {
		ch.cluster = c
		own := lists.Filter(found, func(f hostnetwork.Finding) bool { return f.Cluster == c.Cluster })
		for _, f := range own {
			level := Warning
			if f.Blocking && (f.Code != hostnetwork.CodeTooFewNodes || c.Resources.Scaler == "") {
				level = Failed
			}
			ch.addCodedFinding(level, check, f.Code, f.Message, f.Hint)
		}
		if len(own) == 0 && c.HostNetwork != nil {
			ch.addFinding(OK, check, "the replicas' nodes have private addresses and free ports", "")
		}
	}
}

// loadBalancerQuotaDemand returns how much of a ResourceQuota resource the missing load balancer Services need.
func (ch *checker) loadBalancerQuotaDemand(resource string) (need int64, known bool) {
	services := int64(ch.cluster.NewLoadBalancers)
	need, known = map[string]int64{
		"services": services, "count/services": services, "services.loadbalancers": services,
		"services.nodeports": services * int64(ch.cluster.LoadBalancerPorts),
	}[resource]
	return need, known
}
