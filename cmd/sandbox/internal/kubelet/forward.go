package kubelet

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/cri-streaming/pkg/streaming/portforward"
)

// servePortForward connects to a port of a played pod: of a database that has certificates, which it shows, or of a name server.
func (s *session) servePortForward(w http.ResponseWriter, r *http.Request) {
	options, err := portforward.NewV4Options(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	pod, err := s.pod(r.PathValue("namespace"), r.PathValue("pod"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	portforward.ServePortForward(w, r, forwarder{s, pod}, pod.Name, string(pod.UID), options, execIdle, execCreation,
		portforward.SupportedProtocols)
}

type forwarder struct {
	session *session
	pod     *corev1.Pod
}

var _ portforward.PortForwarder = forwarder{}

// PortForward connects to a name server, or shows the certificate of a database's node, and ends.
func (f forwarder) PortForward(ctx context.Context, _, _ string, port int32, stream io.ReadWriteCloser) error {
	if server := f.session.player.nameServers.of(f.pod.UID); server != nil && server.Address(port) != "" {
		return converse(ctx, server.Address(port), stream)
	}
	config, err := f.session.node(f.pod)
	if err != nil {
		return err
	}
	if config == nil {
		return fmt.Errorf("pod %s is not listening on port %d", f.pod.Name, port)
	}
	return tls.Server(streamConn{stream}, config).HandshakeContext(ctx)
}

// converse passes on what either side says, until the server has nothing more to say.
func converse(ctx context.Context, address string, stream io.ReadWriteCloser) error {
	var dialer net.Dialer
	connection, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("connect to the DNS server: %w", err)
	}
	defer func() { _ = connection.Close() }()
	go func() {
		_, _ = io.Copy(connection, stream) // its end is that of the conversation
		if tcp, isTCP := connection.(*net.TCPConn); isTCP {
			_ = tcp.CloseWrite()
		}
	}()
	if _, err := io.Copy(stream, connection); err != nil {
		return fmt.Errorf("forward the DNS server's response: %w", err)
	}
	return nil
}

// streamConn is a stream where a connection is asked for. It has no addresses and no deadlines.
type streamConn struct{ io.ReadWriteCloser }

func (streamConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (streamConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (streamConn) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (streamConn) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (streamConn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
