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
	askEvery = 100 * time.Millisecond // a name server, whether it is ready
	askFor   = time.Second
	endGrace = 2 * time.Second // then it is killed
)

// Server is the name server of one pod: the real program, with what the pod mounts, on ports of loopback.
type Server struct {
	NameServer
	Home

	cancel context.CancelFunc
	ended  chan struct{} // closed once the process is gone

	mu      sync.Mutex
	address string // where it answers; empty until it does
	health  string
	ready   bool
	failure error // why the process has ended
}

// The files of a name server, below its directory.
const (
	TopologyFile   = "topology.yaml"
	KubeconfigFile = "kubeconfig" // opens its own cluster
	TokenFile      = "token"
	Credentials    = "credentials"
	LogFile        = "log"
)

// Start runs the program on the files in dir, until End. changed is called whenever Ready or Failure say something else.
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
	cmd.Args[0] = filepath.Join(dir, "quorate") // by which it is found after a crash (processes.From)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = endGrace
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = []string{"HOME=" + dir, "HTTP2_READ_IDLE_TIMEOUT_SECONDS=5", "HTTP2_PING_TIMEOUT_SECONDS=5"} // as the manifests do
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

// arguments are those of the manifests, with other places for files and ports.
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

// freeAddress is one of loopback on which nobody listens. If somebody is quicker, the name server ends, and is started again.
func freeAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("find a free port for the DNS server: %w", err)
	}
	return listener.Addr().String(), listener.Close()
}

var serving = regexp.MustCompile(`(?m)^serving \S+ at (\S+) `)

// follow waits until the name server says where it answers, and that it is ready. Once it is, it stays so.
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

// Ready tells whether its readiness probe succeeds.
func (s *Server) Ready() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ready
}

// Failure is why the process has ended; nil while it runs.
func (s *Server) Failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Address is where on this machine a port of the pod answers: that of the name server, of its probes, and of the forwarder
// beside it, which passes questions about the zone on. It is empty for other ports, and before it answers.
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

// End ends the process, and returns when it is gone.
func (s *Server) End() {
	s.cancel()
	<-s.ended
}

// Program is the quorate that plays name servers: the one that is named, or else the one beside this program. It is empty
// where there is none.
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

// Clear ends what was started below dir and is nobody's any more, and removes its files.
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
