package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	spdystream "k8s.io/apimachinery/pkg/util/httpstream" //nolint:staticcheck // spdy.Upgrader still has its types
	protocols "k8s.io/apimachinery/pkg/util/remotecommand"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"quorate.dev/quorate/internal/profiles"
)

// Every command in a container runs through this file, which accepts a success only with proof. The container runtime ends a stream with
// a status, but client-go also returns nil if the stream ends without one, as it does when the kubelet restarts. For version 5 of the
// WebSocket protocol, the API server runs that same client, and then reports a success itself (KEP-4006). It passes SPDY and version 4
// through unchanged.

// ErrUnknownOutcome is in the error of a command that may have started, but was not seen to end.
var ErrUnknownOutcome = errors.New("its result is unknown, and it may still be running")

var errNoStatus = fmt.Errorf("the connection ended before the end of the command was seen, so %w", ErrUnknownOutcome)

// stream runs a command over the first protocol that the connection supports. It returns nil only for a proven success.
func (c podExecutor) stream(ctx context.Context, request ExecRequest, s Streams) error {
	command, err := profiles.ParseCommand(request.Argv)
	if err != nil {
		return err
	}
	if command.HTTP != nil {
		return errors.New("an HTTP request cannot run interactively")
	}
	request.Container, request.Argv = cmp.Or(command.Container, request.Container), command.Argv
	ctx = c.contextWithLogger(ctx)
	if s.In == nil { // version 4 needs the fewest round trips, but cannot end an input
		if err := streamOutput(ctx, c.config, c.execURL(request, s), s); !isWebSocketRejected(err) {
			return err
		}
		return c.streamSPDY(ctx, request, s)
	}
	spdyErr := c.streamSPDY(ctx, request, s)
	if !errors.As(spdyErr, new(spdyHandshakeError)) {
		return spdyErr
	}
	if err := c.streamTranslated(ctx, request, s); !isWebSocketRejected(err) {
		return err
	}
	return spdyErr
}

// isWebSocketRejected reports whether the handshake failed, so that the command has not started.
func isWebSocketRejected(err error) bool {
	return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
}

func (c podExecutor) execURL(request ExecRequest, s Streams) *url.URL {
	terminal := s.Sizes != nil
	return c.clientset.CoreV1().RESTClient().Post().
		Resource("pods").Namespace(request.Namespace).Name(request.Pod).SubResource("exec").
		VersionedParams(&corev1.PodExecOptions{
			Container: request.Container, Command: request.Argv, Stdin: s.In != nil, Stdout: true, Stderr: !terminal, TTY: terminal,
		}, scheme.ParameterCodec).URL()
}

func (s Streams) options() remotecommand.StreamOptions {
	if s.Sizes != nil {
		return remotecommand.StreamOptions{Stdin: s.In, Stdout: s.Out, Tty: true, TerminalSizeQueue: terminalSizeQueue(s.Sizes)}
	}
	return remotecommand.StreamOptions{Stdin: s.In, Stdout: s.Out, Stderr: s.Err}
}

func (c podExecutor) streamSPDY(ctx context.Context, request ExecRequest, s Streams) error {
	transport, upgrader, err := spdy.RoundTripperFor(c.config)
	if err != nil {
		return err
	}
	watcher := &statusWatcher{Upgrader: upgrader}
	if request.DiscardsUnreadInput {
		trailed := withTrailer(request.Argv, s)
		defer trailed.endInput()
		request.Argv, s = trailed.argv, trailed.streams
	}
	location := c.execURL(request, s)
	executor, err := remotecommand.NewSPDYExecutorForProtocols(transport, watcher, http.MethodPost, location,
		protocols.StreamProtocolV4Name)
	if err != nil {
		return err
	}
	running, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go c.cancelIfUnreachable(running, cancel)
	ended := make(chan error, 1)
	go func() { ended <- executor.StreamWithContext(running, s.options()) }()
	select {
	case err = <-ended:
	case <-running.Done(): // the handshake ignores the context
	}
	switch {
	case running.Err() != nil:
		return withoutStatus(ctx, context.Cause(running))
	case watcher.Connection == nil: // the URL has the command line
		return spdyHandshakeError{errors.New(strings.ReplaceAll(err.Error(), location.RawQuery, ""))}
	case watcher.hasStatus.Load():
		return err
	}
	return withoutStatus(ctx, err)
}

