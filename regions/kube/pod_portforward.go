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

// portForwarder connects to pods through the API server, and caches one tunnel per pod.
type portForwarder struct {
	*connection
	mu   sync.Mutex
	open map[string]*podTunnel
}

// podTunnel is a port-forward connection to one pod, which multiplexes any number of streams.
type podTunnel struct {
	ready         chan struct{} // closed when conn or err is set
	conn          httpstream.Connection
	err           error
	nextRequestID atomic.Int64
}

// DialPod connects to a port on a pod's loopback interface through the pods/portforward subresource. The tunnel to the pod is reused
// until CloseTunnels, and a lost tunnel is reopened once per call. ctx limits only the dial.
func (p *portForwarder) DialPod(ctx context.Context, namespace string, pod DNSServerPod, port int) (net.Conn, error) {
	operation := fmt.Sprintf("forward port %d of pod %s/%s", port, namespace, pod.Name)
	key := namespace + "/" + pod.Name + "/" + pod.UID
	var last error
	for range 2 {
		t := p.getOrOpenTunnel(ctx, key, namespace, pod.Name)
		select {
		case <-t.ready:
		case <-ctx.Done():
			return nil, p.classifyError(ctx, operation, context.Cause(ctx))
		}
		if t.err != nil {
			return nil, p.classifyError(ctx, operation, t.err)
		}
		conn, err := t.openStreamWithContext(ctx, port)
		if err == nil {
			return conn, nil
		}
		last = err
		p.dropTunnel(key, t)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, p.classifyError(ctx, operation, last)
}

// CloseTunnels closes all tunnels to pods, and the connections that use them.
func (p *portForwarder) CloseTunnels() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.open {
		t.close()
	}
	p.open = nil
}

// getOrOpenTunnel returns the pod's only tunnel, which may still be opening. The dial ignores the cancellation of ctx, because other
// callers may be waiting for it.
func (p *portForwarder) getOrOpenTunnel(ctx context.Context, key, namespace, pod string) *podTunnel {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t := p.open[key]; t != nil && !t.isClosed() {
		return t
	}
	t := &podTunnel{ready: make(chan struct{})}
	if p.open == nil {
		p.open = map[string]*podTunnel{}
	}
	p.open[key] = t
	go func() {
		defer close(t.ready)
		ctx, cancel := context.WithTimeout(p.contextWithLogger(context.WithoutCancel(ctx)), p.timeout)
		defer cancel()
		t.conn, t.err = p.dialPortForwardWithContext(ctx, namespace, pod)
	}()
	return t
}

func (p *portForwarder) dropTunnel(key string, t *podTunnel) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[key] == t {
		delete(p.open, key)
	}
	t.close()
}

// isClosed reports whether the tunnel failed to open or has been closed. It returns false while the tunnel is opening.
func (t *podTunnel) isClosed() bool {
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
func (t *podTunnel) close() {
	go func() {
		<-t.ready
		if t.conn != nil {
			_ = t.conn.Close()
		}
	}()
}

// openStreamWithContext is like openStream, but returns early if ctx is done or the tunnel is closed.
func (t *podTunnel) openStreamWithContext(ctx context.Context, port int) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	opened := make(chan result, 1)
	go func() {
		conn, err := t.openStream(port)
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

// openStream opens a data stream and an error stream to a port (client-go, tools/portforward, handleConnection).
func (t *podTunnel) openStream(port int) (net.Conn, error) {
	headers := http.Header{}
	headers.Set(corev1.StreamType, corev1.StreamTypeError)
	headers.Set(corev1.PortHeader, strconv.Itoa(port))
	headers.Set(corev1.PortForwardRequestIDHeader, strconv.FormatInt(t.nextRequestID.Add(1), 10))
	errorStream, err := t.conn.CreateStream(headers)
	if err != nil {
		return nil, err
	}
	_ = errorStream.Close() // closes only the write side
	headers.Set(corev1.StreamType, corev1.StreamTypeData)
	data, err := t.conn.CreateStream(headers)
	if err != nil {
		t.conn.RemoveStreams(errorStream)
		return nil, err
	}
	local, remote := net.Pipe()
	f := &forwardedConn{Conn: local, tunnel: t, errorStreamDone: make(chan struct{})}
	go f.readErrorStream(errorStream, data)
	go func() {
		copyBidirectional(remote, data)
		<-f.errorStreamDone
		t.conn.RemoveStreams(errorStream, data)
	}()
	return f, nil
}

// forwardedConn is a connection to a pod's port. The pipe adds deadlines, which streams lack.
type forwardedConn struct {
	net.Conn
	tunnel          *podTunnel
	errorStreamDone chan struct{}
	serverError     string // valid once errorStreamDone is closed
}

// errorStreamGracePeriod is how long to wait for a server error after the data stream ends.
const errorStreamGracePeriod = 200 * time.Millisecond

// Read returns the server's error instead of EOF if there is one, for example when nothing listens on the port.
func (f *forwardedConn) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	timer := time.NewTimer(errorStreamGracePeriod)
	defer timer.Stop()
	select {
	case <-f.errorStreamDone:
	case <-timer.C:
		return n, err
	}
	if f.serverError != "" {
		return n, errors.New(f.serverError)
	}
	return n, err
}

// readErrorStream resets the data stream if the server reports an error.
func (f *forwardedConn) readErrorStream(errorStream io.Reader, data httpstream.Stream) {
	defer close(f.errorStreamDone)
	const limit = 4 << 10
	text, _ := io.ReadAll(io.LimitReader(errorStream, limit)) // a read error without text is not a server error
	if f.serverError = strings.TrimSpace(string(text)); f.serverError != "" {
		_ = data.Reset()
	}
}

// copyBidirectional returns when either side is closed or reset.
func copyBidirectional(remote net.Conn, data httpstream.Stream) {
	done := make(chan struct{}, 2)
	go func() { _, _ = io.Copy(data, remote); done <- struct{}{} }()
	go func() { _, _ = io.Copy(remote, data); done <- struct{}{} }()
	<-done
	_ = data.Reset() // unblocks the other copy
	_ = remote.Close()
}
