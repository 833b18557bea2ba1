//go:build soak

package e2e

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

func apiFaultsByName() map[string]apiFault {
	return map[string]apiFault{
		"conflict":           respondWithStatus(http.StatusConflict, "Conflict"),
		"throttled":          respondWithStatus(http.StatusTooManyRequests, "TooManyRequests", "Retry-After", "1"),
		"throttled-curtly":   respondWithStatus(http.StatusTooManyRequests, "TooManyRequests"),
		"internal-error":     respondWithStatus(http.StatusInternalServerError, "InternalError"),
		"unavailable":        respondWithStatus(http.StatusServiceUnavailable, "ServiceUnavailable"),
		"expired":            respondWithStatus(http.StatusUnauthorized, "Unauthorized"),
		"reset":              resetBeforeForwarding,
		"done-and-reset":     forwardThenReset,
		"done-and-no-answer": forwardThenHang,
		"stale-watches":      delayWatchEvents,
		"another-cluster":    forwardToWrongCluster,
	}
}

// Each kind of API request fails once during an upgrade. Re-running the same command eventually completes it, and at most one replica is
// down at any time.
func TestUpgradeSurvivesAPIServerFaults(t *testing.T) {
	skipUnlessConfigured(t)
	t.Parallel()
	for _, name := range slices.Sorted(maps.Keys(apiFaultsByName())) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "api-"+name)
			proxy := d.routeThroughProxy()
			d.mustApply()
			before := len(d.journalEntries())
			podEvents := podaudit.StartRecording(t, d.sandbox.clients, d.settings.Name)
			d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
			proxy.setFault(apiFaultsByName()[name])
			d.retryApplyUntilSuccess()
			proxy.setFault(nil)
			d.mustApply()
			podEvents.Close()
			podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:])
			d.expectSteadyState()
			d.expectEmptyPlan()
			t.Logf("%d kinds of requests: %q", len(proxy.faultedRequestKinds()), proxy.faultedRequestKinds())
			for _, kind := range []string{"GET configmaps", "GET pods", "PATCH statefulsets", "PUT leases"} {
				if !slices.Contains(proxy.faultedRequestKinds(), kind) {
					t.Errorf("no fault was injected into %s", kind)
				}
			}
		})
	}
}

// retryApplyUntilSuccess re-runs apply until it succeeds. The fault hits different requests in each attempt.
func (d *testDeployment) retryApplyUntilSuccess() {
	d.t.Helper()
	const maxAttempts = 60
	for range maxAttempts {
		r := d.runQuorate("apply", "--auto-approve")
		switch r.code {
		case 0:
			return
		case 1, 11, 12, 17: // expected failures; the next attempt resumes
		default:
			d.t.Fatalf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	d.t.Fatalf("no success in %d attempts", maxAttempts)
}
