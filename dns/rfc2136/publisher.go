package rfc2136

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/timers"
)

// Defaults and limits.
const (
	DefaultTimeout  = 10 * time.Second
	DefaultAttempts = 7
	// MaxBatchBytes limits the size of a message that combines change sets, so that compression pointers can reach every name (RFC 1035
	// §4.1.4: 14 bits).
	MaxBatchBytes = 16 << 10
)

// maxTCPMessageBytes follows from RFC 1035 §4.2.2.
const maxTCPMessageBytes = 1<<16 - 1

// Config configures a Publisher.
type Config struct {
	Server string // host:port of the primary
	// Zone restricts calls to this zone on the server, which may be a parent of the deployment's zone. If it is empty, any zone is
	// allowed, for example several reverse zones.
	Zone        string
	Key         Key  // signs updates and queries; if unset, the server must authorise by address
	Transfer    Key  // signs transfers; defaults to Key
	QueriesOnly bool // read with queries only, without attempting a transfer

	Timeout  time.Duration // for connecting and for replies; defaults to DefaultTimeout
	Attempts int           // per message, on transient failures; defaults to DefaultAttempts
	// Backoff returns the delay before retry n, starting at 1. The default doubles from 100 ms to 2 s, with 50% jitter.
	Backoff func(n int) time.Duration
	Now     func() time.Time // clock for signatures; defaults to time.Now
	// Dial defaults to net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	Log  *slog.Logger // optional
}

// Publisher is a dns.Provider that uses DNS UPDATE. It is safe for concurrent use and keeps no connection between calls.
type Publisher struct{ cfg Config }

var _ dns.Provider = (*Publisher)(nil)

// Open validates cfg and returns a Publisher without connecting.
func Open(cfg Config) (*Publisher, error) {
	host, port, err := net.SplitHostPort(cfg.Server)
	if err != nil || host == "" || port == "" {
		return nil, fmt.Errorf("DNS server %q: expected host:port, such as 192.0.2.1:53 or [2001:db8::1]:53", cfg.Server)
	}
	if cfg.Zone != "" {
		cfg.Zone = dns.Canonical(cfg.Zone)
		if _, ok := mdns.IsDomainName(cfg.Zone); !ok {
			return nil, fmt.Errorf("DNS zone %q is not a valid domain name", cfg.Zone)
		}
	}
	if cfg.Transfer.IsZero() {
		cfg.Transfer = cfg.Key
	}
	if cfg.Timeout <= 0 {
		cfg.Timeout = DefaultTimeout
	}
	if cfg.Attempts <= 0 {
		cfg.Attempts = DefaultAttempts
	}
	if cfg.Backoff == nil {
		cfg.Backoff = defaultBackoff
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Dial == nil {
		cfg.Dial = (&net.Dialer{}).DialContext
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	return &Publisher{cfg: cfg}, nil
}

func defaultBackoff(n int) time.Duration {
	wait := min(50*time.Millisecond<<min(n, 10), 2*time.Second)
	return wait/2 + rand.N(wait/2)
}

// Caps returns the capabilities of DNS UPDATE.
func (p *Publisher) Caps() dns.Caps {
	return dns.Caps{Atomic: true, Prerequisites: true, SRV: true, PTR: true, MaxBytes: maxTCPMessageBytes}
}

// String describes the server and zone.
func (p *Publisher) String() string {
	if p.cfg.Zone == "" {
		return "server " + p.cfg.Server
	}
	return "zone " + p.cfg.Zone + " on server " + p.cfg.Server
}

// validateZone returns the canonical zone of a call, which defaults to Config.Zone.
func (p *Publisher) validateZone(verb, zone string) (string, error) {
	if zone == "" {
		zone = p.cfg.Zone
	}
	if _, ok := mdns.IsDomainName(zone); !ok || zone == "" {
		return "", fmt.Errorf("cannot %s zone %q on DNS server %s: not a valid domain name", verb, zone, p.cfg.Server)
	}
	zone = dns.Canonical(zone)
	if p.cfg.Zone != "" && zone != p.cfg.Zone {
		return "", fmt.Errorf("cannot %s zone %s: this publisher is configured only for zone %s on DNS server %s", verb, zone,
			p.cfg.Zone, p.cfg.Server)
	}
	return zone, nil
}

func (p *Publisher) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, p.cfg.Timeout, fmt.Errorf("connection timed out after %v", p.cfg.Timeout))
	defer cancel()
	conn, err := p.cfg.Dial(ctx, "tcp", p.cfg.Server)
	if err != nil {
		if deadline, _ := ctx.Deadline(); !time.Now().Before(deadline) {
			<-ctx.Done() // a socket has its own timer for the deadline, which can fire first
		}
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return nil, &dialError{server: p.cfg.Server, err: err}
	}
	return conn, nil
}

// dialError is a failure to connect, so nothing was sent.
type dialError struct {
	server string
	err    error
}

func (e *dialError) Error() string {
	return fmt.Sprintf("connecting to DNS server %s over TCP: %v", e.server, e.err)
}

func (e *dialError) Unwrap() error { return e.err }

func (p *Publisher) waitForBackoff(ctx context.Context, attempt int) error {
	if !timers.Sleep(ctx, p.cfg.Backoff(attempt)) {
		return context.Cause(ctx)
	}
	return nil
}

func (p *Publisher) withServerAddress(err error) error {
	if sig, ok := errors.AsType[*TSIGError](err); ok {
		sig.Server = p.cfg.Server
		return err
	}
	return fmt.Errorf("DNS server %s: %w", p.cfg.Server, err)
}

func summarizeValues(values []string) string {
	switch len(values) {
	case 0:
		return "nothing"
	case 1:
		return values[0]
	}
	return fmt.Sprintf("%s and %d more", values[0], len(values)-1)
}
