package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/regions"
)

// recordingAPI fakes a cluster with recorded runs, one of which may hold the Lease.
type recordingAPI struct {
	emptyAPI
	runs   regions.Runs
	holder string
}

func (h recordingAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := h.answer(r)
	switch {
	case strings.HasSuffix(r.URL.Path, "/configmaps/quorate-bank"):
		status, body = 200, object{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": object{
				"name": "quorate-bank", "namespace": "bank",
				"resourceVersion": "7",
			},
			"data": object{"inventory.json": "[]", "runs.json": string(h.runs)},
		}
	case strings.HasSuffix(r.URL.Path, "/leases/quorate-bank"):
		status, body = 200, object{
			"kind": "Lease", "apiVersion": "coordination.k8s.io/v1", "metadata": object{
				"name": "quorate-bank", "namespace": "bank",
				"resourceVersion": "8",
			},
			"spec": object{
				"holderIdentity": h.holder, "leaseDurationSeconds": 30,
				"renewTime": historyNow().Add(-5 * time.Second).Format(metav1.RFC3339Micro),
			},
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

func historyNow() time.Time { return time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC) }

// recorded encodes the runs, which must be ordered oldest first.
func recorded(t *testing.T, runs ...regions.RunRecord) regions.Runs {
	t.Helper()
	var out regions.Runs
	for _, run := range runs {
		var err error
		out, err = out.With(run)
		assert.NilError(t, err)
	}
	return out
}

// historyClusters starts two clusters with different records of the same runs, and a third that denies all requests.
func historyClusters(t *testing.T) (kubeconfig string) {
	t.Helper()
	began := func(minutes int) time.Time { return historyNow().Add(-time.Duration(minutes) * time.Minute) }
	dead := regions.RunRecord{
		ID: "dead", Who: "eve@gone", Started: began(90), Told: began(80), Steps: 9, Done: 3, Step: "use1/partition/bank-2",
	}
	older := dead
	older.Told, older.Done, older.Step = began(85), 1, "use1/apply"
	failed := regions.RunRecord{
		ID: "failed", Who: hostile + "\nroot@here", Started: began(60), Told: began(50), Ended: began(50), Steps: 9,
		Outcome: regions.OutcomeFailed, Reason: "no\n" + hostile,
	}
	running := regions.RunRecord{ID: "running", Who: "ana@laptop", Started: began(10), Told: began(1), Steps: 9, Done: 4}
	return kubeconfigOf(t, map[string]string{
		"use1": serverOf(t, recordingAPI{emptyAPI{"use1", "us-east1", "v1.37.2"}, recorded(t, dead, failed), "running"}),
		"usw1": serverOf(t, recordingAPI{emptyAPI{"usw1", "us-west1", "v1.37.2"}, recorded(t, older, failed, running), "running"}),
		"euw1": refusing(t),
	})
}

func refusing(t *testing.T) (url string) {
	t.Helper()
	return serverOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		_, _ = w.Write([]byte(`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403}`))
	}))
}

func TestHistory(t *testing.T) {
	inFixture(t)
	kubeconfig, state := historyClusters(t), t.TempDir()
	journal := filepath.Join(state, "bank", "dead.jsonl")
	assert.NilError(t, os.MkdirAll(filepath.Dir(journal), 0o700))
	assert.NilError(t, os.WriteFile(journal, nil, 0o600))
	call := func(line, kubeconfig string, code int) (out, said string) {
		t.Helper()
		var printed, told bytes.Buffer
		p := &process{in: strings.NewReader(""), out: &printed, err: &told, env: func(string) string {
			return ""
		}, now: historyNow, interrupts: &session.Interrupts{}}
		if got := p.run(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig, "--state-dir", state)); got != code {
			t.Errorf("%s exits with %d, want %d:\n%s", line, got, code, told.String())
		}
		return printed.String(), told.String()
	}
	decoded := func(text string) (h view.History) {
		t.Helper()
		assert.NilError(t, json.Unmarshal([]byte(text), &h))
		return h
	}

	out, told := call("history --output json", kubeconfig, ExitOK)
	all := decoded(out)
	var states []string
	for _, r := range all.Runs {
		states = append(states, r.ID+" "+r.State)
	}
	assert.DeepEqual(t, states, []string{"running running", "failed failed", "dead dead"})
	assert.DeepEqual(t, all.Silent, []string{"euw1"})
	assert.Assert(t, strings.Contains(told, "euw1") && !strings.Contains(told, "use1"), told)
	assert.Equal(t, all.Runs[0].Seconds, 600.0)
	assert.Equal(t, all.Runs[1].Reason, "no\n"+hostile)

	out, _ = call("history dead --output json", kubeconfig, ExitOK)
	one := decoded(out).Runs
	assert.Equal(t, len(one), 1)
	assert.Equal(t, one[0].Step, "use1/partition/bank-2") // from the cluster with the latest record
	assert.Equal(t, one[0].Journal, journal)
	assert.Equal(t, one[0].Seconds, 600.0)

	call("history nonesuch", kubeconfig, ExitInvalid)
	call("history dead failed", kubeconfig, ExitInvalid)
	silent := refusing(t)
	call("history", kubeconfigOf(t, map[string]string{"use1": silent, "usw1": silent, "euw1": silent}), ExitUnreachable)
}

// Untrusted recorded text stays in its table cell and cannot control the terminal.
func TestHistoryForPeople(t *testing.T) {
	inFixture(t)
	kubeconfig := historyClusters(t)
	for line, rows := range map[string]int{"history": 4, "history failed": 5} {
		var out bytes.Buffer
		p := &process{in: strings.NewReader(""), out: &out, err: &bytes.Buffer{}, env: func(string) string {
			return ""
		}, now: historyNow, interrupts: &session.Interrupts{}}
		assert.Equal(t, p.run(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig, "--state-dir", t.TempDir())), ExitOK)
		steers := func(r rune) bool { return r != '\n' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) }
		if strings.Count(out.String(), "\n") != rows || slices.ContainsFunc([]rune(out.String()), steers) {
			t.Errorf("%s prints\n%q", line, out.String())
		}
		t.Logf("\n%s", out.String())
	}
}
