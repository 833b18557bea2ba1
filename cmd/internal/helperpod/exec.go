package helperpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/kube"
)

// fileTimeout limits a command that copies, hashes or deletes files in a pod.
const fileTimeout = 2 * time.Hour

// timeoutSlack is how long after a command's own timeout its result may arrive.
const timeoutSlack = 30 * time.Second

// CommandError is a command that ran and failed. Any other error means that its outcome is unknown.
type CommandError struct {
	ExitCode int
	// Output is the beginning and the end of standard error.
	Output string

	command, pod string
}

func (e *CommandError) Error() string {
	text := fmt.Sprintf("%s failed in %s: %s", e.command, e.pod, e.Reason())
	switch {
	case e.isOutOfSpace():
		return text + ". The volume must hold two copies of the database. Increase its size, then re-run the command"
	case e.usageError() != "":
		return text + ". The image's program does not support this command. Set spec.image to the latest patch release of a supported " +
			"version, then re-run the command"
	case e.isPermissionDenied():
		return text + ". Check that the user in the topology's securityContext can access the files"
	case e.ExitCode == podtools.ExitNotStarted:
		return text + ". The database image must contain that program, as the official image does"
	case e.ExitCode > podtools.ExitSignalled && !strings.Contains(e.Reason(), "timed out"):
		return text + ". If the pod ran out of memory, raise the replicas' memory limit, then re-run the command"
	}
	return text
}

// Reason returns the most informative line of the output: the first that reports a usage error, a panic or a fatal error, or else the last.
func (e *CommandError) Reason() string {
	lines := strings.Split(strings.TrimSpace(e.Output), "\n")
	if last := len(lines) - 1; last > 0 && strings.HasPrefix(lines[last], "exit status ") {
		lines = lines[:last]
	}
	line := lines[len(lines)-1]
	if at := slices.IndexFunc(lines, func(l string) bool {
		return strings.HasPrefix(l, "panic: ") || strings.HasPrefix(l, "Error: ") || strings.Contains(l, `"level":"fatal"`)
	}); at >= 0 {
		line, _, _ = strings.Cut(lines[at], `,"stacktrace"`)
	}
	line = cmp.Or(e.usageError(), line)
	const shown = 400
	return texts.SafeLine(strings.ToValidUTF8(line[:min(len(line), shown)], ""))
}

func (e *CommandError) isOutOfSpace() bool {
	return strings.Contains(e.Output, "no space left on device") || strings.Contains(e.Output, "disk quota exceeded")
}

// usagePattern matches the errors of Go's flag package, cobra and podtools for a command line that they cannot parse.
var usagePattern = regexp.MustCompile(`(?m)^(Error: )?(flag provided but not defined|flag needs an argument|` +
	`unknown (shorthand flag|flag|command)|invalid (boolean value|value|argument) ".*" for |usage: quorate).*`)

// usageError returns the line that reports a usage error, or "".
func (e *CommandError) usageError() string { return usagePattern.FindString(e.Output) }

// fileAccessPattern matches an fs.PathError for EACCES, but not an error of the database's own access control.
var fileAccessPattern = regexp.MustCompile(`\b(open|stat|mkdir)(at)? \S+: permission denied`)

func (e *CommandError) isPermissionDenied() bool {
	return fileAccessPattern.MatchString(e.Reason())
}

// isCausedByData reports whether the command rejected its data, as opposed to its command line, or lacking a program, a permission,
// memory, space or time.
func (e *CommandError) isCausedByData() bool {
	return e.ExitCode < podtools.ExitNotStarted && !e.isOutOfSpace() && e.usageError() == "" && !e.isPermissionDenied() &&
		!strings.HasPrefix(e.Output, podtools.UnknownCommand) &&
		!strings.Contains(e.Output, "out of memory") && !strings.Contains(e.Output, "cannot allocate memory")
}

// Run runs a program of the database's image with an empty environment, and returns its standard output.
func (p *Pod) Run(ctx context.Context, timeout time.Duration, argv ...string) (string, error) {
	if len(argv) > 2 && argv[0] == toolsBinary && argv[1] == podtools.Name {
		return p.runTool(ctx, timeout, argv[2], argv[2:])
	}
	return p.runTool(ctx, timeout+timeoutSlack, path.Base(argv[0]), slices.Concat([]string{"run", timeout.String(), "--"}, argv))
}

// Tool runs a command of package podtools, and returns its standard output.
func (p *Pod) Tool(ctx context.Context, args ...string) (string, error) {
	return p.runTool(ctx, fileTimeout, args[0], args)
}

func (p *Pod) runTool(ctx context.Context, timeout time.Duration, name string, args []string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %s", timeout))
	defer cancel()
	return p.exec(ctx, name, args, nil, &outputBuffer{})
}

// exec runs a command of package podtools, and trusts only the exit code at the end of its output. name is the command in messages.
func (p *Pod) exec(ctx context.Context, name string, args []string, in io.Reader, stderr *outputBuffer) (string, error) {
	var stdout outputBuffer
	streamCode, err := p.stream(ctx, args, kube.Streams{In: in, Out: &stdout, Err: stderr})
	output, code := cutExitMarker(stdout.String())
	switch {
	case code == 0:
		return output, nil
	case code > 0:
		return output, &CommandError{ExitCode: code, Output: stderr.String(), command: name, pod: p.String()}
	case err == nil && streamCode != 0:
		err = fmt.Errorf("the process exited with code %d. If the pod ran out of memory, raise the replicas' memory limit", streamCode)
	}
	return "", p.interruptedError(name, cmp.Or(context.Cause(ctx), err, errEndedEarly))
}

var errEndedEarly = errors.New("the connection ended early")

// interruption is the error of a command whose connection failed.
type interruption struct{ error }

func (e interruption) Unwrap() error { return e.error }

func (p *Pod) interruptedError(name string, cause error) error {
	return interruption{fmt.Errorf("%s did not finish in %s: %w. Re-run the command", name, p, cause)}
}

func (p *Pod) stream(ctx context.Context, args []string, s kube.Streams) (int, error) {
	return p.client.Attach(ctx, kube.ExecRequest{
		Namespace: p.Object.Namespace, Pod: p.Object.Name, Container: containerName,
		Argv: append([]string{toolsBinary, podtools.Name}, args...),
	}, s)
}

// cutExitMarker splits a command's output from its exit code, which is -1 unless the output ends with it.
func cutExitMarker(output string) (string, int) {
	at := strings.LastIndex(output, podtools.ExitMarker)
	if at < 0 {
		return output, -1
	}
	digits, complete := strings.CutSuffix(output[at+len(podtools.ExitMarker):], "\n")
	if code, err := strconv.Atoi(digits); err == nil && complete {
		return output[:at], code
	}
	return output, -1
}

// outputBuffer keeps the beginning and the end of a stream. It is safe for concurrent use, because a cancelled stream may still write.
type outputBuffer struct {
	mutex      sync.Mutex
	head, tail []byte
}

const outputBufferHalf = 256 << 10

// Write never fails.
func (b *outputBuffer) Write(p []byte) (int, error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	n := min(len(p), outputBufferHalf-len(b.head))
	b.head, b.tail = append(b.head, p[:n]...), append(b.tail, p[n:]...)
	b.tail = b.tail[max(0, len(b.tail)-outputBufferHalf):]
	return len(p), nil
}

func (b *outputBuffer) String() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return string(b.head) + string(b.tail)
}
