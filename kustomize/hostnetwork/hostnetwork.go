// Package hostnetwork checks whether replicas can run in their nodes' network namespace: port conflicts, Pod Security and node addresses.
// The planner and the preflight checks share these rules. Start with [Check].
package hostnetwork

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/addresses"
	"quorate.dev/quorate/regions/load"
)

// The codes of findings that depend on the clusters. The others are problem codes of package regions.
const (
	CodeTooFewNodes      = "host-network-too-few-nodes"
	CodePublicNode       = "public-node-address"
	CodeNodesUnchecked   = "nodes-not-checked"
	CodePortsUnchecked   = "host-ports-not-checked"
	CodeOutsideNodeCIDRs = "node-outside-cidrs"
	CodeNodeOverlap      = "node-addresses-overlap"
)

// Cluster is the desired and observed state of one cluster.
type Cluster struct {
	Name    string
	Objects []map[string]any
	// State is nil if the cluster was not read, as in an offline plan or a simulation. Only the manifests are checked then.
	State    *regions.HostNetworkState
	Replicas []regions.PodState
}

// Finding is one problem in a cluster.
type Finding struct {
	Cluster, Code, Message, Hint string
	// Blocking is true if replicas must not be started until the problem is fixed.
	Blocking bool
}

// Check returns the problems of a topology in host-network mode, in the order of clusters.
func Check(t *regions.Topology, clusters []Cluster) []Finding {
	var out []Finding
	var earlier []*checker
	for _, cluster := range clusters {
		spec, _ := t.ClusterByName(cluster.Name)
		c := &checker{Cluster: cluster, t: t, spec: spec}
		c.checkManifests()
		if cluster.State != nil {
			c.readPools()
			c.checkPodSecurity()
			c.checkNodes()
		}
		for _, other := range earlier {
			c.checkOverlap(other)
		}
		out, earlier = append(out, c.findings...), append(earlier, c)
	}
	return out
}

type checker struct {
	Cluster
	t        *regions.Topology
	spec     regions.Cluster
	pools    []pool
	eligible []regions.HostNode // the nodes that can run a replica
	findings []Finding
}

type pool struct {
	regions.PoolSize
	ports []string
}

func (c *checker) add(blocking bool, code, hint, format string, args ...any) {
	c.findings = append(c.findings, Finding{
		Cluster: c.Name, Code: code, Blocking: blocking, Message: texts.SafeLine(fmt.Sprintf(format, args...)), Hint: hint,
	})
}

func (c *checker) checkManifests() {
	blocking := []string{load.CodeHostNetworkOverridden, load.CodeHostNetworkPodSecurity, load.CodeHostPortConflict}
	var reported []manifest.Finding
	for _, f := range manifest.CheckHostNetwork(c.t, c.spec, c.Objects) {
		if !slices.ContainsFunc(reported, f.IsSameProblem) {
			reported = append(reported, f)
			c.add(slices.Contains(blocking, f.Code), f.Code, f.Hint, "%s", f)
		}
	}
}

func (c *checker) readPools() {
	for _, size := range c.t.Pools(c.spec) {
		if sts := manifest.FindObject(c.Objects, "StatefulSet", size.Name); sts != nil && size.Replicas > 0 {
			c.pools = append(c.pools, pool{size, manifest.NewWorkload(c.t, c.spec, sts, c.Objects).HostPorts()})
		}
	}
	c.eligible = lists.Filter(c.State.Nodes, func(n regions.HostNode) bool {
		return slices.ContainsFunc(c.pools, func(p pool) bool { return slices.Contains(n.Pools, p.Name) })
	})
}

func (c *checker) checkPodSecurity() {
	if level := c.State.PodSecurityLevel; manifest.ForbidsHostNetwork(level) {
		c.add(true, load.CodeHostNetworkPodSecurity, "label the namespace with pod-security.kubernetes.io/enforce=privileged, or use "+
			"`network.mode: loadBalancer`", "namespace %s enforces Pod Security level %s, which forbids the host network",
			c.spec.Namespace, level)
	}
}

const excludeNodesHint = "keep the replicas off these nodes with a nodeSelector or node affinity"

func (c *checker) checkNodes() {
	if c.State.NodesForbidden {
		c.add(!c.t.AllowsPublicAddresses(), CodeNodesUnchecked, "grant permission to list nodes; `quorate rbac --mode apply` prints the "+
			"rules", "no permission to list nodes, so quorate cannot check for public node addresses and port conflicts")
		return
	}
	c.checkPublicAddresses()
	c.checkNodeCIDRs()
	if c.State.PodsError != "" {
		c.add(false, CodePortsUnchecked, "to check them, grant permission to list pods in all namespaces",
			"the host ports of other pods were not checked: %s", c.State.PodsError)
	}
	for _, p := range c.pools {
		c.checkPortConflicts(p)
	}
	c.checkNodeCount()
}

