package kubelet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/cri-streaming/pkg/streaming/remotecommand"
	utilexec "k8s.io/utils/exec"

	"quorate.dev/quorate/cmd/sandbox/internal/cockroach"
	"quorate.dev/quorate/cmd/sandbox/internal/guests"
)

const (
	execIdle     = 4 * time.Hour    // the kubelet's default
	execCreation = 30 * time.Second // the kubelet's default
)

// handler serves exec, port-forward and logs for all nodes of the cluster. The paths match k8s.io/kubernetes/pkg/kubelet/server.
func (s *session) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })
	mux.HandleFunc("/exec/{namespace}/{pod}/{container}", s.serveExec)
	mux.HandleFunc("/exec/{namespace}/{pod}/{uid}/{container}", s.serveExec)
	mux.HandleFunc("/portForward/{namespace}/{pod}", s.servePortForward)
	mux.HandleFunc("/portForward/{namespace}/{pod}/{uid}", s.servePortForward)
	mux.HandleFunc("GET /containerLogs/{namespace}/{pod}/{container}", s.serveLogs)
	return mux
}

// serveExec runs a command in a simulated container, over any supported streaming protocol.
func (s *session) serveExec(w http.ResponseWriter, r *http.Request) {
	options, err := remotecommand.NewOptions(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	pod, err := s.runningContainer(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	executor := execution{player: s.player, session: s, pod: pod, container: r.PathValue("container")}
	remotecommand.ServeExec(w, r, executor, pod.Namespace+"/"+pod.Name, string(pod.UID), r.PathValue("container"),
		r.URL.Query()["command"], options, execIdle, execCreation, remotecommand.SupportedStreamingProtocols)
}

// runningContainer returns the pod that the request names, or an error if the requested container is not running.
func (s *session) runningContainer(r *http.Request) (*corev1.Pod, error) {
	pod, err := s.pod(r.PathValue("namespace"), r.PathValue("pod"))
	if err != nil {
		return nil, fmt.Errorf("pod does not exist: %w", err)
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name == r.PathValue("container") && status.State.Running != nil {
			return pod, nil
		}
	}
	return nil, fmt.Errorf("container not found (%q)", r.PathValue("container"))
}

// execution simulates the few programs that a container provides. It never runs the requested command on this machine.
type execution struct {
	player    *Player
	session   *session
	pod       *corev1.Pod
	container string
}

var _ remotecommand.Executor = execution{}

// ExecInContainer simulates a command, and returns a non-zero exit code as an error, as the kubelet does.
func (e execution) ExecInContainer(
	ctx context.Context, _, _, _ string, argv []string, stdin io.Reader, stdout, stderr io.WriteCloser, tty bool,
	_ <-chan remotecommand.TerminalSize, _ time.Duration,
) error {
	var result cockroach.Result
	if stdin != nil && stdout != nil && opensShell(argv) {
		var err error
		if result, err = e.sqlShell(ctx, argv, stdin, stdout, tty); err != nil {
			return err
		}
	} else {
		result = e.run(ctx, argv)
		if tty { // A TTY ends lines with CRLF.
			result.Stdout = strings.ReplaceAll(result.Stdout, "\n", "\r\n")
			result.Stderr = strings.ReplaceAll(result.Stderr, "\n", "\r\n")
		}
	}
	e.player.log.Info("exec", "pod", e.pod.Namespace+"/"+e.pod.Name, "argv", argv, "code", result.Code)
	if stdout != nil {
		if _, err := io.WriteString(stdout, result.Stdout); err != nil {
			return fmt.Errorf("write the command's output: %w", err)
		}
	}
	if stderr == nil {
		stderr = stdout // A TTY has a single output stream.
	}
	if stderr != nil {
		if _, err := io.WriteString(stderr, result.Stderr); err != nil {
			return fmt.Errorf("write the command's errors: %w", err)
		}
	}
	if result.Code != 0 {
		return utilexec.CodeExitError{Err: fmt.Errorf("command terminated with exit code %d", result.Code), Code: result.Code}
	}
	return nil
}

// opensShell reports whether the command is `cockroach sql` without a statement.
func opensShell(argv []string) bool {
	return len(argv) > 1 && path.Base(argv[0]) == "cockroach" && argv[1] == "sql" && !slices.ContainsFunc(argv, func(word string) bool {
		return strings.HasPrefix(word, "--execute") || strings.HasPrefix(word, "-e")
	})
}

// sqlShell executes the statements on stdin until the input ends.
func (e execution) sqlShell(ctx context.Context, argv []string, stdin io.Reader, stdout io.Writer, tty bool) (cockroach.Result, error) {
	shell := cockroach.Shell{In: stdin, Out: stdout, Answer: func(statement string) cockroach.Result {
		words := append(slices.Clone(argv), "--execute="+statement)
		if tty {
			words = append(words, "--format=table")
		}
		return e.run(ctx, words)
	}}
	if tty {
		shell.Prompt = "root@" + e.pod.Name + ":26257/defaultdb> "
	}
	return shell.Run()
}

func (e execution) run(ctx context.Context, argv []string) cockroach.Result {
	if len(argv) == 0 {
		return cockroach.Result{Stderr: "no command\n", Code: 126}
	}
	if questions := asked(argv); questions != nil {
		return e.answers(ctx, questions)
	}
	switch program := argv[0][strings.LastIndex(argv[0], "/")+1:]; program {
	case "timeout":
		return e.timeout(argv)
	case "cockroach":
		return e.player.runCockroach(argv[1:], cockroach.Client{
			PodUID: string(e.pod.UID), Meet: e.player.meet(e.pod, e.session, e.container), Nameless: !e.session.findsNames(e.pod),
		})
	case "getent":
		return e.getent(ctx, argv)
	case "sh":
		return e.shell(argv)
	case "cat":
		return e.print(argv)
	case "true":
		return cockroach.Result{}
	case "false":
		return cockroach.Result{Code: 1}
	case "echo":
		return cockroach.Result{Stdout: strings.Join(argv[1:], " ") + "\n"}
	case "hostname":
		return cockroach.Result{Stdout: e.pod.Name + "\n"}
	default:
		return notFound(argv[0])
	}
}

func notFound(program string) cockroach.Result {
	return cockroach.Result{
		Stderr: fmt.Sprintf("OCI runtime exec failed: exec failed: unable to start container process: exec: %q: executable file not "+
			"found in $PATH: unknown\n", program),
		Code: 127,
	}
}

// runCockroach runs the simulated cockroach CLI, and requeues the pods whose readiness it changes.
func (p *Player) runCockroach(args []string, client cockroach.Client) cockroach.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	client.World, client.Now, client.NewID = p.world, p.now(), uuid.NewString
	result := client.Run(args)
	if client.Changed {
		p.remember()
		p.wakeChanged(p.now())
	}
	return result
}

// serveLogs serves a DNS server's real log, or a one-line summary for any other container.
func (s *session) serveLogs(w http.ResponseWriter, r *http.Request) {
	pod, err := s.pod(r.PathValue("namespace"), r.PathValue("pod"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name != r.PathValue("container") {
			continue
		}
		if status.State.Waiting != nil && status.LastTerminationState.Terminated == nil {
			err := errors.New("container is waiting to start: " + status.State.Waiting.Reason)
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if server, isOne := guests.FindNameServer(pod); isOne && server.Container == status.Name {
			_, _ = io.WriteString(w, s.player.nameServers.log(pod.UID))
			return
		}
		_, _ = fmt.Fprintf(w, "simulated by the sandbox: container %s of pod %s/%s, image %s, restarts %d\n", status.Name,
			pod.Namespace, pod.Name, status.Image, status.RestartCount)
		return
	}
	http.Error(w, fmt.Sprintf("container not found (%q)", r.PathValue("container")), http.StatusNotFound)
}
