// Package addresses infers a cluster's pod and Service CIDRs from its observed state. No Kubernetes API reports the whole pod range, and
// every CNI plugin allocates differently. Start with Pods.InferCIDRs and Services.FindFreeIP.
package addresses

import (
	"net/netip"
	"slices"
)

// Pods holds what was observed about a cluster's pod addresses.
type Pods struct {
	// Seen lists the sorted IPs of running pods, excluding host-network pods.
	Seen []netip.Addr
	// Nodes lists the nodes' spec.podCIDRs. Some CNI plugins do not set or use them.
	Nodes []netip.Prefix
	// Named lists the ranges in the flags of cluster components (kube-proxy's --cluster-cidr).
	Named []netip.Prefix
}

// Source is the evidence from which pod CIDRs were inferred.
type Source string

// The sources, most reliable first.
const (
	SourceClusterCIDR Source = "named"
	SourceNodeCIDRs   Source = "per-node"
	SourcePodIPs      Source = "seen"
	SourceUnknown     Source = ""
)

// The widest prefix within which addresses are grouped, and the narrowest prefix inferred from a pod IP. An AWS VPC block is at most /16
// (IPv6: /56), and most clusters give each node a /24 (/64).
const (
	widestPrefixIPv4, narrowestPrefixIPv4 = 16, 24
	widestPrefixIPv6, narrowestPrefixIPv6 = 56, 64
)

// UsedRanges holds the ranges that a cluster's pods currently use.
type UsedRanges struct {
	Ranges []netip.Prefix
	Source Source
	podIPs []netip.Addr
}

// UsedRanges returns the node CIDRs if they contain all pod IPs, and otherwise ranges around the pod IPs.
func (p Pods) UsedRanges() UsedRanges {
	out := UsedRanges{podIPs: p.Seen}
	switch {
	case len(p.Nodes) > 0 && containsAll(p.Nodes, p.Seen):
		out.Ranges, out.Source = Merge(p.Nodes), SourceNodeCIDRs
	case len(p.Seen) > 0:
		for _, group := range groupNearbyPrefixes(hostPrefixes(p.Seen)) {
			_, narrowest := prefixLengthBounds(group[0].Addr())
			out.Ranges = append(out.Ranges, coveringPrefix(group, narrowest))
		}
		out.Source = SourcePodIPs
	}
	return out
}

// InferCIDRs returns a few ranges that cover the current pods and probably future ones, assuming that new nodes get adjacent ranges. It
// avoids widening them into others.
func (p Pods) InferCIDRs(others []netip.Prefix) ([]netip.Prefix, Source) {
	used := p.UsedRanges()
	if len(p.Named) > 0 && containsAll(p.Named, p.Seen) && !overlapsAny(p.Named, others) {
		return Merge(p.Named), SourceClusterCIDR
	}
	var out []netip.Prefix
	for _, group := range groupNearbyPrefixes(used.Ranges) {
		widest, _ := prefixLengthBounds(group[0].Addr())
		smallest := coveringPrefix(group, 128)
		wide := smallest
		for bits := widest; bits <= smallest.Bits(); bits++ {
			if wide = netip.PrefixFrom(smallest.Addr(), bits).Masked(); !overlapsAny([]netip.Prefix{wide}, others) {
				break
			}
		}
		if overlapsAny([]netip.Prefix{wide}, others) {
			out = append(out, group...) // the ranges are interleaved with others
			continue
		}
		out = append(out, wide)
	}
	return Merge(out), used.Source
}

// Merge returns the fewest sorted ranges that cover the same addresses.
func Merge(ranges []netip.Prefix) []netip.Prefix {
	var out []netip.Prefix
	for _, r := range sortedPrefixes(ranges) {
		if n := len(out); n > 0 && out[n-1].Overlaps(r) {
			continue // the wider range sorts first
		}
		out = append(out, r)
		for len(out) > 1 {
			a, b := out[len(out)-2], out[len(out)-1]
			if a.Bits() != b.Bits() || a.Bits() == 0 || a.Addr().BitLen() != b.Addr().BitLen() {
				break
			}
			both := netip.PrefixFrom(a.Addr(), a.Bits()-1).Masked()
			if !both.Contains(b.Addr()) {
				break
			}
			out = append(out[:len(out)-2], both)
		}
	}
	return out
}

