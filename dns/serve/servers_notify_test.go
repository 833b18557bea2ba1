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

// BIND acknowledges and then forgets a NOTIFY that arrives during a failing transfer. Its own retry takes a minute or more for a new
// zone, so the NOTIFY is resent until it transfers.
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
	// The transfer fails because a cluster is unsynced. Delay that reply until after the NOTIFY that follows the sync.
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

// The state is lost after serials ran ahead of the clock, so the secondaries ignore changes.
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

// relayPackets forwards datagrams and calls replied after each reply. It returns its listen address.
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
				return // the test has ended
			}
			if n = exchangePacket(to, buffer, n); n > 0 {
				_, _ = conn.WriteTo(buffer[:n], from)
				replied()
			}
		}
	}()
	return conn.LocalAddr().String()
}

// exchangePacket sends a datagram and reads the reply into the same buffer. It returns 0 if there is no reply.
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

// relayStreams forwards connections, and delays the first reply on each until beforeReply returns.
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
				return // the test has ended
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
