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
	Variable        = "QUORATE_NAMESERVERS" // 1 if the DNS servers are installed
	CoreDNSVariable = "QUORATE_COREDNS"     // path of the binary
)

// Needed skips the test unless real DNS servers are enabled.
func Needed(t testing.TB) {
	t.Helper()
	if os.Getenv(Variable) != "1" {
		t.Skipf("real name servers: set %s=1 where they are installed (.ci/packages names)", Variable)
	}
}

// Primary is a server that stops when its test ends, and prints its log if the test failed.
type Primary struct {
	*Server
	Zone string
	Key  TSIGKey
}

// Start runs a primary for a test and waits until it is ready.
func Start(t testing.TB, kind Kind, cfg Config) *Primary {
	t.Helper()
	return start(t, func(ctx context.Context, dir string) (*Server, error) { return Launch(ctx, dir, kind, cfg) })
}

// Each runs a test in parallel against a primary of each kind, by default those that support DNS UPDATE.
func Each(t *testing.T, cfg Config, test func(*testing.T, *Primary), kinds ...Kind) {
	t.Helper()
	Needed(t)
	if len(kinds) == 0 {
		kinds = Updatable()
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, Start(t, kind, cfg))
		})
	}
}

func start(t testing.TB, launch func(context.Context, string) (*Server, error)) *Primary {
	t.Helper()
	Needed(t)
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
	p := &Primary{Server: server, Zone: server.Config.Zone, Key: server.Config.Key}
	t.Cleanup(func() { p.end(t) })
	return p
}

func (p *Primary) end(t testing.TB) {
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
func (p *Primary) Stop(t testing.TB) { check(t, p.Server.Stop()) }

// Kill9 sends SIGKILL to simulate a crash.
func (p *Primary) Kill9(t testing.TB) { check(t, p.Server.Kill9()) }

// Start restarts a stopped server and waits until it is ready.
func (p *Primary) Start(t testing.TB) { check(t, p.Server.Start(t.Context())) }

// Restart calls Stop and Start.
func (p *Primary) Restart(t testing.TB) {
	p.Stop(t)
	p.Start(t)
}

// Reload makes the server reload its files.
func (p *Primary) Reload(t testing.TB) { check(t, p.Server.Reload()) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Following configures a secondary or a resolver.
type Following struct {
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
	check(t, err)
	return a.String()
}

// Secondary runs a secondary that transfers the zone from primary, and waits until it serves the zone.
func Secondary(t testing.TB, kind Kind, primary, zone string, f Following) *Primary {
	t.Helper()
	return follow(t, kind, primary, zone, f, settings{Secondary: true})
}

// Resolver runs Unbound or CoreDNS as a resolver that sends the zone's queries to authority.
func Resolver(t testing.TB, kind Kind, authority, zone string, f Following) *Primary {
	t.Helper()
	if kind != Unbound && kind != CoreDNS {
		t.Fatalf("%s is run as no resolver here", kind)
	}
	return follow(t, kind, authority, zone, f, settings{Resolver: true})
}

func follow(t testing.TB, kind Kind, from, zone string, f Following, s settings) *Primary {
	t.Helper()
	Needed(t)
	var err, err2 error
	s.From, err = netip.ParseAddrPort(from)
	if f.Address != "" {
		s.AddrPort, err2 = netip.ParseAddrPort(f.Address)
	}
	check(t, errors.Join(err, err2))
	s.Config = Config{Zone: zone, Key: f.Key, IPv6: f.IPv6, Extra: f.Extra}
	s.Forward, s.Cache, s.OverUDP, s.noWait = f.Forward, f.Cache, f.OverUDP, f.NoWait
	return start(t, func(ctx context.Context, dir string) (*Server, error) { return launch(ctx, dir, kind, s) })
}
