package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/regions/addresses"
)

// dnsServers checks that the in-cluster DNS server can use the cluster IPs in the topology. Otherwise the API server would reject its
// Service partway through an apply.
func (j *judge) dnsServers() {
	const check = "dns-servers"
	services := j.site.Ground.Services
	if services == nil || len(j.site.DNSServers) == 0 {
		return
	}
	good, known := true, !services.NotListed
	for _, addr := range parsed(j.site.DNSServers) {
		holder := services.Taken[addr]
		switch {
		case holder != "" && holder != j.site.NameServer:
			good = false
			j.say(Failed, check, fmt.Sprintf("IP address %s is already used by Service %s", addr, holder),
				"set \"dnsServers\" in the topology to an unused IP address"+j.freeLike(addr))
		case inAny(services.Ranges, addr):
		case services.Assumed || len(services.Ranges) == 0:
			known = false
		default:
			good = false
			j.say(Failed, check, fmt.Sprintf("%s is outside the cluster's Service CIDR (%s)", addr, texts(services.Ranges)),
				"set \"dnsServers\" in the topology to an unused IP address in the Service CIDR"+j.freeLike(addr))
		}
	}
	switch {
	case !good:
	case !known:
		j.say(Warning, check, "cannot check whether the DNS server can use "+strings.Join(j.site.DNSServers,
			" and ")+": no permission to list Services or ServiceCIDRs cluster-wide", "to see the required permissions, run `quorate "+
			"rbac --mode preflight`")
	default:
		j.say(OK, check, "the DNS server can use cluster IP "+strings.Join(j.site.DNSServers, " and "), "")
	}
}

// freeLike returns a hint suffix with an unused address of the same IP family.
func (j *judge) freeLike(addr netip.Addr) string {
	services := j.site.Ground.Services
	for _, r := range services.Ranges {
		if free, found := services.Free(r, j.site.NameServer); found && free.Is4() == addr.Is4() {
			return ", such as " + free.String()
		}
	}
	return ""
}

// podCIDRs checks that the declared podCIDRs contain the actual pod IPs, because the DNS server answers only clients in those ranges.
func (j *judge) podCIDRs() {
	const check = "pod-cidrs"
	declared := ranges(j.site.PodCIDRs)
	if len(declared) == 0 || j.unseen(check, "pods of all namespaces") {
		return
	}
	// Ignore pod IPs of an IP family that the deployment does not use.
	used := append(parsed(j.site.DNSServers), first(declared)...)
	seen := slices.DeleteFunc(slices.Clone(j.site.Ground.Pods.Seen), func(a netip.Addr) bool {
		return !slices.ContainsFunc(used, func(u netip.Addr) bool { return u.Is4() == a.Is4() })
	})
	outside := addresses.Outside(declared, seen)
	if len(outside) == 0 {
		text := "all pod IP addresses are within podCIDRs (" + strings.Join(j.site.PodCIDRs, ", ") + ")"
		if len(seen) == 0 {
			text = "no pods are running yet, so the topology's podCIDRs were not compared with actual pod IP addresses"
		}
		j.say(OK, check, text, "")
		return
	}
	level := Warning
	if len(outside) == len(seen) && j.site.Ground.Services != nil {
		level = Failed
	}
	var avoid []netip.Prefix
	if services := j.site.Ground.Services; services != nil {
		avoid = services.Ranges
	}
	actual, _ := j.site.Ground.Pods.Ranges(avoid)
	j.say(level, check, fmt.Sprintf("%d of %d pod IP addresses are outside podCIDRs (%s), for example %s", len(outside), len(seen),
		strings.Join(j.site.PodCIDRs, ", "), outside[0]), "list every pod CIDR in the topology, most likely `podCIDRs: ["+texts(actual)+
		"]`. Replicas outside podCIDRs cannot resolve their peers, because the DNS server only answers clients in those ranges")
}

// overlap checks that the clusters of a flat network have disjoint pod IP ranges.
func (j *judge) overlap(sites []Site) {
	const check = "pod-addresses"
	if !j.settings.Flat || len(sites) < 2 {
		return
	}
	clean := true
	used := make([]addresses.Used, len(sites))
	for i, s := range sites {
		used[i] = podsOf(s).Used()
	}
	for i, a := range sites {
		for k, b := range sites[i+1:] {
			if shared, found := addresses.Overlap(ranges(a.PodCIDRs), ranges(b.PodCIDRs)); found {
				clean = false
				j.say(Failed, check, fmt.Sprintf("the declared podCIDRs of %s and %s overlap in %s", a.Cluster, b.Cluster, shared),
					"give every cluster its own pod CIDR, so that pods can connect across clusters")
			}
			switch shared, sure, found := addresses.Share(used[i], used[i+1+k]); {
			case !found:
			case sure:
				clean = false
				j.say(Failed, check, fmt.Sprintf("%s and %s both assign pod IP addresses from %s", a.Cluster, b.Cluster, shared),
					"change the pod CIDR of one cluster, which usually means recreating that cluster. Pods cannot connect across "+
						"clusters with overlapping pod CIDRs")
			default:
				clean = false
				j.say(Warning, check, fmt.Sprintf("the pod IP ranges of %s and %s may overlap in %s (estimated from the nodes' podCIDR "+
					"or from running pods)", a.Cluster, b.Cluster, shared), "compare the pod IP ranges in the CNI or subnet "+
					"configuration of both clusters. If the ranges overlap, change the range of one cluster. Otherwise, ignore this "+
					"warning")
			}
		}
	}
	if clean {
		j.say(OK, check, "no overlapping pod CIDRs found in the nodes, the pods or the topology", "")
	}
}

// podsOf returns a cluster's observed pod IPs and node pod CIDRs.
func podsOf(s Site) addresses.Pods {
	pods := s.Ground.Pods
	if len(pods.Nodes) == 0 {
		for _, n := range s.Ground.Nodes {
			pods.Nodes = append(pods.Nodes, ranges(n.PodCIDRs)...)
		}
	}
	return pods
}

// ranges skips invalid values, which topology validation reports.
func ranges(all []string) []netip.Prefix {
	var out []netip.Prefix
	for _, text := range all {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, p.Masked())
		}
	}
	return out
}

func parsed(all []string) []netip.Addr {
	var out []netip.Addr
	for _, text := range all {
		if a, err := netip.ParseAddr(text); err == nil {
			out = append(out, a.Unmap())
		}
	}
	return out
}

func first(all []netip.Prefix) []netip.Addr {
	var out []netip.Addr
	for _, p := range all {
		out = append(out, p.Addr())
	}
	return out
}

func inAny(all []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(addr) })
}

func texts(all []netip.Prefix) string {
	out := make([]string, len(all))
	for i, p := range all {
		out[i] = p.String()
	}
	return strings.Join(out, ", ")
}
