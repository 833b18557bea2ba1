package addresses

import (
	"net/netip"
	"slices"
)

// Services holds what was observed about a cluster's Service addresses.
type Services struct {
	// Ranges lists the Service CIDRs, with the primary IP family first.
	Ranges []netip.Prefix
	// Assumed is set if Ranges comes from InferServiceCIDR, so the real ranges may be larger.
	Assumed bool
	// Taken maps each allocated ClusterIP to its Service, as namespace/name.
	Taken map[netip.Addr]string
	// NotListed is set if listing Services was forbidden, so Taken is incomplete.
	NotListed bool
}

// The API server allocates from the upper part of a range first, leaving min(max(16, size/16), 256) addresses for static assignment
// (KEP-3070, "Reserve Service IP Ranges For Dynamic and Static IP Allocation").
const staticBandMin, staticBandDivisor, staticBandMax = 16, 16, 256

// 10.96.0.53 and fd00:96::53 are easy to recognise as DNS servers.
const preferredOffsetIPv4, preferredOffsetIPv6 = 53, 0x53

// FindFreeIP returns an unallocated address in the static band of a range. If the named Service already has an address in the range, it
// returns that, so the result is stable. It skips .1 (API server) and .10 (cluster DNS).
func (s Services) FindFreeIP(cidr netip.Prefix, service string) (netip.Addr, bool) {
	for addr, holder := range s.Taken {
		if holder == service && cidr.Contains(addr) {
			return addr, true
		}
	}
	preferred := preferredOffsetIPv4
	if cidr.Addr().Is6() {
		preferred = preferredOffsetIPv6
	}
	bandSize := staticBandSize(cidr)
	order := make([]int, 0, bandSize)
	for n := 11; n < bandSize; n++ {
		order = append(order, n)
	}
	if at := slices.Index(order, preferred); at > 0 {
		order = slices.Concat(order[at:], order[:at])
	}
	for _, n := range append(order, 2, 3, 4, 5, 6, 7, 8, 9) {
		if addr := addressAtOffset(cidr, n); s.Taken[addr] == "" && cidr.Contains(addr) && cidr.Contains(addr.Next()) {
			return addr, true
		}
	}
	return netip.Addr{}, false
}

func staticBandSize(cidr netip.Prefix) int {
	hostBits := cidr.Addr().BitLen() - cidr.Bits()
	if hostBits >= 12 { // at least 4096 addresses
		return staticBandMax
	}
	return max(staticBandMin, 1<<hostBits/staticBandDivisor)
}

// addressAtOffset requires n < 256.
func addressAtOffset(cidr netip.Prefix, n int) netip.Addr {
	bytes := cidr.Masked().Addr().AsSlice()
	bytes[len(bytes)-1] += byte(n)
	addr, _ := netip.AddrFromSlice(bytes)
	return addr
}

// InferServiceCIDR returns the smallest possible Service CIDR. The API server's ClusterIP is its first address, it has at least 16
// addresses, and it contains all ClusterIPs of that family.
func InferServiceCIDR(apiServer netip.Addr, taken map[netip.Addr]string) netip.Prefix {
	out := netip.PrefixFrom(apiServer, apiServer.BitLen()-4).Masked()
	for addr := range taken {
		for addr.BitLen() == apiServer.BitLen() && !out.Contains(addr) {
			out = netip.PrefixFrom(apiServer, out.Bits()-1).Masked()
		}
	}
	return out
}
