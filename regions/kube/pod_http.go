package kube

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// The exit codes of an HTTP request are those of curl --fail.
const (
	exitConnectionRefused = 7
	exitHTTPStatus        = 22
)

// maxHTTPHeaderBytes limits the part of a response that is not the body.
const maxHTTPHeaderBytes = 64 << 10

// getFromPod sends an HTTP request to a port on the pod's loopback interface. A port-forward reaches nothing but that pod, and needs no
// route from the API server to the pod network. Each request has its own tunnel, because a pod's name outlives the pod.
func (c podExecutor) getFromPod(ctx context.Context, operation string, request ExecRequest, call profiles.HTTPRequest) (ExecResult, error) {
	forwarder := &portForwarder{connection: c.connection}
	defer forwarder.CloseTunnels()
	conn, err := forwarder.DialPod(ctx, request.Namespace, DNSServerPod{Name: request.Pod}, call.Port)
	if err != nil {
		return ExecResult{}, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	result, err := exchangeHTTP(ctx, confirmedEOFConn{conn, func() error {
		probe, err := conn.(*forwardedConn).tunnel.openStreamWithContext(ctx, call.Port)
		if err != nil {
			return withoutStatus(ctx, err)
		}
		return probe.Close()
	}}, call)
	switch {
	case err == nil:
		return result, nil
	case ctx.Err() != nil:
		return ExecResult{}, c.classifyError(ctx, operation, context.Cause(ctx))
	case strings.Contains(strings.ToLower(err.Error()), "connection refused"): // the kubelet reports this only as text
		return ExecResult{ExitCode: exitConnectionRefused, Stderr: fmt.Sprintf("connection to port %d refused", call.Port)}, nil
	}
	return ExecResult{}, fmt.Errorf("cluster %s: %s: %w", c.name, operation, err)
}

// confirmedEOFConn checks at the end of the data that the tunnel still works. Otherwise, a lost tunnel would complete a response that has
// no declared length.
type confirmedEOFConn struct {
	net.Conn
	checkTunnel func() error
}

func (c confirmedEOFConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, io.EOF) {
		return n, cmp.Or(c.checkTunnel(), err)
	}
	return n, err
}

// readErrorConn ignores write errors. A TLS handshake would stop at one, but only the next read returns the kubelet's explanation.
type readErrorConn struct{ net.Conn }

func (c readErrorConn) Write(p []byte) (int, error) {
	_, _ = c.Conn.Write(p)
	return len(p), nil
}

// exchangeHTTP sends one request on a connection. Unlike an http.Client, it follows no redirect and uses no proxy.
func exchangeHTTP(ctx context.Context, conn net.Conn, call profiles.HTTPRequest) (ExecResult, error) {
	location := "http://localhost:" + strconv.Itoa(call.Port) + call.Path // the scheme is not sent
	request, err := http.NewRequestWithContext(ctx, cmp.Or(call.Method, http.MethodGet), location, strings.NewReader(call.Body))
	if err != nil {
		return ExecResult{}, err
	}
	if text := strings.TrimSpace(call.Body); strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[") {
		request.Header.Set("Content-Type", "application/json")
	} else if call.Body != "" {
		request.Header.Set("Content-Type", "text/plain; charset=utf-8")
	}
	if call.TLS {
		//nolint:gosec // the port-forward has authenticated the pod
		conn = tls.Client(readErrorConn{conn}, &tls.Config{InsecureSkipVerify: true})
	}
	request.Close = true
	request.Header.Set("User-Agent", "quorate")
	go func() { _ = request.Write(conn) }() // after a failed write, the read returns the kubelet's explanation
	limited := &io.LimitedReader{R: conn, N: maxHTTPHeaderBytes}
	response, err := http.ReadResponse(bufio.NewReader(limited), request)
	if err != nil {
		return ExecResult{}, fmt.Errorf("no HTTP response: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	limited.N = 8 * profiles.MaxOutputBytes // allows for chunk headers, and bounds the draining in Close
	body, err := io.ReadAll(io.LimitReader(response.Body, profiles.MaxOutputBytes+1))
	switch {
	case len(body) > profiles.MaxOutputBytes:
		_ = conn.Close()
		return ExecResult{}, fmt.Errorf("the response exceeds the limit of %d MiB; request less data", profiles.MaxOutputBytes>>20)
	case err != nil:
		return ExecResult{}, fmt.Errorf("incomplete HTTP response: %w", err)
	case response.StatusCode/100 == 2:
		return ExecResult{Stdout: string(body)}, nil
	}
	// Like a failed command, this has no result on stdout that could be mistaken for a valid one.
	words := append([]string{"HTTP", strconv.Itoa(response.StatusCode), http.StatusText(response.StatusCode) + ":"},
		strings.Fields(string(body))...)
	return ExecResult{ExitCode: exitHTTPStatus, Stderr: strings.TrimSuffix(strings.Join(words, " "), ":")}, nil
}
