package serve_test

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/serve"
)

// TestNotifyDuringARefreshThatFails: BIND acknowledges a NOTIFY that comes while a transfer of its own is failing, and
// forgets it. It would come back after a retry time of its own, a minute or more for a new zone. So it is told again
// until it comes.
func TestNotifyDuringARefreshThatFails(t *testing.T) {
	servers.Needed(t)
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	use1.put(t, "slice", slicePod("bank-0", "a", "10.1.0.1"))
	euw1.down.Store(true)
	secondary, told := servers.FreeAddress(t), make(chan struct{}, 1000)
	notified := relayPackets(t, servers.FreeAddress(t), secondary, func() { told <- struct{}{} })
	p := &primary{address: servers.FreeAddress(t), partly: true, config: serve.Config{
		Topology: bank(), Sources: []serve.Source{use1.source(), euw1.source()}, Now: time.Now,
		Transfers: serve.Transfers{AllowPrefixes: loopback, NotifyTo: []serve.NotifyTarget{{Address: notified}}},
	}}
	p.start(t)
	t.Cleanup(func() { p.end() })
	waitFor(t, "a cluster is read", func() bool { return p.server.Synced("use1") })

	var once sync.Once
	between := servers.FreeAddress(t)
	// it is refused, since not every cluster was read, and hears so after the NOTIFY that all were
	relayStreams(t, between, p.address, func() {
		once.Do(func() {
			euw1.down.Store(false)
			<-told
		})
	})
	relayPackets(t, between, p.address, func() {})
	servers.Secondary(t, servers.BIND, between, origin, servers.Following{Address: secondary, Extra: quickRefresh[servers.BIND]})
	follows(t, p, secondary, "10.1.0.1", 10*time.Second)
}

// TestSecondaryIsAhead: a state was lost whose serials had run ahead of the clock. The secondaries take no change, and the log says so.
func TestSecondaryIsAhead(t *testing.T) {
	servers.Needed(t)
	for _, kind := range []servers.Kind{servers.BIND, servers.Knot, servers.NSD} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			use1, log := newCluster(t, "use1"), &sharedLog{}
			use1.put(t, "slice", slicePod("bank-0", "a", "10.1.0.1"))
			topology, secondary := bank(), servers.FreeAddress(t)
			topology.Spec.Regions = topology.Spec.Regions[:1]
			p := &primary{address: servers.FreeAddress(t), config: serve.Config{
				Topology: topology, Sources: []serve.Source{use1.source()}, Now: func() time.Time { return time.Now().Add(time.Hour) },
				Transfers: serve.Transfers{AllowPrefixes: loopback, NotifyTo: []serve.NotifyTarget{{Address: secondary}}},
			}}
			p.start(t)
			t.Cleanup(func() { p.end() })
			servers.Secondary(t, kind, p.address, origin, servers.Following{Address: secondary, Extra: quickRefresh[kind]})
			follows(t, p, secondary, "10.1.0.1", 20*time.Second)
			p.end()
			p.config.Now, p.config.Log = time.Now, log.logger()
			p.start(t)
			for deadline := time.Now().Add(time.Minute); !log.says(" passed="); time.Sleep(10 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("missing from the log:\n%s", log)
				}
			}
		})
	}
}

// relayPackets passes each packet on and its reply back, and tells that it did. It gives the address where it listens.
func relayPackets(t *testing.T, listen, to string, replied func()) string {
	t.Helper()
	conn, err := net.ListenPacket("udp", listen)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		buffer := make([]byte, 64<<10)
		for {
			n, from, err := conn.ReadFrom(buffer)
			if err != nil {
				return // the test ends
			}
			if n = exchangePacket(to, buffer, n); n > 0 {
				_, _ = conn.WriteTo(buffer[:n], from)
				replied()
			}
		}
	}()
	return conn.LocalAddr().String()
}

// exchangePacket sends a packet and reads its reply into the same buffer; 0 where there is none.
func exchangePacket(to string, buffer []byte, n int) int {
	conn, err := net.Dial("udp", to)
	if err != nil {
		return 0
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := conn.Write(buffer[:n]); err != nil {
		return 0
	}
	n, _ = conn.Read(buffer)
	return n
}

// relayStreams passes connections on; what comes back is held until before returns.
func relayStreams(t *testing.T, listen, to string, before func()) {
	t.Helper()
	listener, err := net.Listen("tcp", listen)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // the test ends
			}
			go relayStream(conn, to, before)
		}
	}()
}

func relayStream(conn net.Conn, to string, before func()) {
	defer func() { _ = conn.Close() }()
	beyond, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer func() { _ = beyond.Close() }()
	go func() { _, _ = io.Copy(beyond, conn) }()
	first := make([]byte, 64<<10)
	n, err := beyond.Read(first)
	if err != nil {
		return
	}
	before()
	if _, err := conn.Write(first[:n]); err == nil {
		_, _ = io.Copy(conn, beyond)
	}
}
