package servers

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
)

// freeAddress returns a port that is free for UDP and TCP. It is below the ephemeral range (32768 and up), so no client connection takes
// it before the server starts.
func freeAddress(host string) (netip.AddrPort, error) {
	for range 100 {
		a := netip.AddrPortFrom(netip.MustParseAddr(host), uint16(10000+rand.IntN(22000)))
		udp, err := net.ListenPacket("udp", a.String())
		if err != nil {
			continue
		}
		tcp, err := net.Listen("tcp", a.String())
		_ = udp.Close()
		if err != nil {
			continue
		}
		_ = tcp.Close()
		return a, nil
	}
	return netip.AddrPort{}, fmt.Errorf("no free port of %s was found in 100 tries", host)
}
