//go:build soak

package e2e

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

func apiFaults() map[string]apiFault {
	return map[string]apiFault{
		"conflict":           answers(http.StatusConflict, "Conflict"),
		"throttled":          answers(http.StatusTooManyRequests, "TooManyRequests", "Retry-After", "1"),
		"throttled-curtly":   answers(http.StatusTooManyRequests, "TooManyRequests"),
		"internal-error":     answers(http.StatusInternalServerError, "InternalError"),
		"unavailable":        answers(http.StatusServiceUnavailable, "ServiceUnavailable"),
		"expired":            answers(http.StatusUnauthorized, "Unauthorized"),
		"reset":              breaks,
		"done-and-reset":     silences,
		"done-and-no-answer": hangs,
		"stale-watches":      lags,
		"another-cluster":    mixesUp,
	}
}

// Each kind of API request fails once during an upgrade. Re-running the same command eventually completes it, and at most one replica is
// down at any time.
func TestFaultsOfAPIServers(t *testing.T) {
	t.Parallel()
	for _, name := range slices.Sorted(maps.Keys(apiFaults())) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, sandbox(t, "gate-on"), "api-"+name)
			proxy := b.proxied()
			b.apply()
			before := len(b.journals())
			recorded := podwatch.Record(t, b.sandbox.clients, b.settings.Name)
			b.write(func(s *settings) { s.Image = "v25.4.1" })
			proxy.gives(apiFaults()[name])
			b.persists()
			proxy.gives(nil)
			b.apply()
			recorded.Close()
			recorded.Judge(t, b.journals()[before:])
			b.expectSettled()
			b.expectEmpty()
			t.Logf("%d kinds of requests: %q", len(proxy.faulty()), proxy.faulty())
			for _, kind := range []string{"GET configmaps", "GET pods", "PATCH statefulsets", "PUT leases"} {
				if !slices.Contains(proxy.faulty(), kind) {
					t.Errorf("no fault was injected into %s", kind)
				}
			}
		})
	}
}

// persists re-runs apply until it succeeds. The fault hits different requests in each attempt.
func (b *bank) persists() {
	b.t.Helper()
	const most = 60
	for range most {
		r := b.quorate("apply", "--auto-approve")
		switch r.code {
		case 0:
			return
		case 1, 11, 12, 17: // expected failures; the next attempt resumes
		default:
			b.t.Fatalf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	b.t.Fatalf("no success in %d attempts", most)
}
