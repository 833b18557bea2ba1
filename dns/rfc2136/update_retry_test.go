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

// newPublisherWithFailingNames starts a server that returns SERVFAIL for messages with any of these labels. For other names, it records
// the number of backoffs before each was written.
func newPublisherWithFailingNames(t *testing.T, labels ...string) (p *rfc2136.Publisher, backoffs *atomic.Int32, written map[string]int32) {
	backoffs, written = new(atomic.Int32), map[string]int32{}
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Opcode != mdns.OpcodeUpdate {
			return injectedFault{}
		}
		for _, rr := range m.Ns {
			if label, _, _ := strings.Cut(rr.Header().Name, "."); slices.Contains(labels, label) {
				return injectedFault{rcode: mdns.RcodeServerFailure}
			}
		}
		for _, rr := range m.Ns {
			written[rr.Header().Name] = backoffs.Load()
		}
		return injectedFault{}
	})
	p = server.newPublisher(func(c *rfc2136.Config) {
		backoff := c.Backoff
		c.Attempts, c.Backoff = 0, func(n int) (wait time.Duration) {
			backoffs.Add(1)
			return backoff(n)
		}
	})
	return p, backoffs, written
}

// Other names in the message wait for a few backoffs, not for all retries.
func TestFailingNameDoesNotDelayOthers(t *testing.T) {
	for n, labels := range map[int][]string{2: {"bank-1"}, 3: {"bank-0"}, 50: {"bank-17"}, 51: {"bank-3", "bank-45"}} {
		p, backoffs, written := newPublisherWithFailingNames(t, labels...)
		for i, err := range applyAndCollectErrors(t, p, createOwnedNames(n)...) {
			label, _, _ := strings.Cut(createOwnedNames(n)[i].Name, ".")
			switch fails := slices.Contains(labels, label); {
			case fails != (err != nil):
				t.Errorf("%s of %d: %v", label, n, err)
			case !fails && written[createOwnedNames(n)[i].Name] > 3:
				t.Errorf("%s of %d was written after %d pauses", label, n, written[createOwnedNames(n)[i].Name])
			}
		}
		if got := backoffs.Load(); got != rfc2136.DefaultAttempts-1 {
			t.Errorf("%v: tried again after %d pauses, want %d", labels, got, rfc2136.DefaultAttempts-1)
		}
	}
}

func TestBusyServerIsNotFlooded(t *testing.T) {
	server := startFakePrimary(t, func(_ int, m *mdns.Msg) injectedFault {
		if m.Opcode == mdns.OpcodeUpdate {
			return injectedFault{rcode: mdns.RcodeServerFailure}
		}
		return injectedFault{}
	})
	before := 0
	p := server.newPublisher(func(c *rfc2136.Config) {
		backoff := c.Backoff
		c.Attempts, c.Backoff = 0, func(n int) time.Duration {
			sent := server.messageCount(mdns.OpcodeUpdate)
			if sent-before > 8 {
				t.Errorf("%d messages were sent before pause %d", sent-before, n)
			}
			before = sent
			return backoff(n)
		}
	})
	for i, err := range applyAndCollectErrors(t, p, createOwnedNames(50)...) {
		if err == nil {
			t.Errorf("%d: no error", i)
		}
	}
}
