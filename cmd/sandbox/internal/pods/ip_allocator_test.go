package pods

import (
	"net/netip"
	"testing"

	"pgregory.net/rapid"
)

// The allocator must match a brute-force model: the first free address after the last one, wrapping around.
func TestIPAllocatorWrapsAround(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		allocator, err := NewIPAllocator("10.1.2.0/28", netip.Addr{})
		if err != nil {
			t.Fatal(err)
		}
		const usable = 14
		last, inUse := 0, map[int]bool{}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			if host := rapid.IntRange(1, 2*usable).Draw(t, "free"); inUse[host] {
				allocator.Release(nthHostIP(host))
				delete(inUse, host)
				continue
			}
			want := 0
			for ahead := 1; ahead <= usable && want == 0; ahead++ {
				if host := (last+ahead-1)%usable + 1; !inUse[host] {
					want = host
				}
			}
			got, err := allocator.AllocateNext()
			if (err == nil) != (want != 0) || (err == nil && got != nthHostIP(want)) {
				t.Fatalf("after %s came %s, %v; want host %d", nthHostIP(last), got, err, want)
			}
			if want != 0 {
				last, inUse[want] = want, true
			}
		}
	})
}

func nthHostIP(host int) netip.Addr { return netip.AddrFrom4([4]byte{10, 1, 2, byte(host)}) }

func TestIPAllocatorResumesAfterLastAddress(t *testing.T) {
	allocator, err := NewIPAllocator("10.1.0.0/16", netip.MustParseAddr("10.1.0.255"))
	if err != nil {
		t.Fatal(err)
	}
	allocator.MarkUsed(netip.MustParseAddr("10.1.1.0"))
	address, err := allocator.AllocateNext()
	if err != nil || address.String() != "10.1.1.1" {
		t.Fatalf("after 10.1.0.255, with 10.1.1.0 in use, came %s, %v", address, err)
	}
	if allocator.LastAllocated() != address {
		t.Fatalf("the last address is %s, not %s", allocator.LastAllocated(), address)
	}
}

func TestIPAllocatorRejectsInvalidCIDR(t *testing.T) {
	if _, err := NewIPAllocator("10.1.0.0", netip.Addr{}); err == nil {
		t.Fatal("a network without a prefix length was accepted")
	}
}
