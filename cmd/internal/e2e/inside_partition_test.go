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
func TestNameServerInPartition(t *testing.T) {
	t.Parallel()
	in := newInsider(t, "apart", 13)
	in.slice("use1", "apart-1", "10.245.0.7")
	w := in.wireTo("use1")
	in.run()
	in.answers("apart-1.use1", "NOERROR [10.245.0.7]")
	w.cut()
	began := time.Now()
	in.process.WaitFor(t, "cannot watch cluster", "cluster=use1")
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("the partition was noticed after %v", took)
	} else {
		t.Logf("the partition was noticed after %v", took)
	}
	in.slice("use1", "apart-1", "10.245.0.8")
	in.answers("apart-1.use1", "NOERROR [10.245.0.7]")
	w.heal()
	began = time.Now()
	in.answers("apart-1.use1", "NOERROR [10.245.0.8]")
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("recovery took %v after the partition healed", took)
	} else {
		t.Logf("recovery took %v after the partition healed", took)
	}
}

// wire is a TCP proxy to an API server that can simulate a network partition by discarding all traffic.
type wire struct {
	t               *testing.T
	address, target string

	mu       sync.Mutex
	severed  chan struct{} // closed during a partition
	listener net.Listener
}

// wireTo issues credentials with which the DNS server reaches another cluster through a new proxy.
func (in *insider) wireTo(cluster string) *wire {
	in.t.Helper()
	all, err := clientcmd.LoadFromFile(in.sandbox.kubeconfig)
	if err != nil {
		in.t.Fatal(err)
	}
	server, err := url.Parse(all.Clusters[all.Contexts[cluster].Cluster].Server)
	if err != nil {
		in.t.Fatal(err)
	}
	w := newWire(in.t, server.Host)
	in.issue(cluster, "https://"+w.address)
	return w
}

func newWire(t *testing.T, target string) *wire {
	w := &wire{t: t, address: servers.FreeAddress(t), target: target, severed: make(chan struct{})}
	w.listen()
	t.Cleanup(func() { _ = w.listener.Close() })
	return w
}

func (w *wire) listen() {
	w.t.Helper()
	var err error
	if w.listener, err = net.Listen("tcp", w.address); err != nil {
		w.t.Fatal(err)
	}
	w.address = w.listener.Addr().String()
	go w.accept(w.listener, w.severed)
}

func (w *wire) accept(listener net.Listener, severed <-chan struct{}) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		far, err := (&net.Dialer{}).DialContext(w.t.Context(), "tcp", w.target)
		if err != nil {
			_ = near.Close()
			continue
		}
		context.AfterFunc(w.t.Context(), func() { _ = near.Close(); _ = far.Close() })
		go pump(near, far, severed)
		go pump(far, near, severed)
	}
}

// pump keeps reading after the partition starts, and discards the data.
func pump(from, to net.Conn, severed <-chan struct{}) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		select {
		case <-severed:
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

// cut discards all traffic on existing connections, and stops accepting new ones.
func (w *wire) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.severed)
	_ = w.listener.Close()
}

// heal accepts new connections again. Connections from before the partition stay dead.
func (w *wire) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.severed = make(chan struct{})
	w.listen()
}
