package servers

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

// Server is a DNS server process. It is not safe for concurrent use.
type Server struct {
	Kind    Kind
	Address string // host:port, UDP and TCP
	Dir     string
	KeyFile string // the key in BIND format; KnotKeyFile has it in keymgr format
	Config  Config // with defaults and keys filled in

	KnotKeyFile string

	templateData templateData
	argv         []string
	cmd          *exec.Cmd     // nil if not running
	done         chan struct{} // closed when cmd exits
}

// Launch starts a primary in dir and waits until it serves its zones. Stop it with Stop or Kill9. Tests use Start instead.
func Launch(ctx context.Context, dir string, kind Kind, cfg Config) (*Server, error) {
	cfg = cfg.withDefaults()
	s := templateData{Config: cfg}
	for _, to := range cfg.NotifyTo {
		a, err := netip.ParseAddrPort(to)
		if err != nil {
			return nil, err
		}
		s.NotifyTo = append(s.NotifyTo, a)
	}
	return launch(ctx, dir, kind, s)
}

func launch(ctx context.Context, dir string, kind Kind, s templateData) (*Server, error) {
	host := "127.0.0.1"
	if s.IPv6 {
		host = "::1"
	}
	var err error
	if !s.IsValid() {
		if s.AddrPort, err = freeAddress(host); err != nil {
			return nil, err
		}
	}
	s.Dir, s.File, s.Workers = dir, "zone0", max(s.Workers, 1)
	argv, err := commandLine(kind, dir, s.Workers)
	if err != nil {
		return nil, err
	}
	server := &Server{
		Kind: kind, Address: s.AddrPort.String(), Dir: dir, Config: s.Config, templateData: s, argv: argv,
		KeyFile: filepath.Join(dir, "tsig.key"), KnotKeyFile: filepath.Join(dir, "tsig.conf"),
	}
	if err := s.writeConfigFiles(kind); err != nil {
		return nil, err
	}
	if kind == PowerDNS {
		if err := s.initPowerDNSDatabase(ctx); err != nil {
			return nil, err
		}
	}
	return server, server.Start(ctx)
}

// commandLine returns the command that runs a server in the foreground.
func commandLine(kind Kind, dir string, workers int) ([]string, error) {
	config, n := filepath.Join(dir, configFileName(kind)), strconv.Itoa(workers)
	argv, ok := map[Kind][]string{
		BIND:     {"named", "-g", "-n", n, "-U", n, "-c", config},
		Knot:     {"knotd", "-c", config},
		PowerDNS: {"pdns_server", "--config-dir=" + dir},
		NSD:      {"nsd", "-d", "-c", config},
		Unbound:  {"unbound", "-d", "-c", config},
		CoreDNS:  {os.Getenv(CoreDNSEnvVar), "-conf", config},
	}[kind]
	if !ok {
		return nil, fmt.Errorf("name server %q is not known", kind)
	}
	path, err := exec.LookPath(argv[0])
	if err != nil && kind != CoreDNS {
		path, err = exec.LookPath("/usr/sbin/" + argv[0]) // Debian's location, which is not in every user's PATH
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not installed (.ci/packages names; %s for CoreDNS): %w", kind, CoreDNSEnvVar, err)
	}
	argv[0] = path
	return argv, nil
}

// Start restarts a stopped server with the same port and directory, and waits until it is ready. It kills a server that does not become
// ready.
func (s *Server) Start(ctx context.Context) error {
	if err := s.startProcess(); err != nil {
		return err
	}
	if err := s.waitUntilReady(ctx); err != nil {
		return errors.Join(fmt.Errorf("%w; its log:\n%s", err, s.Log(40)), s.Kill9())
	}
	return nil
}

// Running reports whether the server was started and has not been stopped or killed.
func (s *Server) Running() bool { return s.cmd != nil }
