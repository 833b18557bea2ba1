package kube

import (
	"context"
	"net/http"
	"net/url"

	portforwardconst "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/client-go/transport/websocket"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"
	streamspdy "k8s.io/streaming/pkg/httpstream/spdy"
)

// dialPortForwardWithContext returns when ctx is done, which client-go's plain SPDY handshake does not. It closes a connection that is
// established too late.
func (p *portForwarder) dialPortForwardWithContext(ctx context.Context, namespace, pod string) (httpstream.Connection, error) {
	type result struct {
		conn httpstream.Connection
		err  error
	}
	dialled := make(chan result, 1)
	go func() {
		conn, err := p.dialPortForward(ctx, namespace, pod)
		dialled <- result{conn, err}
	}()
	select {
	case r := <-dialled:
		return r.conn, r.err
	case <-ctx.Done():
		go func() {
			if r := <-dialled; r.conn != nil {
				_ = r.conn.Close()
			}
		}()
		return nil, context.Cause(ctx)
	}
}

// dialPortForward connects with SPDY over WebSocket (KEP-4006), falling back to plain SPDY. client-go's own dialers do not accept a
// context.
func (p *portForwarder) dialPortForward(ctx context.Context, namespace, pod string) (httpstream.Connection, error) {
	location := p.clientset.CoreV1().RESTClient().Post().
		Resource("pods").Namespace(namespace).Name(pod).SubResource("portforward").URL()
	conn, err := p.forwardOverWebSocket(ctx, location)
	if httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err) {
		return p.forwardOverSPDY(ctx, location)
	}
	return conn, err
}

func (p *portForwarder) forwardOverWebSocket(ctx context.Context, location *url.URL) (httpstream.Connection, error) {
	transport, holder, err := websocket.RoundTripperFor(p.config)
	if err != nil {
		return nil, err
	}
	// A WebSocket handshake is a GET (RFC 6455 section 4.1).
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, location.String(), nil)
	if err != nil {
		return nil, err
	}
	conn, err := websocket.Negotiate(transport, holder, request, portforwardconst.WebsocketsSPDYTunnelingPortForwardV1)
	if err != nil {
		return nil, err
	}
	tunnel := portforward.NewTunnelingConnectionWithLogger(klog.FromContext(ctx), conn)
	return streamspdy.NewClientConnectionWithPings(tunnel, portforward.PingPeriod)
}

func (p *portForwarder) forwardOverSPDY(ctx context.Context, location *url.URL) (httpstream.Connection, error) {
	transport, upgrader, err := spdy.RoundTripperFor(p.config)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, location.String(), nil)
	if err != nil {
		return nil, err
	}
	conn, _, err := spdy.NegotiateStreaming(upgrader, &http.Client{Transport: transport}, request, portforwardconst.PortForwardV1Name)
	return conn, err
}
