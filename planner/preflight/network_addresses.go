package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/addresses"
)

// checkDNSServerIPs checks that the in-cluster DNS server can use the cluster IPs in the topology. Otherwise the API server would reject
// its Service partway through an apply.
func (ch *checker) checkDNSServerIPs() {
	const check = "dns-servers"
	services := ch.cluster.Resources.Services
	if services == nil || len(ch.cluster.DNSServers) == 0 {
		return
	}
	good, known := true, !services.NotListed
	for _, addr := range parseIPs(ch.cluster.DNSServers) {
		holder := services.Taken[addr]
		switch {
		case holder != "" && holder != ch.cluster.NameServer:
			good = false
			ch.addFinding(Failed, check, fmt.Sprintf("IP address %s is already used by Service %s", addr, holder),
				"set \"dnsServers\" in the topology to an unused IP address"+ch.suggestFreeServiceIP(addr))
		case slices.ContainsFunc(services.Ranges, func(p netip.Prefix) bool { return p.Contains(addr) }):
		case services.Assumed || len(services.Ranges) == 0:
			known = false
		default:
			good = false
			ch.addFinding(Failed, check, fmt.Sprintf("%s is outside the cluster's Service CIDR (%s)", addr, formatCIDRs(services.Ranges)),
				"set \"dnsServers\" in the topology to an unused IP address in the Service CIDR"+ch.suggestFreeServiceIP(addr))
		}
	}
	switch {
	case !good:
	case !known:
		ch.addFinding(Warning, check, "cannot check whether the DNS server can use "+strings.Join(ch.cluster.DNSServers,
			" and ")+": no permission to list Services or ServiceCIDRs cluster-wide", "to see the required permissions, run `quorate "+
			"rbac --mode preflight`")
	default:
		ch.addFinding(OK, check, "the DNS server can use cluster IP "+strings.Join(ch.cluster.DNSServers, " and "), "")
	}
}

// suggestFreeServiceIP returns a hint suffix with an unused address of the same IP family.
func (ch *checker) suggestFreeServiceIP(addr netip.Addr) string {
	services := ch.cluster.Resources.Services
	for _, r := range services.Ranges {
		if free, found := services.FindFreeIP(r, ch.cluster.NameServer); found && free.Is4() == addr.Is4() {
			return ", such as " + free.String()
		}
	}
	return ""
}

// checkPodCIDRs checks that the declared podCIDRs contain the actual pod IPs, because the DNS server answers only clients in those ranges.
func (ch *checker) checkPodCIDRs() {
	const check = "pod-cidrs"
	declared := parseCIDRs(ch.cluster.PodCIDRs)
	if len(declared) == 0 || ch.skipIfForbidden(check, "pods of all namespaces") {
		return
	}
	// Ignore pod IPs of an IP family that the deployment does not use.
	used := append(parseIPs(ch.cluster.DNSServers), lists.Map(declared, netip.Prefix.Addr)...)
	seen := slices.DeleteFunc(slices.Clone(ch.cluster.Resources.Pods.Seen), func(a netip.Addr) bool {
		return !slices.ContainsFunc(used, func(u netip.Addr) bool { return u.Is4() == a.Is4() })
	})
	outside := addresses.OutsideRanges(declared, seen)
	if len(outside) == 0 {
		text := "all pod IP addresses are within podCIDRs (" + strings.Join(ch.cluster.PodCIDRs, ", ") + ")"
		if len(seen) == 0 {
			text = "no pods are running yet, so the topology's podCIDRs were not compared with actual pod IP addresses"
		}
		ch.addFinding(OK, check, text, "")
		return
	}
	level := Warning
	if len(outside) == len(seen) && ch.cluster.Resources.Services != nil {
		level = Failed
	}
	var avoid []netip.Prefix
	if services := ch.cluster.Resources.Services; services != nil {
		avoid = services.Ranges
	}
	actual, _ := ch.cluster.Resources.Pods.InferCIDRs(avoid)
	ch.addFinding(level, check, fmt.Sprintf("%d of %d pod IP addresses are outside podCIDRs (%s), for example %s", len(outside), len(seen),
		strings.Join(ch.cluster.PodCIDRs, ", "), outside[0]), "list every pod CIDR in the topology, most likely `podCIDRs: ["+
		formatCIDRs(actual)+
		"]`. Replicas outside podCIDRs cannot resolve their peers, because the DNS server only answers clients in those ranges")
}

