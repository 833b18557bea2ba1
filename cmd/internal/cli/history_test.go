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

// runHistoryAPIServer fakes a cluster with recorded runs, one of which may hold the Lease.
type runHistoryAPIServer struct {
	emptyAPIServer
	runs        regions.RunHistory
	leaseHolder string
}

func (h runHistoryAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := h.responseFor(r)
	switch {
	case strings.HasSuffix(r.URL.Path, "/configmaps/quorate-bank"):
		status, body = 200, jsonObject{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": jsonObject{
				"name": "quorate-bank", "namespace": "bank",
				"resourceVersion": "7",
			},
			"data": jsonObject{"inventory.json": "[]", "runs.json": string(h.runs)},
		}
	case strings.HasSuffix(r.URL.Path, "/leases/quorate-bank"):
		status, body = 200, jsonObject{
			"kind": "Lease", "apiVersion": "coordination.k8s.io/v1", "metadata": jsonObject{
				"name": "quorate-bank", "namespace": "bank",
				"resourceVersion": "8",
			},
			"spec": jsonObject{
				"holderIdentity": h.leaseHolder, "leaseDurationSeconds": 30,
				"renewTime": historyTestTime().Add(-5 * time.Second).Format(metav1.RFC3339Micro),
			},
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

func historyTestTime() time.Time { return time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC) }

// encodeRunHistory encodes the runs, which must be ordered oldest first.
func encodeRunHistory(t *testing.T, runs ...regions.RunRecord) regions.RunHistory {
	t.Helper()
	var out regions.RunHistory
	for _, run := range runs {
		var err error
		out, err = out.WithRun(run)
		assert.NilError(t, err)
	}
	return out
}

// startHistoryClusters starts two clusters with different records of the same runs, and a third that denies all requests.
func startHistoryClusters(t *testing.T) (kubeconfig string) {
	t.Helper()
	minutesAgo := func(minutes int) time.Time { return historyTestTime().Add(-time.Duration(minutes) * time.Minute) }
	dead := regions.RunRecord{
		ID: "dead", User: "eve@gone", Started: minutesAgo(90), Updated: minutesAgo(80), Steps: 9, Done: 3, Step: "use1/partition/bank-2",
	}
	older := dead
	older.Updated, older.Done, older.Step = minutesAgo(85), 1, "use1/apply"
	failed := regions.RunRecord{
		ID: "failed", User: terminalControlSequences + "\nroot@here", Started: minutesAgo(60), Updated: minutesAgo(50),
		Ended: minutesAgo(50), Steps: 9,
		Outcome: regions.OutcomeFailed, Reason: "no\n" + terminalControlSequences,
	}
	running := regions.RunRecord{ID: "running", User: "ana@laptop", Started: minutesAgo(10), Updated: minutesAgo(1), Steps: 9, Done: 4}
	return writeKubeconfig(t, map[string]string{
		"use1": startAPIServer(t, runHistoryAPIServer{
			emptyAPIServer{"use1", "us-east1", "v1.37.2"},
			encodeRunHistory(t, dead, failed),
			"running",
		}),
		"usw1": startAPIServer(t, runHistoryAPIServer{emptyAPIServer{"usw1", "us-west1", "v1.37.2"}, encodeRunHistory(t, older, failed,
			running), "running"}),
		"euw1": startForbiddenAPIServer(t),
	})
}

func startForbiddenAPIServer(t *testing.T) (url string) {
	t.Helper()
	return startAPIServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		_, _ = w.Write([]byte(`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403}`))
	}))
}

func TestHistoryMergesRunsAcrossClusters(t *testing.T) {
	chdirToFixture(t)
	kubeconfig, state := startHistoryClusters(t), t.TempDir()
	journal := filepath.Join(state, "bank", "dead.jsonl")
	assert.NilError(t, os.MkdirAll(filepath.Dir(journal), 0o700))
	assert.NilError(t, os.WriteFile(journal, nil, 0o600))
	call := func(line, kubeconfig string, code int) (out, stderr string) {
		t.Helper()
		var printed, errOut bytes.Buffer
		p := &process{in: strings.NewReader(""), out: &printed, err: &errOut, env: func(string) string {
			return ""
		}, now: historyTestTime, interrupts: &session.InterruptDispatcher{}}
		if got := p.runCommandLine(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig, "--state-dir",
			state)); got != code {
			t.Errorf("%s exits with %d, want %d:\n%s", line, got, code, errOut.String())
		}
		return printed.String(), errOut.String()
	}
	decoded := func(text string) (h view.History) {
		t.Helper()
		assert.NilError(t, json.Unmarshal([]byte(text), &h))
		return h
	}

	out, errOut := call("history --output json", kubeconfig, ExitOK)
	all := decoded(out)
	var states []string
	for _, r := range all.Runs {
		states = append(states, r.ID+" "+r.State)
	}
	assert.DeepEqual(t, states, []string{"running running", "failed failed", "dead dead"})
	assert.DeepEqual(t, all.Unreachable, []string{"euw1"})
	assert.Assert(t, strings.Contains(errOut, "euw1") && !strings.Contains(errOut, "use1"), errOut)
	assert.Equal(t, all.Runs[0].Seconds, 600.0)
	assert.Equal(t, all.Runs[1].Reason, "no\n"+terminalControlSequences)

	out, _ = call("history dead --output json", kubeconfig, ExitOK)
	one := decoded(out).Runs
	assert.Equal(t, len(one), 1)
	assert.Equal(t, one[0].Step, "use1/partition/bank-2") // from the cluster with the latest record
	assert.Equal(t, one[0].Journal, journal)
	assert.Equal(t, one[0].Seconds, 600.0)

	call("history nonesuch", kubeconfig, ExitInvalid)
	call("history dead failed", kubeconfig, ExitInvalid)
	unreachable := startForbiddenAPIServer(t)
	call("history", writeKubeconfig(t, map[string]string{"use1": unreachable, "usw1": unreachable, "euw1": unreachable}), ExitUnreachable)
}

// Untrusted recorded text stays in its table cell and cannot control the terminal.
func TestHistoryTextEscapesControlCharacters(t *testing.T) {
	chdirToFixture(t)
	kubeconfig := startHistoryClusters(t)
	for line, rows := range map[string]int{"history": 4, "history failed": 5} {
		var out bytes.Buffer
		p := &process{in: strings.NewReader(""), out: &out, err: &bytes.Buffer{}, env: func(string) string {
			return ""
		}, now: historyTestTime, interrupts: &session.InterruptDispatcher{}}
		assert.Equal(t, p.runCommandLine(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig, "--state-dir",
			t.TempDir())), ExitOK)
		isControl := func(r rune) bool { return r != '\n' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) }
		if strings.Count(out.String(), "\n") != rows || slices.ContainsFunc([]rune(out.String()), isControl) {
			t.Errorf("%s prints\n%q", line, out.String())
		}
		t.Logf("\n%s", out.String())
	}
}
