package guests

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/processes"
)

const (
	askEvery = 100 * time.Millisecond
	askFor   = time.Second
	endGrace = 2 * time.Second // between SIGTERM and SIGKILL
)

// Server is the real quorate process behind one DNS server pod. It uses the pod's mounted files and listens on loopback.
type Server struct {
	NameServer
	Home

	cancel context.CancelFunc
	ended  chan struct{} // closed when the process exits

	mu      sync.Mutex
	address string // DNS address; empty until the server is ready
	health  string
	ready   bool
	failure error
}

// Names of the files in a DNS server's directory.
const (
	TopologyFile   = "topology.yaml"
	KubeconfigFile = "kubeconfig" // for the server's own cluster
	TokenFile      = "token"
	Credentials    = "credentials"
	LogFile        = "log"
)

// Start runs program with the files in dir until Stop is called. It calls onChange whenever the result of IsReady or ExitError changes.
func Start(ctx context.Context, program, dir string, server NameServer, home Home, changed func()) (*Server, error) {
	health, err := freeAddress()
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(dir, LogFile))
	if err != nil {
		return nil, fmt.Errorf("open the DNS server log: %w", err)
	}
	defer func() { _ = log.Close() }()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	cmd := exec.CommandContext(ctx, program, server.arguments(dir, health)...)
	cmd.Args[0] = filepath.Join(dir, "quorate") // lets [processes.From] find it after a crash
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = endGrace
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = []string{"HOME=" + dir, "HTTP2_READ_IDLE_TIMEOUT_SECONDS=5", "HTTP2_PING_TIMEOUT_SECONDS=5"} // as in the manifests
	if err := cmd.Start(); err != nil {
		cancel()
		return nil, fmt.Errorf("start the DNS server: %w", err)
	}
	s := &Server{NameServer: server, Home: home, cancel: cancel, ended: make(chan struct{}), health: health}
	go s.follow(ctx, filepath.Join(dir, LogFile), changed)
	go func() {
		err := cmd.Wait()
		s.mu.Lock()
		s.ready, s.failure = false, errors.Join(errors.New("the DNS server exited"), err)
		s.mu.Unlock()
		cancel()
		close(s.ended)
		changed()
	}()
	return s, nil
}

// arguments returns the manifests' arguments, with local paths and ports.
func (n NameServer) arguments(dir, health string) []string {
	args := []string{
		"dns", "serve", "--in-cluster=" + n.Cluster, "--file=" + filepath.Join(dir, TopologyFile),
		"--kubeconfig=" + filepath.Join(dir, KubeconfigFile), "--credentials=" + filepath.Join(dir, Credentials),
		"--listen=127.0.0.1:0", "--health=" + health, "--state=" + filepath.Join(dir, "state.json"), "--log-level=info",
	}
	for _, service := range n.Services {
		args = append(args, "--service="+service)
	}
	return args
}

// freeAddress returns an unused address. If another process binds it first, the DNS server exits and is restarted.
func freeAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("find a free port for the DNS server: %w", err)
	}
	return listener.Addr().String(), listener.Close()
}

var serving = regexp.MustCompile(`(?m)^serving \S+ at (\S+) `)

// follow waits until the server has logged its address and passes its readiness probe. Readiness is not checked again afterwards.
func (s *Server) follow(ctx context.Context, log string, changed func()) {
	client := &http.Client{Timeout: askFor}
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		text, err := os.ReadFile(log)
		said := serving.FindSubmatch(text)
		if err != nil || said == nil || !isReady(ctx, client, "http://"+s.health+"/readyz") {
			continue
		}
		s.mu.Lock()
		s.address, s.ready = string(said[1]), s.failure == nil
		s.mu.Unlock()
		changed()
		return
	}
}

func isReady(ctx context.Context, client *http.Client, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// Ready reports whether the server has become ready and is still running.
func (s *Server) Ready() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ready
}

// Failure returns why the process exited, or nil while it is running.
func (s *Server) Failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Address maps the pod's DNS, health or forwarder port to an address on this machine. The forwarder port maps to the DNS server itself.
// It returns "" for other ports, and for the DNS ports until the server is ready.
func (s *Server) Address(port int32) string {
	const forwarder = 1053
	s.mu.Lock()
	defer s.mu.Unlock()
	switch port {
	case s.Health:
		return s.health
	case s.Listen, forwarder:
		return s.address
	}
	return ""
}

// End terminates the process and waits for it to exit.
func (s *Server) End() {
	s.cancel()
	<-s.ended
}

// Program returns explicitPath if it is set, or else the quorate binary next to this executable. It returns "" if there is none.
func Program(named string) string {
	if named != "" {
		return named
	}
	self, err := os.Executable()
	if err != nil {
		return ""
	}
	beside := filepath.Join(filepath.Dir(self), "quorate")
	if _, err := os.Stat(beside); err != nil {
		return ""
	}
	return beside
}

// Clear kills the processes that a previous simulator started under dir, and removes dir.
func Clear(ctx context.Context, dir string) error {
	err := processes.End(ctx, 0, func() ([]processes.Process, error) { return processes.From(dir) })
	if err == nil {
		err = os.RemoveAll(dir)
	}
	if err != nil {
		return fmt.Errorf("clean up the DNS servers of a previous simulator process: %w", err)
	}
	return nil
}
