package servers

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"testing"
)

// The environment variables that enable these tests.
const (
	EnableEnvVar  = "QUORATE_NAMESERVERS" // 1 if the DNS servers are installed
	CoreDNSEnvVar = "QUORATE_COREDNS"     // path of the binary
)

// SkipUnlessEnabled skips the test unless real DNS servers are enabled.
func SkipUnlessEnabled(t testing.TB) {
	t.Helper()
	if os.Getenv(EnableEnvVar) != "1" {
		t.Skipf("real name servers: set %s=1 where they are installed (.ci/packages names)", EnableEnvVar)
	}
}

// TestServer is a server that stops when its test ends, and prints its log if the test failed.
type TestServer struct {
	*Server
	Zone string
	Key  TSIGKey
}

// Start runs a primary for a test and waits until it is ready.
func Start(t testing.TB, kind Kind, cfg Config) *TestServer {
	t.Helper()
	return startForTest(t, func(ctx context.Context, dir string) (*Server, error) { return Launch(ctx, dir, kind, cfg) })
}

// ForEachKind runs a test in parallel against a primary of each kind, by default those that support DNS UPDATE.
func ForEachKind(t *testing.T, cfg Config, test func(*testing.T, *TestServer), kinds ...Kind) {
	t.Helper()
	SkipUnlessEnabled(t)
	if len(kinds) == 0 {
		kinds = UpdatableKinds()
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, Start(t, kind, cfg))
		})
	}
}

func startForTest(t testing.TB, launch func(context.Context, string) (*Server, error)) *TestServer {
	t.Helper()
	SkipUnlessEnabled(t)
	// The path of t.TempDir can be too long for the servers' Unix sockets (108 bytes).
	dir, err := os.MkdirTemp("", "names-") //nolint:usetesting // see above
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	server, err := launch(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	p := &TestServer{Server: server, Zone: server.Config.Zone, Key: server.Config.Key}
	t.Cleanup(func() { p.cleanup(t) })
	return p
}

func (p *TestServer) cleanup(t testing.TB) {
	if p.Running() {
		if err := p.Server.Kill9(); err != nil {
			t.Error(err)
		}
	}
	if t.Failed() {
		t.Logf("the end of the log of %s at %s:\n%s", p.Kind, p.Address, p.Log(40))
	}
}

// Stop sends SIGTERM and waits for the server to exit.
func (p *TestServer) Stop(t testing.TB) { mustSucceed(t, p.Server.Stop()) }

// Kill9 sends SIGKILL to simulate a crash.
func (p *TestServer) Kill9(t testing.TB) { mustSucceed(t, p.Server.Kill9()) }

// Start restarts a stopped server and waits until it is ready.
func (p *TestServer) Start(t testing.TB) { mustSucceed(t, p.Server.Start(t.Context())) }

// Restart calls Stop and Start.
func (p *TestServer) Restart(t testing.TB) {
	p.Stop(t)
	p.Start(t)
}

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// DownstreamConfig configures a secondary or a resolver.
type DownstreamConfig struct {
	Key     TSIGKey  // optional
	Address string   // listen host:port, if the primary must know it in advance (see FreeAddress); optional
	IPv6    bool     // listen on ::1
	Forward bool     // Unbound resolver: use forward-zone instead of stub-zone
	Cache   bool     // resolver: cache answers for their TTL instead of as briefly as possible
	OverUDP bool     // NSD secondary: try IXFR over UDP first
	NoWait  bool     // do not wait until it serves the zone, because the primary may be down
	Extra   []string // raw lines for the server section (BIND: options), such as "min-refresh-time 1;"
}

// FreeAddress returns an address on 127.0.0.1 that is currently free for UDP and TCP.
func FreeAddress(t testing.TB) string {
	t.Helper()
	a, err := freeAddress("127.0.0.1")
	mustSucceed(t, err)
	return a.String()
}

// StartSecondary runs a secondary that transfers the zone from primary, and waits until it serves the zone.
func StartSecondary(t testing.TB, kind Kind, primary, zone string, f DownstreamConfig) *TestServer {
	t.Helper()
	return startDownstream(t, kind, primary, zone, f, templateData{Secondary: true})
}

// StartResolver runs Unbound or CoreDNS as a resolver that sends the zone's queries to authority.
func StartResolver(t testing.TB, kind Kind, authority, zone string, f DownstreamConfig) *TestServer {
	t.Helper()
	if kind != Unbound && kind != CoreDNS {
		t.Fatalf("%s is run as no resolver here", kind)
	}
	return startDownstream(t, kind, authority, zone, f, templateData{Resolver: true})
}

func startDownstream(t testing.TB, kind Kind, from, zone string, f DownstreamConfig, s templateData) *TestServer {
	t.Helper()
	SkipUnlessEnabled(t)
	var err, err2 error
	s.From, err = netip.ParseAddrPort(from)
	if f.Address != "" {
		s.AddrPort, err2 = netip.ParseAddrPort(f.Address)
	}
	mustSucceed(t, errors.Join(err, err2))
	s.Config = Config{Zone: zone, Key: f.Key, IPv6: f.IPv6, Extra: f.Extra}
	s.Forward, s.Cache, s.OverUDP, s.noWait = f.Forward, f.Cache, f.OverUDP, f.NoWait
	return startForTest(t, func(ctx context.Context, dir string) (*Server, error) { return launch(ctx, dir, kind, s) })
}
