package discover

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/addresses"
)

type network struct {
	pods       []netip.Prefix
	source     addresses.Source
	nameServer []netip.Addr // one ClusterIP per IP family
	comments   []string     // for podCIDRs and dnsServers, in that order
}

type collision struct {
	a, b   string
	shared netip.Prefix
	sure   bool
}

func (c collision) String() string {
	if !c.sure {
		return fmt.Sprintf("clusters %s and %s appear to have overlapping pod CIDRs (%s), but pods need unique IPs to connect across "+
			"clusters. The overlap is not confirmed, so compare the actual pod subnets of the two clusters", c.a, c.b, c.shared)
	}
	return fmt.Sprintf("clusters %s and %s have overlapping pod CIDRs (%s), so they cannot form a flat network. One of them needs a "+
		"different pod CIDR, which usually means recreating the cluster", c.a, c.b, c.shared)
}

func (f Found) seen() addresses.Pods {
	pods := f.facts.Pods
	if len(pods.Nodes) == 0 {
		pods.Nodes = prefixes(f.facts)
	}
	return pods
}

func prefixes(f Facts) []netip.Prefix {
	var out []netip.Prefix
	for _, n := range f.Nodes {
		for _, text := range n.PodCIDRs {
			if p, err := netip.ParsePrefix(text); err == nil {
				out = append(out, p.Masked())
			}
		}
	}
	slices.SortFunc(out, netip.Prefix.Compare)
	return out
}

// collide finds the pairs of clusters that cannot form a flat network.
func (b *builder) collide() {
	for i := range b.found {
		b.found[i].used = b.found[i].seen().Used()
	}
	for i, f := range b.found {
		for _, other := range b.found[i+1:] {
			if shared, sure, found := addresses.Share(f.used, other.used); found {
				b.collisions = append(b.collisions, collision{f.Cluster, other.Cluster, shared, sure})
			}
		}
	}
}

// addNetworks determines each cluster's podCIDRs and dnsServers, which the in-cluster DNS server needs.
func (b *builder) addNetworks() {
	if !b.servesInside() {
		return
	}
	for i := range b.found {
		var others []netip.Prefix
		for k, other := range b.found {
			if k != i {
				others = append(others, other.used.Ranges...)
			}
		}
		f := &b.found[i]
		if f.facts.Services != nil {
			others = append(others, f.facts.Services.Ranges...)
		}
		f.network.pods, f.network.source = f.seen().Ranges(others)
		f.network.comments = []string{podsWhy(*f), b.nameServerWhy(*f, &f.network)}
	}
}

func podsWhy(f Found) string {
	switch f.network.source {
	case addresses.Named:
		return "The pod CIDR, from the --cluster-cidr flag of the cluster's components."
	case addresses.PerNode:
		if slices.Equal(f.network.pods, f.used.Ranges) {
			return "The pod CIDRs, as reported by the nodes."
		}
		return fmt.Sprintf("The pod CIDR, assuming that new nodes are allocated from the same range as the current ones (%s).",
			few(f.used.Ranges))
	case addresses.Seen:
		return "The pod CIDR, estimated from the IPs of running pods (" + few(f.used.Ranges) + ") because no node reports one. Check it " +
			"against your pod subnets (EKS, Azure CNI) or IP pools (Calico, Cilium)."
	case addresses.Unknown:
	}
	return "MISSING: podCIDRs. No node reports a pod CIDR, and no pods were visible. Set the range that the cluster was created with, " +
		"such as podCIDRs: [10.1.0.0/16]."
}

// nameServerWhy stores the addresses in n and returns the explanation.
func (b *builder) nameServerWhy(f Found, n *network) string {
	const missing = "MISSING: dnsServers, the ClusterIP for the in-cluster DNS server: "
	services := f.facts.Services
	if services == nil || len(services.Ranges) == 0 {
		return missing + "the Service CIDR could not be determined. Look up the ClusterIP of the cluster DNS (kubectl -n kube-system " +
			"get services) and choose a free address near it, such as dnsServers: [10.96.0.53] for 10.96.0.10."
	}
	name := regions.NameServerName(b.choices.Name)
	var ranges []netip.Prefix
	four, six := false, false
	for _, r := range services.Ranges {
		done := &four
		if r.Addr().Is6() {
			done = &six
		}
		if *done || !b.hasFamily(*n, r) {
			continue
		}
		if addr, found := services.Free(r, b.namespace()+"/"+name); found {
			*done = true
			n.nameServer, ranges = append(n.nameServer, addr), append(ranges, r)
		}
	}
	switch {
	case len(ranges) == 0:
		return missing + "quorate found no free address at the start of the Service CIDR (" + few(services.Ranges) +
			"). Choose an address in that range that no Service uses."
	case services.NotListed:
		return fmt.Sprintf("The ClusterIP for the in-cluster DNS server. quorate had no permission to list Services. Check that this "+
			"address is free: kubectl get services -A | grep -wF %s", n.nameServer[0])
	case services.Assumed:
		return "The ClusterIP for the in-cluster DNS server. The Service CIDR is unknown, so a free address near the API server's " +
			"ClusterIP was chosen."
	}
	return fmt.Sprintf("The ClusterIP for the in-cluster DNS server: a free address in the part of the Service CIDR (%s) that "+
		"Kubernetes allocates last.", few(ranges))
}

// hasFamily also returns true if the pod CIDRs are unknown.
func (b *builder) hasFamily(n network, r netip.Prefix) bool {
	return len(n.pods) == 0 || slices.ContainsFunc(n.pods, func(p netip.Prefix) bool { return p.Addr().Is4() == r.Addr().Is4() })
}

func few(ranges []netip.Prefix) string {
	texts := rangeTexts(ranges)
	if len(texts) > 4 {
		texts = append(texts[:4], fmt.Sprintf("and %d more", len(texts)-4))
	}
	return strings.Join(texts, ", ")
}

func rangeTexts(ranges []netip.Prefix) []string {
	out := make([]string, len(ranges))
	for i, r := range ranges {
		out[i] = r.String()
	}
	return out
}

// writeNetwork writes a cluster's podCIDRs and dnsServers.
func (b *builder) writeNetwork(w *page, f Found) {
	n := f.network
	w.comment(10, n.comments[0])
	if len(n.pods) > 0 {
		w.linef("          podCIDRs: %s", list(b.ordered(f, rangeTexts(n.pods))))
	}
	w.comment(10, n.comments[1])
	if len(n.nameServer) > 0 {
		var texts []string
		for _, addr := range n.nameServer {
			texts = append(texts, addr.String())
		}
		w.linef("          dnsServers: %s", list(texts))
	}
}

func (b *builder) ordered(f Found, ranges []string) []string {
	services := f.facts.Services
	if services == nil || len(services.Ranges) == 0 || services.Ranges[0].Addr().Is4() {
		return ranges
	}
	six := func(text string) bool { return strings.Contains(text, ":") }
	slices.SortStableFunc(ranges, func(x, y string) int {
		switch {
		case six(x) == six(y):
			return 0
		case six(x):
			return -1
		}
		return 1
	})
	return ranges
}
