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
	Named   Source = "named"
	PerNode Source = "per-node"
	Seen    Source = "seen"
	Unknown Source = ""
)

// The widest prefix within which addresses are grouped, and the narrowest prefix inferred from a pod IP. An AWS VPC block is at most /16
// (IPv6: /56), and most clusters give each node a /24 (/64).
const (
	widest4, narrowest4 = 16, 24
	widest6, narrowest6 = 56, 64
)

// Used holds the ranges that a cluster's pods currently use.
type Used struct {
	Ranges []netip.Prefix
	Source Source
	seen   []netip.Addr
}

// Used returns the node CIDRs if they contain all pod IPs, and otherwise ranges around the pod IPs.
func (p Pods) Used() Used {
	out := Used{seen: p.Seen}
	switch {
	case len(p.Nodes) > 0 && contain(p.Nodes, p.Seen):
		out.Ranges, out.Source = Merge(p.Nodes), PerNode
	case len(p.Seen) > 0:
		for _, group := range grouped(hosts(p.Seen)) {
			_, narrowest := bounds(group[0].Addr())
			out.Ranges = append(out.Ranges, cover(group, narrowest))
		}
		out.Source = Seen
	}
	return out
}

// Ranges returns a few ranges that cover the current pods and probably future ones, assuming that new nodes get adjacent ranges. It
// avoids widening them into others.
func (p Pods) Ranges(others []netip.Prefix) ([]netip.Prefix, Source) {
	used := p.Used()
	if len(p.Named) > 0 && contain(p.Named, p.Seen) && !overlapAny(p.Named, others) {
		return Merge(p.Named), Named
	}
	var out []netip.Prefix
	for _, group := range grouped(used.Ranges) {
		widest, _ := bounds(group[0].Addr())
		least := cover(group, 128)
		wide := least
		for bits := widest; bits <= least.Bits(); bits++ {
			if wide = netip.PrefixFrom(least.Addr(), bits).Masked(); !overlapAny([]netip.Prefix{wide}, others) {
				break
			}
		}
		if overlapAny([]netip.Prefix{wide}, others) {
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
	for _, r := range sorted(ranges) {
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

// Share returns a range that the pods of two clusters share. The overlap is certain if both have the same pod IP, or both run pods in
// their node CIDRs. Otherwise the ranges may be unused, or interleaved in one network.
func Share(a, b Used) (shared netip.Prefix, sure, found bool) {
	if shared, found = Overlap(a.Ranges, b.Ranges); !found {
		return shared, false, false
	}
	for _, addr := range a.seen {
		if _, both := slices.BinarySearchFunc(b.seen, addr, netip.Addr.Compare); both {
			return netip.PrefixFrom(addr, addr.BitLen()), true, true
		}
	}
	return shared, a.Source == PerNode && b.Source == PerNode && len(a.seen) > 0 && len(b.seen) > 0, true
}

// Outside returns the addresses that are in none of the ranges.
func Outside(ranges []netip.Prefix, all []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(all), func(a netip.Addr) bool {
		return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(a) })
	})
}

func contain(ranges []netip.Prefix, all []netip.Addr) bool { return len(Outside(ranges, all)) == 0 }

func overlapAny(a, b []netip.Prefix) bool {
	_, found := Overlap(a, b)
	return found
}

func bounds(a netip.Addr) (widest, narrowest int) {
	if a.Is4() {
		return widest4, narrowest4
	}
	return widest6, narrowest6
}

func hosts(all []netip.Addr) []netip.Prefix {
	out := make([]netip.Prefix, len(all))
	for i, a := range all {
		out[i] = netip.PrefixFrom(a, a.BitLen())
	}
	return out
}

// grouped sorts ranges and groups those within the same widest prefix.
func grouped(ranges []netip.Prefix) [][]netip.Prefix {
	var out [][]netip.Prefix
	for _, r := range sorted(ranges) {
		if n := len(out); n > 0 {
			first := out[n-1][0].Addr()
			if widest, _ := bounds(first); netip.PrefixFrom(first, widest).Masked().Contains(r.Addr()) {
				out[n-1] = append(out[n-1], r)
				continue
			}
		}
		out = append(out, []netip.Prefix{r})
	}
	return out
}

// cover returns the smallest prefix that contains a sorted group and is at least as wide as narrowest.
func cover(group []netip.Prefix, narrowest int) netip.Prefix {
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

func sorted(ranges []netip.Prefix) []netip.Prefix {
	out := make([]netip.Prefix, len(ranges))
	for i, r := range ranges {
		out[i] = r.Masked()
	}
	slices.SortFunc(out, netip.Prefix.Compare)
	return slices.Compact(out)
}
