package addresses

import (
	"net/netip"
)

// Deprecated: Use [InferServiceCIDR].
func Around(apiServer netip.Addr, taken map[netip.Addr]string) netip.Prefix {
	return InferServiceCIDR(apiServer, taken)
}

// Deprecated: Use [SourceClusterCIDR].
const Named = SourceClusterCIDR

// Deprecated: Use [OutsideRanges].
func Outside(ranges []netip.Prefix, all []netip.Addr) []netip.Addr { return OutsideRanges(ranges, all) }

// Deprecated: Use [SourceNodeCIDRs].
const PerNode = SourceNodeCIDRs

// Deprecated: Use [Pods.InferCIDRs].
func (p Pods) Ranges(others []netip.Prefix) ([]netip.Prefix, Source) { return p.InferCIDRs(others) }

// Deprecated: Use [Pods.UsedRanges].
func (p Pods) Used() UsedRanges { return p.UsedRanges() }

// Deprecated: Use [SourcePodIPs].
const Seen = SourcePodIPs

// Deprecated: Use [Services.FindFreeIP].
func (s Services) Free(cidr netip.Prefix, service string) (netip.Addr, bool) {
	return s.FindFreeIP(cidr, service)
}

// Deprecated: Use [SharedRange].
func Share(a, b UsedRanges) (netip.Prefix, bool, bool) { return SharedRange(a, b) }

// Deprecated: Use [SourceUnknown].
const Unknown = SourceUnknown

// Deprecated: Use [UsedRanges].
type Used = UsedRanges
