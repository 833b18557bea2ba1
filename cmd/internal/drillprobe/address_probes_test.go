package drillprobe

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/extcommand"
)

// Each scheme has its own probe, and an invalid address is rejected up front.
func TestAddressProbe(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NilError(t, err)
	open := listener.Addr().String()
	t.Cleanup(func() { _ = listener.Close() })
	conn, err := net.Dial("tcp", open)
	assert.NilError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	refusing := conn.LocalAddr().String() // unlike the port of a closed listener, no other test can start listening on it
	for address, succeeds := range map[string]bool{
		"tcp://" + open: true, "tcp://" + refusing: false, "http://" + refusing: false,
		"dns:///localhost": true,
		"exec:test 1 = 1":  true, "exec:test 1 = 2": false,
	} {
		p, err := NewAddressProbe(address, time.Minute)
		assert.NilError(t, err)
		assert.Equal(t, p.Check(t.Context(), 0) == nil, succeeds, address)
	}
	for _, address := range []string{
		"", "shop", "ftp://shop", "http://", "tcp://shop", "dns://10.0.0.1", "exec:", "exec:no-such-program-anywhere",
		"tcp://localhost:99999", "tcp://localhost:0", "tcp://localhost:", "http://localhost:65536/", "dns://127.0.0.1:99999/localhost",
	} {
		_, err := NewAddressProbe(address, time.Minute)
		assert.Assert(t, err != nil, "%q", address)
	}
	secret, err := NewAddressProbe("https://user:secret@shop.example.com/", time.Minute)
	assert.NilError(t, err)
	assert.Equal(t, secret.Name, "https://user:xxxxx@shop.example.com/")
}

func TestCommandProbeKillsChildrenAndTruncatesOutput(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	child := filepath.Join(dir, "child")
	subprocess.WriteShellScript(t, filepath.Join(dir, "hangs"), "sleep 600 & echo $! > "+child+"; wait")
	subprocess.WriteShellScript(t, filepath.Join(dir, "talks"), "head -c 100000 /dev/zero | tr '\\0' x; exit 1")
	hangs, err := NewAddressProbe("exec:"+filepath.Join(dir, "hangs"), time.Minute)
	assert.NilError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	group := errgroup.Group{}
	group.Go(func() error { return hangs.Check(ctx, 0) })
	pid := 0
	waitUntil(t, func() bool {
		text, _ := os.ReadFile(child)
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid > 0
	})
	cancel()
	assert.Assert(t, group.Wait() != nil)
	waitUntil(t, func() bool { return syscall.Kill(pid, 0) != nil })
	talks, err := NewAddressProbe("exec:"+filepath.Join(dir, "talks"), time.Minute)
	assert.NilError(t, err)
	assert.Equal(t, len(talks.Check(t.Context(), 0).Error()), extcommand.MaxTailBytes)
}

func waitUntil(t *testing.T, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
		assert.Assert(t, time.Now().Before(deadline), "timed out after one minute")
	}
}
