package pods

import (
	"fmt"
	"net/netip"
)

// IPAllocator allocates the pod IPs of one cluster sequentially, so that an address is reused only after the range is exhausted. It is not
// safe for concurrent use.
type IPAllocator struct {
	prefix netip.Prefix
	last   netip.Addr
	used   map[netip.Addr]bool
}

// NewIPAllocator returns an allocator for cidr that continues after last, which may be the zero value.
func NewIPAllocator(cidr string, last netip.Addr) (*IPAllocator, error) {
	prefix, err := netip.ParsePrefix(cidr)
	if err != nil {
		return nil, fmt.Errorf("pod CIDR %q: %w", cidr, err)
	}
	if !last.IsValid() || !prefix.Contains(last) {
		last = prefix.Masked().Addr()
	}
	return &IPAllocator{prefix: prefix.Masked(), last: last, used: map[netip.Addr]bool{}}, nil
}

// LastAllocated returns the most recently allocated address, after which a restarted simulator continues.
func (a *IPAllocator) LastAllocated() netip.Addr { return a.last }

// MarkUsed records that a pod already has the address.
func (a *IPAllocator) MarkUsed(address netip.Addr) {
	if a.prefix.Contains(address) {
		a.used[address] = true
	}
}

// Release frees an address. It is not reused until the allocator wraps around.
func (a *IPAllocator) Release(address netip.Addr) { delete(a.used, address) }

// AllocateNext returns the next free address. It never returns the first or last address of the CIDR.
func (a *IPAllocator) AllocateNext() (netip.Addr, error) {
	first := a.prefix.Addr()
	address := a.last
	for wrapped := false; ; {
		address = address.Next()
		if !a.prefix.Contains(address) || !a.prefix.Contains(address.Next()) {
			if wrapped {
				return netip.Addr{}, fmt.Errorf("pod CIDR %s has no free addresses", a.prefix)
			}
			wrapped = true
			address = first
			continue
		}
		if !a.used[address] {
			a.used[address] = true
			a.last = address
			return address, nil
		}
	}
}
