package kube

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	utilexec "k8s.io/client-go/util/exec"
	"k8s.io/streaming/pkg/httpstream"
)

// outputLimit is how much of each output stream is kept, in bytes.
const outputLimit = 1 << 20

// ExecRequest is one command in one container. It is run as given, without a shell.
type ExecRequest struct {
	Namespace, Pod, Container string
	Argv                      []string
}

// ExecResult is what a command left behind.
type ExecResult struct {
	Stdout, Stderr string
	// ExitCode is -1 if the server said that the command failed, but not how.
	ExitCode  int
	Truncated bool // more than 1 MiB came on one stream; the rest is dropped
}

// commands runs commands in containers.
type commands struct{ *connection }

// Exec runs a command in a container, over WebSocket (KEP-4006), or SPDY where the
// server has no WebSocket. A command that ends with another code than 0 is a result;
// an error means that it is unknown whether or how the command ended. The caller's ctx is the deadline.
func (c commands) Exec(ctx context.Context, request ExecRequest) (ExecResult, error) {
	attempt := fmt.Sprintf("exec %s in pod %s/%s", strings.Join(request.Argv, " "), request.Namespace, request.Pod)
	if len(request.Argv) == 0 {
		return ExecResult{}, fmt.Errorf("cluster %s: %s: internal error: no command specified. Report this bug in quorate", c.name, attempt)
	}
	executor, err := c.executor(request, corev1.PodExecOptions{Stdout: true, Stderr: true})
	if err != nil {
		return ExecResult{}, fmt.Errorf("cluster %s: %s: %w", c.name, attempt, err)
	}
	var stdout, stderr limitedOutput
	err = executor.StreamWithContext(c.logged(ctx), remotecommand.StreamOptions{Stdout: &stdout, Stderr: &stderr})
	result := ExecResult{
		Stdout: stdout.String(), Stderr: stderr.String(), Truncated: stdout.truncated || stderr.truncated,
	}
	code, text, ended := exitOf(err)
	if !ended {
		return result, c.explain(ctx, attempt, err)
	}
	result.ExitCode = code
	result.Stderr += text
	return result, nil
}

// executor connects the streams that the options name.
func (c commands) executor(request ExecRequest, options corev1.PodExecOptions) (remotecommand.Executor, error) {
	options.Container, options.Command = request.Container, request.Argv
	location := c.clientset.CoreV1().RESTClient().Post().
		Resource("pods").Namespace(request.Namespace).Name(request.Pod).SubResource("exec").
		VersionedParams(&options, scheme.ParameterCodec).URL()
	// A WebSocket handshake is a GET (RFC 6455 section 4.1).
	websocket, err := remotecommand.NewWebSocketExecutor(c.config, "GET", location.String())
	if err != nil {
		return nil, err
	}
	spdy, err := remotecommand.NewSPDYExecutor(c.config, "POST", location)
	if err != nil {
		return nil, err
	}
	return remotecommand.NewFallbackExecutor(websocket, spdy, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})
}

// exitOf reads from the executor's error how a command ended. Some servers say so only in words, which are kept with the output.
func exitOf(err error) (code int, text string, ended bool) {
	var exit utilexec.ExitError
	switch {
	case err == nil:
		return 0, "", true
	case errors.As(err, &exit) && exit.Exited():
		return exit.ExitStatus(), "", true
	case statusCode(err) != 0:
		return 0, "", false
	case strings.Contains(err.Error(), "command terminated with"),
		strings.Contains(err.Error(), "error executing command") && strings.Contains(err.Error(), "exit status"):
		return -1, err.Error(), true
	}
	return 0, "", false
}

// limitedOutput keeps the first outputLimit bytes and drops the rest, so that a command that prints too much still ends.
type limitedOutput struct {
	// kept is not embedded: its ReadFrom would let io.Copy bypass the limit.
	kept      bytes.Buffer
	truncated bool
}

func (b *limitedOutput) String() string { return b.kept.String() }

// Write always takes all of p.
func (b *limitedOutput) Write(p []byte) (int, error) {
	room := outputLimit - b.kept.Len()
	if len(p) > room {
		b.truncated = true
		b.kept.Write(p[:room])
		return len(p), nil
	}
	return b.kept.Write(p)
}
