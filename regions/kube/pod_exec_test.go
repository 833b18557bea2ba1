package kube

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/streaming/pkg/httpstream"
	streamspdy "k8s.io/streaming/pkg/httpstream/spdy"
	"k8s.io/streaming/pkg/httpstream/wsstream"
)

// fakeExecServer runs commands on this machine. Once a command has printed "restart", its stream ends as if the kubelet had restarted.
type fakeExecServer struct {
	spdy, webSocket, shell bool
	hangsUp                bool         // instead of rejecting SPDY with a response
	started                atomic.Int32 // how often the command under test was started
}

const successStatus = `{"status": "Success"}`

func (f *fakeExecServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodPost && f.spdy:
		f.serveSPDY(w, r)
	case r.Method == http.MethodGet && f.webSocket:
		channels := wsstream.ChannelProtocolConfig{Binary: true, Channels: []wsstream.ChannelType{
			wsstream.ReadChannel, wsstream.WriteChannel, wsstream.WriteChannel, wsstream.WriteChannel,
		}}
		conn := wsstream.NewConn(map[string]wsstream.ChannelProtocolConfig{"v4.channel.k8s.io": channels, "v5.channel.k8s.io": channels})
		protocol, streams, err := conn.Open(w, r)
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		status := f.run(r, streams[0], streams[1])
		if status == "" && protocol == "v5.channel.k8s.io" { // the API server's translator
			status = successStatus
		}
		_, _ = io.WriteString(streams[3], status)
	case r.Method == http.MethodPost && f.hangsUp:
		panic(http.ErrAbortHandler)
	default:
		http.Error(w, "unsupported protocol", http.StatusBadRequest)
	}
}

func (f *fakeExecServer) serveSPDY(w http.ResponseWriter, r *http.Request) {
	if _, err := httpstream.Handshake(r, w, []string{"v4.channel.k8s.io"}); err != nil {
		return
	}
	opened, streams := make(chan httpstream.Stream, 4), map[string]httpstream.Stream{}
	conn := streamspdy.NewResponseUpgrader().UpgradeResponse(w, r, func(s httpstream.Stream, replied <-chan struct{}) error {
		go func() { <-replied; opened <- s }()
		return nil
	})
	defer func() { _ = conn.Close() }()
	for range 3 + len(r.URL.Query()["stdin"]) {
		s := <-opened
		streams[s.Headers().Get(corev1.StreamType)] = s
	}
	_, _ = io.WriteString(streams[corev1.StreamTypeError], f.run(r, streams[corev1.StreamTypeStdin], streams[corev1.StreamTypeStdout]))
}

// run returns the status, or "" after a restart.
func (f *fakeExecServer) run(r *http.Request, in io.Reader, out io.Writer) string {
	argv := r.URL.Query()["command"]
	if argv[0] == "sh" && !f.shell {
		return `{"status": "Failure", "message": "executable file not found"}`
	}
	if strings.HasSuffix(argv[len(argv)-1], "# test") {
		f.started.Add(1)
	}
	cmd := exec.CommandContext(r.Context(), argv[0], argv[1:]...)
	if r.URL.Query().Has("stdin") {
		cmd.Stdin = in
	}
	output, _ := cmd.Output()
	output, _, restarted := bytes.Cut(output, []byte("restart"))
	_, _ = out.Write(output)
	switch code := cmd.ProcessState.ExitCode(); {
	case restarted:
		return ""
	case code != 0:
		return fmt.Sprintf(`{"status": "Failure", "reason": "NonZeroExitCode", "details": {"causes": [{"reason": "ExitCode", "message": "%d"}]}}`,
			code)
	}
	return successStatus
}

func newExecClient(t *testing.T, handler http.Handler) *Cluster {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	c := newClusterFromConnection(&connection{
		name: "use1", config: &rest.Config{Host: server.URL}, log: slog.New(slog.DiscardHandler), timeout: time.Minute,
	})
	assert.NilError(t, c.initClients())
	return c
}

func TestExecSucceedsOnlyWithProof(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ spdy, webSocket, shell, hangsUp, input, discards bool }{
		{spdy: true, webSocket: true},
		{spdy: true, webSocket: true, input: true},
		{spdy: true, webSocket: true, shell: true, input: true, discards: true},
		{spdy: true},
		{webSocket: true},
		{webSocket: true, shell: true, input: true},
		{webSocket: true, shell: true, input: true, discards: true},
		{webSocket: true, shell: true, hangsUp: true, input: true},
		{webSocket: true, input: true},
	} {
		for _, script := range []string{"exit 0", "exit 3", "echo restart"} {
			t.Run(fmt.Sprintf("%+v/%s", c, script), func(t *testing.T) {
				t.Parallel()
				server := &fakeExecServer{spdy: c.spdy, webSocket: c.webSocket, shell: c.shell, hangsUp: c.hangsUp}
				request := ExecRequest{
					Namespace: "db", Pod: "db-0", Argv: []string{"env", "sh", "-c", "printf 'a\\000'; cat; " + script + " # test"},
					DiscardsUnreadInput: c.discards,
				}
				var out bytes.Buffer
				streams, want := Streams{Out: &out, Err: io.Discard}, "a\x00"
				if c.input {
					streams.In, want = strings.NewReader("input"), "a\x00input"
				}
				code, err := newExecClient(t, server).Attach(t.Context(), request, streams)
				isProvable := !c.input || c.spdy || c.shell
				switch {
				case script == "exit 3":
					assert.Check(t, err == nil && code == 3, "%d, %v", code, err)
				case script == "exit 0" && isProvable:
					assert.Check(t, err == nil && code == 0, "%d, %v", code, err)
				default:
					assert.ErrorIs(t, err, ErrUnknownOutcome)
				}
				assert.Equal(t, server.started.Load(), int32(1))
				assert.Check(t, script == "echo restart" || out.String() == want, "%q", out.String())
			})
		}
	}
}

