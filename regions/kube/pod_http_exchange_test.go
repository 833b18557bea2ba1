package kube

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestExchangeHTTPSendsMethodAndBody(t *testing.T) {
	t.Parallel()
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%t|%s|%s|%d|%s", r.TLS != nil, r.Method, r.Header.Get("Content-Type"), r.ContentLength, body)
	})
	servers := map[bool]*httptest.Server{false: httptest.NewServer(echo), true: httptest.NewTLSServer(echo)}
	defer servers[false].Close()
	defer servers[true].Close()
	for call, want := range map[profiles.HTTPRequest]string{
		{}:                                      "false|GET||0|",
		{TLS: true}:                             "true|GET||0|",
		{Method: "POST"}:                        "false|POST||0|",
		{Method: "POST", Body: "a=1"}:           "false|POST|text/plain; charset=utf-8|3|a=1",
		{Method: "POST", Body: "[1]"}:           "false|POST|application/json|3|[1]",
		{Method: "POST", Body: "{}", TLS: true}: "true|POST|application/json|2|{}",
	} {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", servers[call.TLS].Listener.Addr().String())
		assert.NilError(t, err)
		call.Port, call.Path = 80, "/"
		result, err := exchangeHTTP(t.Context(), conn, call)
		_ = conn.Close()
		assert.NilError(t, err)
		assert.Equal(t, result, ExecResult{Stdout: want})
	}
}

// refusedTunnel is a port-forward to a port on which nothing listens.
type refusedTunnel struct{ net.Conn }

var errTunnelRefused = errors.New("connection refused")

func (refusedTunnel) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }
func (refusedTunnel) Read([]byte) (int, error)  { return 0, errTunnelRefused }

func TestExchangeHTTPReportsRefusalDuringHandshake(t *testing.T) {
	t.Parallel()
	_, err := exchangeHTTP(t.Context(), refusedTunnel{}, profiles.HTTPRequest{Port: 80, Path: "/", TLS: true})
	assert.ErrorIs(t, err, errTunnelRefused)
}