// checkPodCIDROverlap checks that the clusters of a flat network have disjoint pod IP ranges.
func (ch *checker) checkPodCIDROverlap(clusters []TargetCluster) {
	const check = "pod-addresses"
	if !ch.settings.Flat || len(clusters) < 2 {
		return
	}
	clean, code, alternative := true, "", ""
	if t := ch.settings.Topology; t != nil {
		var reason, advice string
		code, reason, advice = adviseNetworkMode(t, clusters)
		alternative = ". To keep overlapping pod CIDRs, " + advice + " (" + texts.SafeLine(reason) + ")"
	}
	used := lists.Map(clusters, func(s TargetCluster) addresses.UsedRanges { return podAddressesOf(s).UsedRanges() })
	for i, a := range clusters {
		for k, b := range clusters[i+1:] {
			if shared, found := addresses.Overlap(parseCIDRs(a.PodCIDRs), parseCIDRs(b.PodCIDRs)); found {
				clean = false
				ch.addCodedFinding(Failed, check, code, fmt.Sprintf("the declared podCIDRs of %s and %s overlap in %s", a.Cluster,
					b.Cluster, shared), "give every cluster its own pod CIDR, so that pods can connect across clusters"+alternative)
			}
			switch shared, sure, found := addresses.SharedRange(used[i], used[i+1+k]); {
			case !found:
			case sure:
				clean = false
				ch.addCodedFinding(Failed, check, code, fmt.Sprintf("%s and %s both assign pod IP addresses from %s", a.Cluster, b.Cluster,
					shared), "change the pod CIDR of one cluster, which usually means recreating that cluster. Pods cannot connect across "+
					"clusters with overlapping pod CIDRs"+alternative)
			default:
				clean = false
				ch.addCodedFinding(Warning, check, code, fmt.Sprintf("the pod IP ranges of %s and %s may overlap in %s (estimated "+
					"from the nodes' podCIDR or from running pods)", a.Cluster, b.Cluster, shared),
					"compare the pod IP ranges in the CNI or subnet "+
						"configuration of both clusters. If the ranges overlap, change the range of one cluster. Otherwise, ignore this "+
						"warning"+alternative)
			}
		}
	}
	if clean {
		ch.addFinding(OK, check, "no overlapping pod CIDRs found in the nodes, the pods or the topology", "")
	}
}

// podAddressesOf returns a cluster's observed pod IPs and node pod CIDRs.
func podAddressesOf(s TargetCluster) addresses.Pods {
	pods := s.Resources.Pods
	if len(pods.Nodes) == 0 {
		for _, n := range s.Resources.Nodes {
			pods.Nodes = append(pods.Nodes, parseCIDRs(n.PodCIDRs)...)
		}
	}
	return pods
}

// parseCIDRs skips invalid values, which topology validation reports.
func parseCIDRs(all []string) []netip.Prefix {
	var out []netip.Prefix
	for _, text := range all {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, p.Masked())
		}
	}
	return out
}

func parseIPs(all []string) []netip.Addr {
	var out []netip.Addr
	for _, text := range all {
		if a, err := netip.ParseAddr(text); err == nil {
			out = append(out, a.Unmap())
		}
	}
	return out
}

func formatCIDRs(all []netip.Prefix) string {
	return strings.Join(lists.Map(all, netip.Prefix.String), ", ")
}
