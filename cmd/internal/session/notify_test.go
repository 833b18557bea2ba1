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
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestNotify(t *testing.T) {
	t.Parallel()
	heard := make(chan Message, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m Message
		if json.NewDecoder(r.Body).Decode(&m) == nil && r.Method == http.MethodPost {
			heard <- m
		}
	}))
	defer hook.Close()
	var said strings.Builder
	s := &Session{Narration: &said, Now: time.Now, Notify: Notify{URL: hook.URL}}
	for _, end := range []error{nil, rollout.ErrStopped, errors.New("disk full")} {
		n := s.notifier("bank", "run")
		for _, e := range []rollout.Event{
			{Type: rollout.EventStepWait, Message: "waiting for a pod"},
			{Type: rollout.EventStepWait, Message: "waiting for `quorate resume`", Awaits: rollout.AwaitsResume},
			{Type: rollout.EventStepWait, Message: "waiting for `quorate resume`", Awaits: rollout.AwaitsResume},
			{Type: rollout.EventStepWait, Message: "waiting for `quorate approve eu`", Awaits: rollout.AwaitsApproval},
		} {
			n.event(e)
		}
		n.end(end)
	}
	close(heard)
	var events []Happening
	for m := range heard {
		events = append(events, m.Event)
		assert.Equal(t, m.Deployment, "bank")
	}
	waits := []Happening{HappeningPaused, HappeningWaiting}
	assert.DeepEqual(t, events, slices.Concat(waits, []Happening{HappeningDone}, waits, []Happening{HappeningStopped}, waits,
		[]Happening{HappeningFailed}))
	assert.Equal(t, said.String(), "")
}

func TestNobodyHears(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.NotFoundHandler())
	refuses := hook.URL + "/secret"
	hook.Close()
	var said strings.Builder
	s := &Session{Narration: &said, Now: time.Now, Notify: Notify{URL: refuses, Command: filepath.Join(t.TempDir(), "missing")}}
	n := s.notifier("bank", "run")
	n.end(nil)
	assert.Assert(t, said.String() != "" && !strings.Contains(said.String(), "secret"), said.String())
	for address, valid := range map[string]bool{
		"": true, "https://hooks.example.com/x": true, "hooks.example.com": false, "file:///x": false,
	} {
		assert.Equal(t, Notify{URL: address}.CheckReceivers() == nil, valid, address)
	}
}

// Following the redirect would drop the message body.
func TestRedirectedWebhook(t *testing.T) {
	t.Parallel()
	asked := 0
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked++
		if r.URL.Path != "/new" {
			http.Redirect(w, r, "/new", http.StatusFound)
		}
	}))
	defer hook.Close()
	var said strings.Builder
	s := &Session{Narration: &said, Now: time.Now, Notify: Notify{URL: hook.URL + "/secret"}}
	s.notifier("bank", "run").end(nil)
	assert.Equal(t, asked, 1)
	assert.Assert(t, strings.Contains(said.String(), "302") && !strings.Contains(said.String(), "secret"), said.String())
}

// A missing program is rejected before the run. Only the end of a long output is shown.
func TestNotifyCommand(t *testing.T) {
	t.Parallel()
	missing := Notify{Command: filepath.Join(t.TempDir(), "missing")}
	assert.ErrorContains(t, missing.CheckReceivers(), "no such file")
	assert.NilError(t, Notify{Command: "sh"}.CheckReceivers())
	loud := filepath.Join(t.TempDir(), "loud")
	subprocess.Program(t, loud, `head -c 100000 /dev/zero | tr '\0' x; exit 3`)
	var said strings.Builder
	n := (&Session{Narration: &said, Now: time.Now, Notify: Notify{Command: loud}}).notifier("bank", "run")
	n.end(nil)
	assert.Assert(t, strings.Contains(said.String(), "exit status 3: xxx") && said.Len() < 1000, "%d bytes: %.200s", said.Len(),
		said.String())
}

func TestBackupCommand(t *testing.T) {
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
		subprocess.Program(t, filepath.Join(dir, "last"), text)
		got, err := w.runBackupCommand(t.Context(), []string{"./last"})
		if want == "" {
			assert.Assert(t, err != nil, "%s: %s", text, got)
			continue
		}
		assert.NilError(t, err, text)
		assert.Equal(t, got.UTC().Format(time.RFC3339), want, text)
	}
}
