package kube

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/streaming/pkg/httpstream"
)

// tunnels connects to pods through the API server, and caches one tunnel per pod.
type tunnels struct {
	*connection
	mu   sync.Mutex
	open map[string]*tunnel
}

// tunnel is a port-forward connection to one pod, which multiplexes any number of streams.
type tunnel struct {
	ready   chan struct{} // closed when conn or err is set
	conn    httpstream.Connection
	err     error
	request atomic.Int64
}

// DialPod connects to a port on a pod's loopback interface through the pods/portforward subresource. The tunnel to the pod is reused
// until CloseTunnels, and a lost tunnel is reopened once per call. ctx limits only the dial.
func (p *tunnels) DialPod(ctx context.Context, namespace string, pod NameServerPod, port int) (net.Conn, error) {
	attempt := fmt.Sprintf("forward port %d of pod %s/%s", port, namespace, pod.Name)
	key := namespace + "/" + pod.Name + "/" + pod.UID
	var last error
	for range 2 {
		t := p.tunnel(ctx, key, namespace, pod.Name)
		select {
		case <-t.ready:
		case <-ctx.Done():
			return nil, p.explain(ctx, attempt, context.Cause(ctx))
		}
		if t.err != nil {
			return nil, p.explain(ctx, attempt, t.err)
		}
		conn, err := t.streamWithin(ctx, port)
		if err == nil {
			return conn, nil
		}
		last = err
		p.dropTunnel(key, t)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, p.explain(ctx, attempt, last)
}

// CloseTunnels closes all tunnels to pods, and the connections that use them.
func (p *tunnels) CloseTunnels() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.open {
		t.close()
	}
	p.open = nil
}

// tunnel returns the pod's only tunnel, which may still be opening. The dial ignores the cancellation of ctx, because other callers may
// be waiting for it.
func (p *tunnels) tunnel(ctx context.Context, key, namespace, pod string) *tunnel {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t := p.open[key]; t != nil && !t.lost() {
		return t
	}
	t := &tunnel{ready: make(chan struct{})}
	if p.open == nil {
		p.open = map[string]*tunnel{}
	}
	p.open[key] = t
	go func() {
		defer close(t.ready)
		ctx, cancel := context.WithTimeout(p.logged(context.WithoutCancel(ctx)), p.timeout)
		defer cancel()
		t.conn, t.err = p.dialWithin(ctx, namespace, pod)
	}()
	return t
}

func (p *tunnels) dropTunnel(key string, t *tunnel) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[key] == t {
		delete(p.open, key)
	}
	t.close()
}

// lost reports whether the tunnel failed to open or has been closed. It returns false while the tunnel is opening.
func (t *tunnel) lost() bool {
	select {
	case <-t.ready:
	default:
		return false
	}
	if t.err != nil {
		return true
	}
	select {
	case <-t.conn.CloseChan():
		return true
	default:
		return false
	}
}

// close closes the tunnel in the background, once it has finished opening.
func (t *tunnel) close() {
	go func() {
		<-t.ready
		if t.conn != nil {
			_ = t.conn.Close()
		}
	}()
}

// streamWithin is like openStream, but returns early if ctx is done or the tunnel is closed.
func (t *tunnel) streamWithin(ctx context.Context, port int) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	opened := make(chan result, 1)
	go func() {
		conn, err := t.stream(port)
		opened <- result{conn, err}
	}()
	select {
	case r := <-opened:
		return r.conn, r.err
	case <-t.conn.CloseChan():
		return nil, errors.New("the connection was lost")
	case <-ctx.Done():
		return nil, context.Cause(ctx) // the caller closes the tunnel, which unblocks the goroutine
	}
}

// stream opens a data stream and an error stream to a port (client-go, tools/portforward, handleConnection).
func (t *tunnel) stream(port int) (net.Conn, error) {
	headers := http.Header{}
	headers.Set(corev1.StreamType, corev1.StreamTypeError)
	headers.Set(corev1.PortHeader, strconv.Itoa(port))
	headers.Set(corev1.PortForwardRequestIDHeader, strconv.FormatInt(t.request.Add(1), 10))
	complaints, err := t.conn.CreateStream(headers)
	if err != nil {
		return nil, err
	}
	_ = complaints.Close() // closes only the write side
	headers.Set(corev1.StreamType, corev1.StreamTypeData)
	data, err := t.conn.CreateStream(headers)
	if err != nil {
		t.conn.RemoveStreams(complaints)
		return nil, err
	}
	near, far := net.Pipe()
	f := &forwarded{Conn: near, told: make(chan struct{})}
	go f.listen(complaints, data)
	go func() {
		pass(far, data)
		<-f.told
		t.conn.RemoveStreams(complaints, data)
	}()
	return f, nil
}

// forwarded is a connection to a pod's port. The pipe adds deadlines, which streams lack.
type forwarded struct {
	net.Conn
	told    chan struct{}
	refused string // valid once errorStreamDone is closed
}

// complaintGrace is how long to wait for a server error after the data stream ends.
const complaintGrace = 200 * time.Millisecond

// Read returns the server's error instead of EOF if there is one, for example when nothing listens on the port.
func (f *forwarded) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	timer := time.NewTimer(complaintGrace)
	defer timer.Stop()
	select {
	case <-f.told:
	case <-timer.C:
		return n, err
	}
	if f.refused != "" {
		return n, errors.New(f.refused)
	}
	return n, err
}

// listen resets the data stream if the server reports an error.
func (f *forwarded) listen(complaints io.Reader, data httpstream.Stream) {
	defer close(f.told)
	const most = 4 << 10
	text, _ := io.ReadAll(io.LimitReader(complaints, most)) // a read error without text is not a server error
	if f.refused = strings.TrimSpace(string(text)); f.refused != "" {
		_ = data.Reset()
	}
}

// pass returns when either side is closed or reset.
func pass(far net.Conn, data httpstream.Stream) {
	ended := make(chan struct{}, 2)
	go func() { _, _ = io.Copy(data, far); ended <- struct{}{} }()
	go func() { _, _ = io.Copy(far, data); ended <- struct{}{} }()
	<-ended
	_ = data.Reset() // unblocks the other copy
	_ = far.Close()
}
