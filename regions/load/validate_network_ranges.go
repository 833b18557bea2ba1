package load

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// CodeLoadBalancerAnnotation is a warning offline. A plan that introduces a certain fault is refused with the same code.
const CodeLoadBalancerAnnotation = "load-balancer-annotation"

// Address ranges only cause warnings, because NAT may apply.
const (
	codeSourceRangesExclude = "source-ranges-exclude-replicas"
	codeIPFamilyMismatch    = "ip-family-mismatch"
)

func connectivityCodeDocs() []CodeDoc {
	return []CodeDoc{
		{
			CodeLoadBalancerAnnotation, regions.SeverityWarning,
			"an annotation keeps the replicas' load balancers from being created or reached",
		},
		{codeSourceRangesExclude, regions.SeverityWarning, "loadBalancer.sourceRanges overlaps none of a cluster's podCIDRs and nodeCIDRs"},
		{
			codeIPFamilyMismatch, regions.SeverityWarning,
			"two clusters have no IP family in common, or dnsServers has a family that the pods lack",
		},
	}
}

// validateConnectivity warns about declared address ranges with which replicas cannot connect.
func (c networkValidator) validateConnectivity() {
	var running []regions.Cluster
	paths := map[string]string{}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if slices.ContainsFunc(c.t.Pools(cl), func(p regions.PoolSize) bool { return p.Replicas > 0 }) {
			running, paths[cl.Name] = append(running, cl), path
		}
	})
	for i, cl := range running {
		c.validateDNSServerFamilies(paths[cl.Name], cl)
		c.validateCommonFamily(paths[cl.Name], cl, running[:i])
		if c.t.UsesLoadBalancers() {
			c.validateSourceRanges(paths[cl.Name], cl, running)
		}
	}
}

// replicaFamilies returns the IP families of a cluster's replicas, and the field that declares them. They are nil if it is not set.
func (c networkValidator) replicaFamilies(cl regions.Cluster) (families []string, field string) {
	ranges, field := cl.PodCIDRs, "podCIDRs"
	if c.t.UsesHostNetwork() {
		ranges, field = cl.NodeCIDRs, "nodeCIDRs"
	}
	return lists.SortedUnique(lists.Map(regions.ParsePrefixes(ranges), func(p netip.Prefix) string { return ipFamilyName(p.Addr()) })),
		field
}

func ipFamilyName(address netip.Addr) string {
	if address.Unmap().Is4() {
		return "IPv4"
	}
	return "IPv6"
}

func (c networkValidator) validateDNSServerFamilies(path string, cl regions.Cluster) {
	families, field := c.replicaFamilies(cl)
	for i, server := range cl.DNSServers {
		if address, err := netip.ParseAddr(server); err == nil && len(families) == 1 && families[0] != ipFamilyName(address) {
			c.warnf(indexPath(path+".dnsServers", i), codeIPFamilyMismatch, "use an "+families[0]+" address. If the cluster is "+
				"dual-stack, list both families in "+field,
				"the replicas of cluster %q cannot query %s, because %s has only %s ranges",
				truncateForMessage(cl.Name), address, field, families[0])
		}
	}
}

// validateCommonFamily reports only the first pair of clusters.
func (c networkValidator) validateCommonFamily(path string, cl regions.Cluster, earlier []regions.Cluster) {
	own, field := c.replicaFamilies(cl)
	isReported := slices.ContainsFunc(c.items, func(p positionedProblem) bool {
		return p.Code == codeIPFamilyMismatch && strings.HasSuffix(p.Path, field)
	})
	for _, other := range earlier {
		if theirs, _ := c.replicaFamilies(other); len(own) == 1 && len(theirs) == 1 && own[0] != theirs[0] && !isReported {
			c.warnf(path+"."+field, codeIPFamilyMismatch, "use one IP family in all clusters. If a cluster is dual-stack, list both "+
				"families in "+field, "cluster %q has only %s and cluster %q only %s, so their replicas cannot connect without address "+
				"translation", truncateForMessage(cl.Name), own[0], truncateForMessage(other.Name), theirs[0])
			return
		}
	}
}

func (c networkValidator) validateSourceRanges(path string, cl regions.Cluster, running []regions.Cluster) {
	const annotation = "service.beta.kubernetes.io/load-balancer-source-ranges" // Kubernetes reads it if the field is empty
	lb, field := c.t.LoadBalancerOf(cl), ".loadBalancer.sourceRanges"
	if len(lb.SourceRanges) == 0 {
		lb.SourceRanges = strings.Fields(strings.ReplaceAll(lb.Annotations[annotation], ",", " "))
		field = fieldPath(".loadBalancer.annotations", annotation)
	}
	if path += field; !c.isSet(path) {
		path = "spec.network" + field
	}
	allowed := regions.ParsePrefixes(lb.SourceRanges)
	excluded := lists.Filter(running, func(from regions.Cluster) bool {
		sources := regions.ParsePrefixes(slices.Concat(from.PodCIDRs, from.NodeCIDRs))
		usesLoadBalancer := from.Name != cl.Name || c.t.InClusterDNSServer() == nil
		return usesLoadBalancer && len(sources) > 0 &&
			!slices.ContainsFunc(sources, func(p netip.Prefix) bool { return slices.ContainsFunc(allowed, p.Overlaps) })
	})
	if len(allowed) > 0 && len(excluded) > 0 && !slices.ContainsFunc(c.items, func(p positionedProblem) bool { return p.Path == path }) {
		c.warnf(path, codeSourceRangesExclude, "add the pod and node ranges of every cluster, unless NAT maps them into the listed ranges",
			"the load balancers of cluster %q would reject connections from %s, whose podCIDRs and nodeCIDRs are not in sourceRanges",
			truncateForMessage(cl.Name), strings.Join(lists.Map(excluded, func(e regions.Cluster) string { return strconv.Quote(e.Name) }),
				", "))
	}
}
