package serve_test

import (
	"net"
	"runtime"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns/serve"
)

// By default the kernel picks the source address by route, and clients ignore replies from another address.
func TestWildcardListenerRepliesFromQueriedAddress(t *testing.T) {
	ipv4 := []string{"127.0.0.1"}
	if runtime.GOOS == "linux" { // other systems assign only one IPv4 address to the loopback interface
		ipv4 = append(ipv4, "127.0.0.2")
	}
	for listen, hosts := range map[string][]string{
		"0.0.0.0:0": ipv4,
		"[::]:0":    append([]string{"::1"}, ipv4...),
	} {
		t.Run(listen, func(t *testing.T) {
			_, address := startServerAt(t, listen, serve.Config{Topology: bankTopology()})
			_, port, _ := net.SplitHostPort(address)
			for _, host := range hosts {
				for _, network := range []string{"udp", "tcp"} {
					client := mdns.Client{Net: network, Timeout: 5 * time.Second} // a connected socket ignores other senders
					reply, _, err := client.Exchange(newQuery(zoneOrigin, mdns.TypeSOA), net.JoinHostPort(host, port))
					if err != nil || len(reply.Answer) != 1 {
						t.Errorf("%s over %s: %v, %v", host, network, reply, err)
					}
				}
			}
		})
	}
}
