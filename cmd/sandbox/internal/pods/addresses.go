package pods

import (
	"fmt"
	"net/netip"
)

// Addresses allocates the pod IPs of one cluster sequentially, so that an address is reused only after the range is exhausted. It is not
// safe for concurrent use.
type Addresses struct {
	prefix netip.Prefix
	last   netip.Addr
	used   map[netip.Addr]bool
}

// NewAddresses returns an allocator for cidr that continues after last, which may be the zero value.
func NewAddresses(cidr string, last netip.Addr) (*Addresses, error) {
	prefix, err := netip.ParsePrefix(cidr)
	if err != nil {
		return nil, fmt.Errorf("pod CIDR %q: %w", cidr, err)
	}
	if !last.IsValid() || !prefix.Contains(last) {
		last = prefix.Masked().Addr()
	}
	return &Addresses{prefix: prefix.Masked(), last: last, used: map[netip.Addr]bool{}}, nil
}

// Last returns the most recently allocated address, after which a restarted simulator continues.
func (a *Addresses) Last() netip.Addr { return a.last }

// Use records that a pod already has the address.
func (a *Addresses) Use(address netip.Addr) {
	if a.prefix.Contains(address) {
		a.used[address] = true
	}
}

// Free frees an address. It is not reused until the allocator wraps around.
func (a *Addresses) Free(address netip.Addr) { delete(a.used, address) }

// Next returns the next free address. It never returns the first or last address of the CIDR.
func (a *Addresses) Next() (netip.Addr, error) {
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
