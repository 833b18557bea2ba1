package session

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestWebhookReceivesEachWaitAndOutcome(t *testing.T) {
	t.Parallel()
	received := make(chan Notification, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m Notification
		if json.NewDecoder(r.Body).Decode(&m) == nil && r.Method == http.MethodPost {
			received <- m
		}
	}))
	defer hook.Close()
	var output strings.Builder
	s := &Session{Narration: &output, Now: time.Now, Notify: NotifyConfig{URL: hook.URL}}
	for _, outcome := range []error{nil, rollout.ErrStopped, errors.New("disk full")} {
		n := s.newNotifier("bank", "run")
		for _, e := range []rollout.Event{
			{Type: rollout.EventStepWait, Message: "waiting for a pod"},
			{Type: rollout.EventStepWait, Message: "waiting for `quorate resume`", Awaits: planner.AwaitResume},
			{Type: rollout.EventStepWait, Message: "waiting for `quorate resume`", Awaits: planner.AwaitResume},
			{Type: rollout.EventStepWait, Message: "waiting for `quorate approve eu`", Awaits: planner.AwaitApproval},
		} {
			n.handleEvent(e)
		}
		n.reportOutcome(outcome)
	}
	close(received)
	var events []NotificationEvent
	for m := range received {
		events = append(events, m.Event)
		assert.Equal(t, m.Deployment, "bank")
	}
	waits := []NotificationEvent{NotifyPaused, NotifyWaiting}
	assert.DeepEqual(t, events, slices.Concat(waits, []NotificationEvent{NotifyDone}, waits, []NotificationEvent{NotifyStopped}, waits,
		[]NotificationEvent{NotifyFailed}))
	assert.Equal(t, output.String(), "")
}

func TestFailedNotificationHidesWebhookURL(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.NotFoundHandler())
	closedURL := hook.URL + "/secret"
	hook.Close()
	var output strings.Builder
	s := &Session{Narration: &output, Now: time.Now, Notify: NotifyConfig{URL: closedURL, Command: filepath.Join(t.TempDir(), "missing")}}
	n := s.newNotifier("bank", "run")
	n.reportOutcome(nil)
	assert.Assert(t, output.String() != "" && !strings.Contains(output.String(), "secret"), output.String())
	for address, valid := range map[string]bool{
		"": true, "https://hooks.example.com/x": true, "hooks.example.com": false, "file:///x": false,
	} {
		assert.Equal(t, NotifyConfig{URL: address}.CheckReceivers() == nil, valid, address)
	}
}

// Following the redirect would drop the message body.
func TestWebhookRedirectIsAnError(t *testing.T) {
	t.Parallel()
	requests := 0
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests++
		if r.URL.Path != "/new" {
			http.Redirect(w, r, "/new", http.StatusFound)
		}
	}))
	defer hook.Close()
	var output strings.Builder
	s := &Session{Narration: &output, Now: time.Now, Notify: NotifyConfig{URL: hook.URL + "/secret"}}
	s.newNotifier("bank", "run").reportOutcome(nil)
	assert.Equal(t, requests, 1)
	assert.Assert(t, strings.Contains(output.String(), "302") && !strings.Contains(output.String(), "secret"), output.String())
}

// A missing program is rejected before the run. Only the end of a long output is shown.
func TestNotifyCommand(t *testing.T) {
	t.Parallel()
	missing := NotifyConfig{Command: filepath.Join(t.TempDir(), "missing")}
	assert.ErrorContains(t, missing.CheckReceivers(), "no such file")
	assert.NilError(t, NotifyConfig{Command: "sh"}.CheckReceivers())
	verbose := filepath.Join(t.TempDir(), "loud")
	subprocess.WriteShellScript(t, verbose, `head -c 100000 /dev/zero | tr '\0' x; exit 3`)
	var output strings.Builder
	n := (&Session{Narration: &output, Now: time.Now, Notify: NotifyConfig{Command: verbose}}).newNotifier("bank", "run")
	n.reportOutcome(nil)
	assert.Assert(t, strings.Contains(output.String(), "exit status 3: xxx") && output.Len() < 1000, "%d bytes: %.200s", output.Len(),
		output.String())
}

func TestBackupCommandOutputIsParsed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := &Clusters{Deployment: &Deployment{File: filepath.Join(dir, "topology.yaml"), Topology: &regions.Topology{}}}
	for text, want := range map[string]string{
		"echo ready; echo 2026-03-02T04:00:00+01:00": "2026-03-02T03:00:00Z",
		"echo 1772420400":         "2026-03-02T03:00:00Z",
		"echo yesterday":          "",
		"exit 3":                  "",
		"echo 1772420400; exit 1": "",
		"true":                    "",
	} {
		subprocess.WriteShellScript(t, filepath.Join(dir, "last"), text)
		got, err := w.runBackupCommand(t.Context(), []string{"./last"})
		if want == "" {
			assert.Assert(t, err != nil, "%s: %s", text, got)
			continue
		}
		assert.NilError(t, err, text)
		assert.Equal(t, got.UTC().Format(time.RFC3339), want, text)
	}
}
