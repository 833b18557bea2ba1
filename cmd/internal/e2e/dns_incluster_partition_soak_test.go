//go:build soak

package e2e

import (
	"context"
	"net"
	"net/url"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/dns/dnstest/servers"
)

// The DNS server detects a network that silently drops packets within 15 seconds, and keeps its last known records. It serves a change
// from that period within 5 seconds after the partition heals.
func TestInClusterDNSDuringNetworkPartition(t *testing.T) {
	t.Parallel()
	in := newInClusterDNSServer(t, "apart", 13)
	in.writeEndpointSlice("use1", "apart-1", "10.245.0.7")
	w := in.connectThroughBlackholeProxy("use1")
	in.startServer()
	in.waitForAnswer("apart-1.use1", "NOERROR [10.245.0.7]")
	w.startPartition()
	began := time.Now()
	in.process.WaitForOutput(t, "cannot watch cluster", "cluster=use1")
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("the partition was noticed after %v", took)
	} else {
		t.Logf("the partition was noticed after %v", took)
	}
	in.writeEndpointSlice("use1", "apart-1", "10.245.0.8")
	in.waitForAnswer("apart-1.use1", "NOERROR [10.245.0.7]")
	w.healPartition()
	began = time.Now()
	in.waitForAnswer("apart-1.use1", "NOERROR [10.245.0.8]")
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("recovery took %v after the partition healed", took)
	} else {
		t.Logf("recovery took %v after the partition healed", took)
	}
}

// blackholeProxy is a TCP proxy to an API server that can simulate a network partition by discarding all traffic.
type blackholeProxy struct {
	t               *testing.T
	address, target string

	mu          sync.Mutex
	partitioned chan struct{} // closed during a partition
	listener    net.Listener
}

// connectThroughBlackholeProxy issues credentials with which the DNS server reaches another cluster through a new proxy.
func (in *inClusterDNSServer) connectThroughBlackholeProxy(cluster string) *blackholeProxy {
	in.t.Helper()
	all, err := clientcmd.LoadFromFile(in.sandbox.kubeconfig)
	if err != nil {
		in.t.Fatal(err)
	}
	server, err := url.Parse(all.Clusters[all.Contexts[cluster].Cluster].Server)
	if err != nil {
		in.t.Fatal(err)
	}
	w := newBlackholeProxy(in.t, server.Host)
	in.issueCredentials(cluster, "https://"+w.address)
	return w
}

func newBlackholeProxy(t *testing.T, target string) *blackholeProxy {
	w := &blackholeProxy{t: t, address: servers.FreeAddress(t), target: target, partitioned: make(chan struct{})}
	w.startListening()
	t.Cleanup(func() { _ = w.listener.Close() })
	return w
}

func (w *blackholeProxy) startListening() {
	w.t.Helper()
	var err error
	if w.listener, err = net.Listen("tcp", w.address); err != nil {
		w.t.Fatal(err)
	}
	w.address = w.listener.Addr().String()
	go w.acceptConnections(w.listener, w.partitioned)
}

func (w *blackholeProxy) acceptConnections(listener net.Listener, partitioned <-chan struct{}) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := (&net.Dialer{}).DialContext(w.t.Context(), "tcp", w.target)
		if err != nil {
			_ = client.Close()
			continue
		}
		context.AfterFunc(w.t.Context(), func() { _ = client.Close(); _ = server.Close() })
		go copyUntilPartitioned(client, server, partitioned)
		go copyUntilPartitioned(server, client, partitioned)
	}
}

// copyUntilPartitioned keeps reading after the partition starts, and discards the data.
func copyUntilPartitioned(from, to net.Conn, partitioned <-chan struct{}) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		select {
		case <-partitioned:
			if err != nil {
				return
			}
			continue
		default:
		}
		if n > 0 {
			_, _ = to.Write(buffer[:n])
		}
		if err != nil {
			_ = to.Close()
			return
		}
	}
}

// startPartition discards all traffic on existing connections, and stops accepting new ones.
func (w *blackholeProxy) startPartition() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.partitioned)
	_ = w.listener.Close()
}

// healPartition accepts new connections again. Connections from before the partition stay dead.
func (w *blackholeProxy) healPartition() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partitioned = make(chan struct{})
	w.startListening()
}
