package serve_test

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/serve"
)

func TestStateFileAfterAKill(t *testing.T) {
	file, good := keptState(t)
	dir := filepath.Dir(file)
	for range 3 {
		if err := os.WriteFile(filepath.Join(dir, ".state.json.new"), good[:len(good)/2], 0o600); err != nil {
			t.Fatal(err)
		}
		data, err := serve.StateFile(file).Load(t.Context())
		if err != nil || !bytes.Equal(data, good) {
			t.Fatalf("got %q, %v", data, err)
		}
		if err := serve.StateFile(file).Save(t.Context(), good); err != nil {
			t.Fatal(err)
		}
		if files, _ := os.ReadDir(dir); len(files) != 1 {
			t.Errorf("files are left behind: %v", files)
		}
	}
}

func TestStateFileIsNoWayElsewhere(t *testing.T) {
	dir := t.TempDir()
	other := filepath.Join(dir, "other")
	if err := os.WriteFile(other, []byte("theirs"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, filepath.Join(dir, ".state.new")); err != nil {
		t.Fatal(err)
	}
	if err := serve.StateFile(filepath.Join(dir, "state")).Save(t.Context(), []byte("ours")); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(other); string(data) != "theirs" || err != nil {
		t.Errorf("it holds %q, %v", data, err)
	}
}

// sharedLog collects log output, and is safe for concurrent use.
type sharedLog struct{ dnstest.Log }

func (l *sharedLog) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *sharedLog) says(what string) bool { return l.count(what) > 0 }

func (l *sharedLog) count(what string) int { return strings.Count(l.String(), what) }

// lines returns the distinct messages of a level, without timestamps.
func (l *sharedLog) lines(level string) string {
	var out []string
	for line := range strings.Lines(l.String()) {
		if _, said, ok := strings.Cut(line, "level="+level+" "); ok && !slices.Contains(out, said) {
			out = append(out, said)
		}
	}
	return strings.Join(out, "")
}

func TestStateThatCannotBeKept(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	for _, test := range []struct {
		name  string
		state serve.State
	}{
		{"a full disk", &memory{err: syscall.ENOSPC}},
		{"a directory that is none", serve.StateFile(filepath.Join(file, "state.json"))},
	} {
		t.Run(test.name, func(t *testing.T) {
			log := &sharedLog{}
			use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
			use1.put(t, "slice", slicePod("bank-0", "a", "10.1.0.4"))
			server := runFor(t, serve.Config{
				Topology: bank(), Sources: []serve.Source{use1.source(), euw1.source()}, State: test.state, Log: log.logger(),
			}, func(s *serve.Server) bool {
				return complete(s) && log.count("level=ERROR") > 1 // loading fails too
			})
			said.WriteString(test.name + ":\n" + strings.ReplaceAll(log.lines("ERROR"), filepath.Dir(file), "DIRECTORY"))
			if got := answerTo(server, "bank-0.use1."); !strings.Contains(got, "10.1.0.4") {
				t.Errorf("got %s", got)
			}
		})
	}
	golden.Assert(t, said.String(), "log-state-not-kept.golden")
}
