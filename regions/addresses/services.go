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
const leastKept, partKept, mostKept = 16, 16, 256

// 10.96.0.53 and fd00:96::53 are easy to recognise as DNS servers.
const favourite4, favourite6 = 53, 0x53

// Free returns an unallocated address in the static band of a range. If the named Service already has an address in the range, it returns
// that, so the result is stable. It skips .1 (API server) and .10 (cluster DNS).
func (s Services) Free(within netip.Prefix, service string) (netip.Addr, bool) {
	for addr, holder := range s.Taken {
		if holder == service && within.Contains(addr) {
			return addr, true
		}
	}
	favourite := favourite4
	if within.Addr().Is6() {
		favourite = favourite6
	}
	kept := kept(within)
	order := make([]int, 0, kept)
	for n := 11; n < kept; n++ {
		order = append(order, n)
	}
	if at := slices.Index(order, favourite); at > 0 {
		order = slices.Concat(order[at:], order[:at])
	}
	for _, n := range append(order, 2, 3, 4, 5, 6, 7, 8, 9) {
		if addr := plus(within, n); s.Taken[addr] == "" && within.Contains(addr) && within.Contains(addr.Next()) {
			return addr, true
		}
	}
	return netip.Addr{}, false
}

func kept(within netip.Prefix) int {
	free := within.Addr().BitLen() - within.Bits()
	if free >= 12 { // at least 4096 addresses
		return mostKept
	}
	return max(leastKept, 1<<free/partKept)
}

// plus requires n < 256.
func plus(within netip.Prefix, n int) netip.Addr {
	bytes := within.Masked().Addr().AsSlice()
	bytes[len(bytes)-1] += byte(n)
	addr, _ := netip.AddrFromSlice(bytes)
	return addr
}

// Around returns the smallest possible Service CIDR. The API server's ClusterIP is its first address, it has at least 16 addresses, and
// it contains all ClusterIPs of that family.
func Around(apiServer netip.Addr, taken map[netip.Addr]string) netip.Prefix {
	out := netip.PrefixFrom(apiServer, apiServer.BitLen()-4).Masked()
	for addr := range taken {
		for addr.BitLen() == apiServer.BitLen() && !out.Contains(addr) {
			out = netip.PrefixFrom(apiServer, out.Bits()-1).Masked()
		}
	}
	return out
}