// cancelIfUnreachable cancels a stream after four failed requests in a row. The stream's own pings cannot tell, because they also go
// unanswered while a busy command reads no input.
func (c podExecutor) cancelIfUnreachable(ctx context.Context, cancel context.CancelCauseFunc) {
	ticker := time.NewTicker(c.timeout)
	defer ticker.Stop()
	for failures := 0; failures < 4; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		bounded, release := context.WithTimeout(ctx, c.timeout)
		err := c.clientset.CoreV1().RESTClient().Get().AbsPath("/version").Do(bounded).Error()
		release()
		failures++
		if err == nil || !isServerUnavailable(err) || httpStatusCode(err) == http.StatusTooManyRequests {
			failures = 0
		}
	}
	cancel(errors.New("the API server has stopped responding"))
}

// withoutStatus returns the error of a stream that has ended without a status. err may be nil.
func withoutStatus(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("%w (%w)", errNoStatus, err)
	}
	return errNoStatus
}

// statusWatcher notices whether anything arrives on the error stream of a SPDY connection.
type statusWatcher struct {
	spdy.Upgrader
	spdystream.Connection
	hasStatus atomic.Bool
}

// spdyHandshakeError means that the command has not started.
type spdyHandshakeError struct{ error }

func (w *statusWatcher) NewConnection(response *http.Response) (spdystream.Connection, error) {
	connection, err := w.Upgrader.NewConnection(response)
	if err != nil {
		return nil, err
	}
	w.Connection = connection
	return w, nil
}

func (w *statusWatcher) CreateStream(headers http.Header) (spdystream.Stream, error) {
	stream, err := w.Connection.CreateStream(headers)
	if err != nil || headers.Get(corev1.StreamType) != corev1.StreamTypeError {
		return stream, err
	}
	return statusStream{stream, &w.hasStatus}, nil
}

type statusStream struct {
	spdystream.Stream
	hasData *atomic.Bool
}

func (s statusStream) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p)
	if n > 0 {
		s.hasData.Store(true)
	}
	return n, err
}

// streamTranslated passes input through a proxy that rejects SPDY. The status proves no success here; only a shell's trailer can.
func (c podExecutor) streamTranslated(ctx context.Context, request ExecRequest, s Streams) error {
	run := func(argv []string, s Streams, protocol string) error {
		request.Argv = argv
		executor, err := remotecommand.NewWebSocketExecutorForProtocols(c.config, http.MethodGet, c.execURL(request, s).String(), protocol)
		if err != nil {
			return err
		}
		err = executor.StreamWithContext(ctx, s.options())
		if _, _, exited := parseExitStatus(err); exited || isWebSocketRejected(err) {
			return err
		}
		return withoutStatus(ctx, err)
	}
	argv := request.Argv
	var probe strings.Builder
	request.Argv = []string{"sh", "-c", "echo shell"}
	probeStreams := Streams{Out: &probe, Err: io.Discard}
	err := streamOutput(ctx, c.config, c.execURL(request, probeStreams), probeStreams)
	if err != nil && (isWebSocketRejected(err) || isServerUnavailable(err) || isAuthFailure(err) || ctx.Err() != nil) {
		return err
	}
	if s.Sizes != nil { // a terminal's input has no end
		return run(argv, s, protocols.StreamProtocolV4Name)
	}
	if probe.String() != "shell\n" {
		return cmp.Or(run(argv, s, protocols.StreamProtocolV5Name), errUnprovable)
	}
	trailed := withTrailer(argv, s)
	defer trailed.endInput()
	if err := run(trailed.argv, trailed.streams, protocols.StreamProtocolV5Name); err != nil || trailed.hasSucceeded() {
		return err
	}
	return errNoStatus
}

var errUnprovable = fmt.Errorf("a proxy in front of the API server rejects SPDY and the image has no shell, so the end of the command "+
	"cannot be confirmed: %w. Allow SPDY or, if the command needs no input, add </dev/null", ErrUnknownOutcome)
