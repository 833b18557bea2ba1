package view

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
)

// The line omits the URL, the request and the time.
func TestCompactLogHandlerPrintsOneShortLine(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(NewCompactLogHandler(&out, Style{}, slog.LevelWarn)).With("cluster", "euw1")
	long := fmt.Errorf("Get %q: %w", "https://10.0.0.1:6443/apis/discovery.k8s.io/v1?"+strings.Repeat("x", 300), syscall.ECONNREFUSED)
	log.Info("all is well")
	log.Warn("cluster cannot be watched", "error", long)
	log.Warn("forged\nline", "error", errors.New("a\x1bb"))
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	if len(lines) != 2 {
		t.Fatalf("%d lines:\n%s", len(lines), out.String())
	}
	if !strings.Contains(lines[0], "euw1") || !strings.Contains(lines[0], syscall.ECONNREFUSED.Error()) ||
		strings.Contains(lines[0], "https") || len(lines[0]) > 100 {
		t.Errorf("logged as %q", lines[0])
	}
	if strings.ContainsRune(out.String(), '\x1b') {
		t.Errorf("unescaped control characters in %q", out.String())
	}
}