// Overlap returns the first range that both lists cover.
func Overlap(a, b []netip.Prefix) (netip.Prefix, bool) {
	for _, r := range a {
		if i := slices.IndexFunc(b, r.Overlaps); i >= 0 && b[i].Bits() > r.Bits() {
			return b[i], true // of two overlapping prefixes, one contains the other
		} else if i >= 0 {
			return r, true
		}
	}
	return netip.Prefix{}, false
}

// SharedRange returns a range that the pods of two clusters share. The overlap is certain if both have the same pod IP, or both run pods in
// their node CIDRs. Otherwise the ranges may be unused, or interleaved in one network.
func SharedRange(a, b UsedRanges) (shared netip.Prefix, certain, found bool) {
	if shared, found = Overlap(a.Ranges, b.Ranges); !found {
		return shared, false, false
	}
	for _, addr := range a.podIPs {
		if _, both := slices.BinarySearchFunc(b.podIPs, addr, netip.Addr.Compare); both {
			return netip.PrefixFrom(addr, addr.BitLen()), true, true
		}
	}
	return shared, a.Source == SourceNodeCIDRs && b.Source == SourceNodeCIDRs && len(a.podIPs) > 0 && len(b.podIPs) > 0, true
}

// OutsideRanges returns the addresses that are in none of the ranges.
func OutsideRanges(ranges []netip.Prefix, all []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(all), func(a netip.Addr) bool {
		return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(a) })
	})
}

func containsAll(ranges []netip.Prefix, all []netip.Addr) bool {
	return len(OutsideRanges(ranges, all)) == 0
}

func overlapsAny(a, b []netip.Prefix) bool {
	_, found := Overlap(a, b)
	return found
}

func prefixLengthBounds(a netip.Addr) (widest, narrowest int) {
	if a.Is4() {
		return widestPrefixIPv4, narrowestPrefixIPv4
	}
	return widestPrefixIPv6, narrowestPrefixIPv6
}

func hostPrefixes(all []netip.Addr) []netip.Prefix {
	out := make([]netip.Prefix, len(all))
	for i, a := range all {
		out[i] = netip.PrefixFrom(a, a.BitLen())
	}
	return out
}

// groupNearbyPrefixes sorts ranges and groups those within the same widest prefix.
func groupNearbyPrefixes(ranges []netip.Prefix) [][]netip.Prefix {
	var out [][]netip.Prefix
	for _, r := range sortedPrefixes(ranges) {
		if n := len(out); n > 0 {
			first := out[n-1][0].Addr()
			if widest, _ := prefixLengthBounds(first); netip.PrefixFrom(first, widest).Masked().Contains(r.Addr()) {
				out[n-1] = append(out[n-1], r)
				continue
			}
		}
		out = append(out, []netip.Prefix{r})
	}
	return out
}

// coveringPrefix returns the smallest prefix that contains a sorted group and is at least as wide as narrowest.
func coveringPrefix(group []netip.Prefix, narrowest int) netip.Prefix {
	bits := min(narrowest, group[0].Bits())
	for _, r := range group {
		bits = min(bits, r.Bits())
	}
	out := netip.PrefixFrom(group[0].Addr(), bits).Masked()
	for !out.Contains(group[len(group)-1].Addr()) {
		bits--
		out = netip.PrefixFrom(group[0].Addr(), bits).Masked()
	}
	return out
}

func sortedPrefixes(ranges []netip.Prefix) []netip.Prefix {
	out := make([]netip.Prefix, len(ranges))
	for i, r := range ranges {
		out[i] = r.Masked()
	}
	slices.SortFunc(out, netip.Prefix.Compare)
	return slices.Compact(out)
}