func TestSilentQueryWithoutStatusIsUnknown(t *testing.T) {
	t.Parallel()
	client := newExecClient(t, &fakeExecServer{spdy: true, webSocket: true})
	_, err := client.Exec(t.Context(), ExecRequest{Namespace: "db", Pod: "db-0", Argv: []string{"echo", "restart"}})
	assert.ErrorIs(t, err, ErrUnknownOutcome)
}

func TestTruncatedOutputIsNoResult(t *testing.T) {
	t.Parallel()
	client := newExecClient(t, &fakeExecServer{webSocket: true})
	for size, isComplete := range map[int]bool{maxExecOutputBytes: true, maxExecOutputBytes + 1: false} {
		argv := []string{"head", "-c", fmt.Sprint(size), "/dev/zero"}
		_, err := client.Exec(t.Context(), ExecRequest{Namespace: "db", Pod: "db-0", Argv: argv})
		assert.Check(t, (err == nil) == isComplete, "%d bytes: %v", size, err)
	}
}

func TestExecEndsWithItsContextDuringTheHandshake(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	client := newExecClient(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		cancel()
		<-t.Context().Done()
	}))
	_, err := client.Attach(ctx, ExecRequest{Namespace: "db", Pod: "db-0", Argv: []string{"cat"}},
		Streams{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard})
	assert.Check(t, errors.Is(err, context.Canceled), err)
}

func TestCommandWithInputEndsIfTheAPIServerFreezes(t *testing.T) {
	t.Parallel()
	client := newExecClient(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-t.Context().Done() }))
	client.timeout = time.Millisecond
	_, err := client.Attach(t.Context(), ExecRequest{Namespace: "db", Pod: "db-0", Argv: []string{"cat"}},
		Streams{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard})
	assert.ErrorIs(t, err, ErrUnknownOutcome)
}

type endlessReader struct{}

func (endlessReader) Read(p []byte) (int, error) { return len(p), nil }

// Like an exec, Cmd.Run waits for its input to end.
func TestTrailerEndsUnreadInput(t *testing.T) {
	t.Parallel()
	idle, open := io.Pipe()
	defer func() { _ = open.Close() }()
	for _, in := range []io.Reader{idle, endlessReader{}} {
		var out bytes.Buffer
		c := withTrailer([]string{"sh", "-c", `printf 'a\000b'; exit 3`}, Streams{In: in, Out: &out})
		cmd := exec.CommandContext(t.Context(), c.argv[0], c.argv[1:]...)
		cmd.Stdin, cmd.Stdout = c.streams.In, c.streams.Out
		_ = cmd.Run()
		assert.Check(t, cmd.ProcessState.ExitCode() == 3 && out.String() == "a\x00b" && !c.hasSucceeded(), "%q", out.String())
	}
}

// containerd can lose the end of an input that has no bytes.
func TestTrailedCommandNeverHasEmptyInput(t *testing.T) {
	t.Parallel()
	for _, input := range []string{"", "\n", "first\n\x00last"} {
		var sent, received bytes.Buffer
		c := withTrailer([]string{"cat"}, Streams{In: strings.NewReader(input), Out: &received})
		cmd := exec.CommandContext(t.Context(), c.argv[0], c.argv[1:]...)
		cmd.Stdin, cmd.Stdout = io.TeeReader(c.streams.In, &sent), c.streams.Out
		assert.NilError(t, cmd.Run())
		assert.Equal(t, received.String(), input)
		assert.Check(t, sent.Len() > 0 && c.hasSucceeded(), "%q", input)
	}
}

func TestTrailerMaySpanWrites(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	found := 0
	f := &trailerFilter{to: &out, marker: []byte("\x00END"), onMarker: func() { found++ }}
	_, err := io.Copy(f, iotest.OneByteReader(strings.NewReader("a\x00EN\x00END0\n")))
	assert.Check(t, err == nil && found == 1 && out.String() == "a\x00EN" && string(f.held) == "0\n", "%q", out.String())
}
