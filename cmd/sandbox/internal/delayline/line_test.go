package delayline

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const hostA, hostB, hostC = "198.18.0.17", "198.18.0.33", "198.18.0.49"

func newDirection(from, to string, delay time.Duration, bandwidth state.Bandwidth) hosts.LinkDirection {
	prefix := func(host string) netip.Prefix {
		address := netip.MustParseAddr(host)
		return netip.PrefixFrom(address, address.BitLen())
	}
	flow := hosts.Flow{Source: prefix(from), Destination: prefix(to)}
	return hosts.LinkDirection{From: from, To: to, Flows: []hosts.Flow{flow}, Delay: delay, Bandwidth: bandwidth}
}

// newFrame returns an Ethernet frame of 10,000 bits, with id as its last byte.
func newFrame(from, to string, id byte) []byte {
	frame := make([]byte, virtioHeaderSize+1250)
	addresses := append(netip.MustParseAddr(from).AsSlice(), netip.MustParseAddr(to).AsSlice()...)
	etherType, offset := []byte{0x08, 0x00}, 12
	if len(addresses) > 8 {
		etherType, offset = []byte{0x86, 0xdd}, 8
	}
	copy(frame[virtioHeaderSize+12:], etherType)
	copy(frame[virtioHeaderSize+ethernetHeaderSize+offset:], addresses)
	frame[len(frame)-1] = id
	return frame
}

// assertDeliveries runs a scenario in virtual time, and compares the delivered frames, each as ID@TIME.
func assertDeliveries(t *testing.T, scenario func(receive func([]byte), configure func(...hosts.LinkDirection)), want ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var got []string
		start := time.Now()
		l := &line{queues: map[[2]string]*queue{}, send: func(frame []byte) {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, fmt.Sprintf("%d@%s", frame[len(frame)-1], time.Since(start)))
		}}
		scenario(l.receive, func(directions ...hosts.LinkDirection) { l.configure(t.Context(), directions) })
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if !slices.Equal(got, want) {
			t.Errorf("delivered %v, want %v", got, want)
		}
	})
}

func TestEachPairHasItsOwnDelay(t *testing.T) {
	assertDeliveries(t, func(receive func([]byte), configure func(...hosts.LinkDirection)) {
		configure(newDirection(hostA, hostB, 40*time.Millisecond, 0), newDirection(hostA, hostC, 10*time.Millisecond, 0),
			newDirection("2001:db8::1", "2001:db8::2", 50*time.Millisecond, 0))
		receive(newFrame(hostA, hostB, 1))
		receive(newFrame(hostA, hostC, 2))
		receive(newFrame("2001:db8::1", "2001:db8::2", 3))
	}, "2@10ms", "1@40ms", "3@50ms")
}

func TestBandwidthLimitSpacesFramesAndDropsWhenBufferIsFull(t *testing.T) {
	assertDeliveries(t, func(receive func([]byte), configure func(...hosts.LinkDirection)) {
		configure(newDirection(hostA, hostB, 5*time.Millisecond, 250_000)) // 40 ms for each frame
		for id := range byte(5) {
			receive(newFrame(hostA, hostB, id))
		}
		time.Sleep(time.Second) // An idle link earns no burst.
		receive(newFrame(hostA, hostB, 5))
	}, "0@45ms", "1@85ms", "2@125ms", "5@1.045s")
}

func TestChangingOrRemovingLinkKeepsOrder(t *testing.T) {
	assertDeliveries(t, func(receive func([]byte), configure func(...hosts.LinkDirection)) {
		configure(newDirection(hostA, hostB, 40*time.Millisecond, 0))
		receive(newFrame(hostA, hostB, 1))
		configure(newDirection(hostA, hostB, time.Millisecond, 0))
		receive(newFrame(hostA, hostB, 2))
		configure()
		time.Sleep(time.Second)
		receive(newFrame(hostA, hostB, 3))
	}, "1@40ms", "2@40ms", "3@1s")
}

func TestForeignAndTruncatedFramesAreIgnored(t *testing.T) {
	assertDeliveries(t, func(receive func([]byte), configure func(...hosts.LinkDirection)) {
		configure(newDirection(hostA, hostB, 0, 0))
		receive(newFrame(hostA, hostC, 1))
		for size := range virtioHeaderSize + ethernetHeaderSize + 20 {
			receive(newFrame(hostA, hostB, 2)[:size])
		}
		receive(newFrame(hostA, hostB, 3))
	}, "3@0s")
}