// PublicAddress returns an address of a node that may be reachable from the internet, or "". Some platforms, such as vSphere, also
// report private addresses as ExternalIP.
func PublicAddress(t *regions.Topology, node regions.NodeAddresses) string {
	for _, text := range slices.Concat(node.ExternalIPs, node.InternalIPs) {
		if ip, err := netip.ParseAddr(text); err != nil || ip.IsGlobalUnicast() && !t.IsPrivateAddress(ip) {
			return text
		}
	}
	return ""
}

// describeNodes lists the eligible nodes for which detail is not empty, or returns "".
func (c *checker) describeNodes(detail func(regions.HostNode) string) string {
	const shown = 3
	var out []string
	for _, n := range c.eligible {
		if text := detail(n); text != "" {
			out = append(out, n.Name+" ("+text+")")
		}
	}
	if len(out) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(out[:shown], ", "), len(out)-shown)
	}
	return strings.Join(out, ", ")
}

func (c *checker) checkPublicAddresses() {
	switch nodes := c.describeNodes(func(n regions.HostNode) string { return PublicAddress(c.t, n.Addresses) }); {
	case nodes == "":
	case c.t.AllowsPublicAddresses():
		c.add(false, CodePublicNode, "restrict these ports with the nodes' firewall rules", "all ports of the replicas, including metrics "+
			"and health ports without authentication, will be open on nodes with public addresses: %s", nodes)
	default:
		c.add(true, CodePublicNode, excludeNodesHint+". If the addresses are private in your network, list their ranges in "+
			"network.addresses.privateCIDRs. If the replicas require TLS, you can set `network.addresses.public: allowed`",
			"replicas could be scheduled on nodes with public addresses: %s", nodes)
	}
}

// checkNodeCIDRs considers a node's primary address, and its other addresses only if nodeCIDRs has a range of their IP family.
func (c *checker) checkNodeCIDRs() {
	declared := parsePrefixes(c.spec.NodeCIDRs)
	nodes := c.describeNodes(func(n regions.HostNode) string {
		for i, text := range n.Addresses.InternalIPs {
			ip, _ := netip.ParseAddr(text)
			isUsed := i == 0 || ip.Is4() != isIPv4(n.Addresses.InternalIPs[0]) &&
				slices.ContainsFunc(declared, func(p netip.Prefix) bool { return p.Addr().Is4() == ip.Is4() })
			if isUsed && len(addresses.OutsideRanges(declared, []netip.Addr{ip})) > 0 {
				return text
			}
		}
		return ""
	})
	if len(declared) == 0 || nodes == "" {
		return
	}
	effect, hasDNSServer := "", c.t.InClusterDNSServer() != nil
	if hasDNSServer {
		effect = ", so the in-cluster DNS server would refuse the queries of their replicas"
	}
	c.add(hasDNSServer, CodeOutsideNodeCIDRs, "list all subnets of the cluster's nodes in nodeCIDRs",
		"nodes are outside nodeCIDRs (%s)%s: %s", strings.Join(c.spec.NodeCIDRs, ", "), effect, nodes)
}

func isIPv4(address string) bool { return !strings.Contains(address, ":") }

// parsePrefixes skips invalid ranges, which validation reports.
func parsePrefixes(cidrs []string) []netip.Prefix {
	var out []netip.Prefix
	for _, text := range cidrs {
		if prefix, err := netip.ParsePrefix(text); err == nil {
			out = append(out, prefix)
		}
	}
	return out
}

// checkOverlap blocks only for a duplicate address, because clusters may share a subnet.
func (c *checker) checkOverlap(other *checker) {
	const hint = "use `network.mode: loadBalancer`, or move the nodes of one cluster to another subnet"
	duplicates := ""
	if c.State != nil && other.State != nil {
		duplicates = findDuplicateAddress(c.eligible, other.State.Nodes)
		if duplicates == "" {
			duplicates = findDuplicateAddress(other.eligible, c.State.Nodes)
		}
	}
	if duplicates != "" {
		c.add(true, CodeNodeOverlap, hint, "nodes in %s and %s have the same address %s", other.Name, c.Name, duplicates)
	} else if shared, found := addresses.Overlap(parsePrefixes(c.spec.NodeCIDRs), parsePrefixes(other.spec.NodeCIDRs)); found {
		c.add(false, CodeNodeOverlap, "unless the nodes of both clusters are in the same network, "+hint,
			"the nodeCIDRs of %s and %s overlap in %s", other.Name, c.Name, shared)
	}
}

// findDuplicateAddress compares primary addresses. The others may belong to local bridges, which repeat on every node.
func findDuplicateAddress(a, b []regions.HostNode) string {
	primary := func(n regions.HostNode) []string {
		return n.Addresses.InternalIPs[:min(1, len(n.Addresses.InternalIPs))]
	}
	taken := map[string]bool{}
	for _, ip := range lists.FlatMap(b, primary) {
		taken[ip] = true
	}
	for _, ip := range lists.FlatMap(a, primary) {
		if taken[ip] {
			return ip
		}
	}
	return ""
}
