package rfc2136_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns/rfc2136"
)

// failing starts a server that returns SERVFAIL for messages with any of these labels. For other names, it records the number of backoffs
// before each was written.
func failing(t *testing.T, labels ...string) (p *rfc2136.Publisher, paused *atomic.Int32, written map[string]int32) {
	paused, written = new(atomic.Int32), map[string]int32{}
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Opcode != mdns.OpcodeUpdate {
			return fault{}
		}
		for _, rr := range m.Ns {
			if label, _, _ := strings.Cut(rr.Header().Name, "."); slices.Contains(labels, label) {
				return fault{rcode: mdns.RcodeServerFailure}
			}
		}
		for _, rr := range m.Ns {
			written[rr.Header().Name] = paused.Load()
		}
		return fault{}
	})
	p = server.publisher(func(c *rfc2136.Config) {
		again := c.Backoff
		c.Attempts, c.Backoff = 0, func(n int) (wait time.Duration) {
			paused.Add(1)
			return again(n)
		}
	})
	return p, paused, written
}

// Other names in the message wait for a few backoffs, not for all retries.
func TestFailingNameHoldsUpNoOther(t *testing.T) {
	for n, labels := range map[int][]string{2: {"bank-1"}, 3: {"bank-0"}, 50: {"bank-17"}, 51: {"bank-3", "bank-45"}} {
		p, paused, written := failing(t, labels...)
		for i, err := range applyAll(t, p, many(n)...) {
			label, _, _ := strings.Cut(many(n)[i].Name, ".")
			switch fails := slices.Contains(labels, label); {
			case fails != (err != nil):
				t.Errorf("%s of %d: %v", label, n, err)
			case !fails && written[many(n)[i].Name] > 3:
				t.Errorf("%s of %d was written after %d pauses", label, n, written[many(n)[i].Name])
			}
		}
		if got := paused.Load(); got != rfc2136.DefaultAttempts-1 {
			t.Errorf("%v: tried again after %d pauses, want %d", labels, got, rfc2136.DefaultAttempts-1)
		}
	}
}

func TestBusyServerIsNotFlooded(t *testing.T) {
	server := startPrimary(t, func(_ int, m *mdns.Msg) fault {
		if m.Opcode == mdns.OpcodeUpdate {
			return fault{rcode: mdns.RcodeServerFailure}
		}
		return fault{}
	})
	before := 0
	p := server.publisher(func(c *rfc2136.Config) {
		again := c.Backoff
		c.Attempts, c.Backoff = 0, func(n int) time.Duration {
			sent := server.count(mdns.OpcodeUpdate)
			if sent-before > 8 {
				t.Errorf("%d messages were sent before pause %d", sent-before, n)
			}
			before = sent
			return again(n)
		}
	})
	for i, err := range applyAll(t, p, many(50)...) {
		if err == nil {
			t.Errorf("%d: no error", i)
		}
	}
}
