package kube

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/streaming/pkg/httpstream"

	"quorate.dev/quorate/internal/profiles"
)

// httpStream answers one request on port 8080 with the raw response for its path. It hangs if there is none.
func httpStream(responses map[string]string) func(data, errorStream httpstream.Stream) {
	return func(data, errorStream httpstream.Stream) {
		defer func() { _ = errorStream.Close() }()
		defer func() { _ = data.Close() }()
		if data.Headers().Get(corev1.PortHeader) != "8080" {
			_, _ = io.WriteString(errorStream, "error forwarding port: dial tcp4 127.0.0.1:1: connect: connection refused")
			return
		}
		request, err := http.ReadRequest(bufio.NewReader(data))
		if err != nil || request.Method != http.MethodGet || request.Header.Get("Authorization") != "" {
			return
		}
		if response, found := responses[request.RequestURI]; found {
			_, _ = io.WriteString(data, response)
		} else {
			_, _ = io.Copy(io.Discard, data)
		}
	}
}

func TestLostTunnelCompletesNoHTTPResponse(t *testing.T) {
	runOverWebSocketAndSPDY(t, func(t *testing.T, f *fakePortForwardServer, c *Cluster) {
		f.serve = func(data, _ httpstream.Stream) {
			_, _ = http.ReadRequest(bufio.NewReader(data))
			_, _ = io.WriteString(data, "HTTP/1.0 200 OK\r\n\r\nthe first half")
			f.dropConnections()
		}
		_, err := c.Exec(t.Context(), ExecRequest{Namespace: "db", Pod: "authority-0", Argv: []string{"@http", "8080", "/"}})
		assert.Check(t, err != nil)
	})
}

func TestHTTPRequestToPod(t *testing.T) {
	runOverWebSocketAndSPDY(t, func(t *testing.T, f *fakePortForwardServer, c *Cluster) {
		f.serve = httpStream(map[string]string{
			"/status?all=1": "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n",
			"/until-close":  "HTTP/1.0 200 OK\r\n\r\nok",
			"/unhealthy":    "HTTP/1.1 503 x\r\nContent-Length: 10\r\n\r\nno\nleader\n",
			"/moved":        "HTTP/1.1 302 Found\r\nLocation: /until-close\r\nContent-Length: 0\r\n\r\n",
			"/short":        "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nok",
			"/large":        "HTTP/1.0 200 OK\r\n\r\n" + strings.Repeat("a", profiles.MaxOutputBytes+1),
			"/headers":      "HTTP/1.0 200 OK\r\nA: " + strings.Repeat("a", maxHTTPHeaderBytes) + "\r\n\r\nok",
			"/not-http":     "imok",
		})
		get := func(timeout time.Duration, port, path string) (ExecResult, error) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			return c.Exec(ctx, ExecRequest{Namespace: "db", Pod: "authority-0", Argv: []string{"@http", port, path}})
		}
		for path, want := range map[string]ExecResult{
			"/status?all=1": {Stdout: "{}"}, "/until-close": {Stdout: "ok"},
			"/unhealthy": {ExitCode: exitHTTPStatus, Stderr: "HTTP 503 Service Unavailable: no leader"},
			"/moved":     {ExitCode: exitHTTPStatus, Stderr: "HTTP 302 Found"},
			// The outcome of these is unknown.
			"/short": {}, "/large": {}, "/headers": {}, "/not-http": {}, "//other.invalid/": {},
		} {
			got, err := get(time.Minute, "8080", path)
			assert.Check(t, got == want && (err != nil) == (want == ExecResult{}), "%s: %+v, %v", path, got, err)
		}
		refused, err := get(time.Minute, "1", "/")
		assert.Check(t, err == nil && refused.ExitCode == exitConnectionRefused, "%+v, %v", refused, err)
		_, err = get(100*time.Millisecond, "8080", "/hangs")
		assert.Check(t, errors.Is(err, context.DeadlineExceeded), err)

		f.mu.Lock()
		defer f.mu.Unlock()
		for _, tunnel := range f.open {
			select {
			case <-tunnel.CloseChan():
			case <-time.After(30 * time.Second):
				t.Fatal("a tunnel is still open after its request")
			}
		}
	})
}

func TestCommandRunsInItsOwnContainer(t *testing.T) {
	commands := make(chan string, 8)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost { // the fallback after the WebSocket handshake
			commands <- r.URL.Query().Get("container") + ": " + strings.Join(r.URL.Query()["command"], " ")
		}
		http.Error(w, "no streams here", http.StatusBadRequest)
	}))
	defer server.Close()
	c := (&fakePortForwardServer{Server: server}).newClient(t)
	request := ExecRequest{Namespace: "db", Pod: "db-0", Container: "db", Argv: []string{"@container", "tools", "dbctl", "ping"}}
	_, _ = c.Exec(t.Context(), request)
	_, _ = c.Attach(t.Context(), request, Streams{Out: io.Discard, Err: io.Discard})
	assert.Equal(t, len(commands), 2)
	assert.Equal(t, <-commands, "tools: dbctl ping")
	assert.Equal(t, <-commands, "tools: dbctl ping")
}

// client-go reports a denied upgrade only as text. Read-only commands match that text, to report the check as not run.
func TestForbiddenHTTPRequestIsRecognised(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403,`+
			`"message":"pods \"db-0\" is forbidden: User \"u\" cannot create resource \"pods/portforward\""}`)
	}))
	defer server.Close()
	c := (&fakePortForwardServer{Server: server}).newClient(t)
	_, err := c.Exec(t.Context(), ExecRequest{Namespace: "db", Pod: "db-0", Argv: []string{"@http", "8080", "/"}})
	assert.ErrorContains(t, err, "unable to upgrade connection")
	assert.ErrorContains(t, err, "is forbidden: ")
}
