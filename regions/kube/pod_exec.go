package kube

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	utilexec "k8s.io/client-go/util/exec"

	"quorate.dev/quorate/internal/profiles"
)

// maxExecOutputBytes applies to each output stream.
const maxExecOutputBytes = profiles.MaxOutputBytes

// ExecRequest is a command to run in a container, without a shell.
type ExecRequest struct {
	Namespace, Pod, Container string
	// Argv may be a profile's command that names another container or is an HTTP request.
	Argv []string
	// DiscardsUnreadInput is for a command with input and without a terminal, in a container that has a shell. See trailedCommand.
	DiscardsUnreadInput bool
}

// ExecResult is the output and exit code of a command.
type ExecResult struct {
	Stdout, Stderr string
	// ExitCode is -1 if the server reported a failure without an exit code.
	ExitCode int
}

// podExecutor runs commands in containers.
type podExecutor struct{ *connection }

// Exec runs a command in a container. A non-zero exit code is a result; an error means that the outcome is unknown. Only ctx limits the
// duration. A profile's HTTP request is sent through a port-forward instead.
func (c podExecutor) Exec(ctx context.Context, request ExecRequest) (ExecResult, error) {
	if err := c.authorizeExec(ctx); err != nil {
		return ExecResult{}, err
	}
	return c.execUnguarded(ctx, request)
}

func (c podExecutor) authorizeExec(ctx context.Context) error {
	if c.execGuard == nil {
		return nil
	}
	return c.execGuard.AuthorizeExec(ctx, c.name)
}

// execUnguarded is only for commands that no profile can influence.
func (c podExecutor) execUnguarded(ctx context.Context, request ExecRequest) (ExecResult, error) {
	operation := fmt.Sprintf("exec %s in pod %s/%s", profiles.DescribeCommand(request.Argv), request.Namespace, request.Pod)
	if len(request.Argv) == 0 {
		return ExecResult{}, fmt.Errorf("cluster %s: %s: internal error: no command specified. Report this bug in quorate", c.name,
			operation)
	}
	if command, _ := profiles.ParseCommand(request.Argv); command.HTTP != nil { // stream reports the error
		return c.getFromPod(ctx, strings.TrimPrefix(operation, "exec "), request, *command.HTTP)
	}
	var stdout, stderr limitedBuffer
	err := c.stream(ctx, request, Streams{Out: &stdout, Err: &stderr})
	result := ExecResult{Stdout: stdout.String(), Stderr: stderr.String()}
	code, text, exited := parseExitStatus(err)
	if !exited {
		return result, c.classifyError(ctx, operation, err)
	}
	if stdout.truncated && code == 0 { // the missing rows could change a verdict
		return ExecResult{}, fmt.Errorf("cluster %s: %s: the output exceeds the limit of %d MiB; make the command print less", c.name,
			operation, maxExecOutputBytes>>20)
	}
	result.ExitCode = code
	result.Stderr += text
	return result, nil
}

// parseExitStatus extracts the exit code from an executor error. Some servers report a failure only as text, which is returned for
// appending to stderr.
func parseExitStatus(err error) (code int, text string, exited bool) {
	var exit utilexec.ExitError
	switch {
	case err == nil:
		return 0, "", true
	case errors.As(err, &exit) && exit.Exited():
		return exit.ExitStatus(), "", true
	case httpStatusCode(err) != 0, errors.Is(err, ErrUnknownOutcome):
		return 0, "", false
	case strings.Contains(err.Error(), "command terminated with"),
		strings.Contains(err.Error(), "error executing command") && strings.Contains(err.Error(), "exit status"):
		return -1, err.Error(), true
	}
	return 0, "", false
}

// limitedBuffer keeps the first maxExecOutputBytes and discards the rest, so that a verbose command can still finish.
type limitedBuffer struct {
	// buffer is not embedded, because its ReadFrom would let io.Copy bypass the limit.
	buffer    bytes.Buffer
	truncated bool
}

func (b *limitedBuffer) String() string { return b.buffer.String() }

// Write always reports that all of p was written.
func (b *limitedBuffer) Write(p []byte) (int, error) {
	capacity := maxExecOutputBytes - b.buffer.Len()
	if len(p) > capacity {
		b.truncated = true
		b.buffer.Write(p[:capacity])
		return len(p), nil
	}
	return b.buffer.Write(p)
}
