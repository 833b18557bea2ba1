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
func TestNotifyIsResentAfterFailedBINDRefresh(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.1"))
	euw1.down.Store(true)
	secondary, acknowledged := servers.FreeAddress(t), make(chan struct{}, 1000)
	notified := startUDPProxy(t, servers.FreeAddress(t), secondary, func() { acknowledged <- struct{}{} })
	p := &restartablePrimary{address: servers.FreeAddress(t), skipWaitForSync: true, config: serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, Now: time.Now,
		Transfers: serve.Transfers{AllowPrefixes: loopbackPrefixes, NotifyTo: []serve.NotifyTarget{{Address: notified}}},
	}}
	p.start(t)
	t.Cleanup(func() { p.stop() })
	waitForCondition(t, "a cluster is read", func() bool { return p.server.Synced("use1") })

	var once sync.Once
	proxy := servers.FreeAddress(t)
	// The transfer fails because a cluster is unsynced. Delay that reply until after the NOTIFY that follows the sync.
	startTCPProxy(t, proxy, p.address, func() {
		once.Do(func() {
			euw1.down.Store(false)
			<-acknowledged
		})
	})
	startUDPProxy(t, proxy, p.address, func() {})
	servers.StartSecondary(t, servers.BIND, proxy, zoneOrigin, servers.DownstreamConfig{
		Address: secondary,
		Extra:   fastRefreshOptions[servers.BIND],
	})
	waitForSecondarySync(t, p, secondary, "10.1.0.1", 10*time.Second)
}

// The state is lost after serials ran ahead of the clock, so the secondaries ignore changes.
func TestWarnsWhenRealSecondarySerialIsAhead(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	for _, kind := range []servers.Kind{servers.BIND, servers.Knot, servers.NSD} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			use1, log := newFakeCluster(t, "use1"), &capturedLog{}
			use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.1"))
			topology, secondary := bankTopology(), servers.FreeAddress(t)
			topology.Spec.Regions = topology.Spec.Regions[:1]
			p := &restartablePrimary{address: servers.FreeAddress(t), config: serve.Config{
				Topology: topology, Sources: []serve.Source{use1.asSource()}, Now: func() time.Time { return time.Now().Add(time.Hour) },
				Transfers: serve.Transfers{AllowPrefixes: loopbackPrefixes, NotifyTo: []serve.NotifyTarget{{Address: secondary}}},
			}}
			p.start(t)
			t.Cleanup(func() { p.stop() })
			servers.StartSecondary(t, kind, p.address, zoneOrigin, servers.DownstreamConfig{
				Address: secondary,
				Extra:   fastRefreshOptions[kind],
			})
			waitForSecondarySync(t, p, secondary, "10.1.0.1", 20*time.Second)
			p.stop()
			p.config.Now, p.config.Log = time.Now, log.logger()
			p.start(t)
			for deadline := time.Now().Add(time.Minute); !log.contains(" passed="); time.Sleep(10 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("missing from the log:\n%s", log)
				}
			}
		})
	}
}

// startUDPProxy forwards datagrams and calls replied after each reply. It returns its listen address.
func startUDPProxy(t *testing.T, listen, to string, replied func()) string {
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
			if n = exchangeUDP(to, buffer, n); n > 0 {
				_, _ = conn.WriteTo(buffer[:n], from)
				replied()
			}
		}
	}()
	return conn.LocalAddr().String()
}

// exchangeUDP sends a datagram and reads the reply into the same buffer. It returns 0 if there is no reply.
func exchangeUDP(to string, buffer []byte, n int) int {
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

// startTCPProxy forwards connections, and delays the first reply on each until beforeReply returns.
func startTCPProxy(t *testing.T, listen, to string, beforeReply func()) {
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
			go proxyTCPConnection(conn, to, beforeReply)
		}
	}()
}

func proxyTCPConnection(conn net.Conn, to string, beforeReply func()) {
	defer func() { _ = conn.Close() }()
	upstream, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer func() { _ = upstream.Close() }()
	go func() { _, _ = io.Copy(upstream, conn) }()
	first := make([]byte, 64<<10)
	n, err := upstream.Read(first)
	if err != nil {
		return
	}
	beforeReply()
	if _, err := conn.Write(first[:n]); err == nil {
		_, _ = io.Copy(conn, upstream)
	}
}
