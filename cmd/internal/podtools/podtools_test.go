package podtools

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
)

func runCommand(args ...string) (stdout string, code int) {
	var out strings.Builder
	code = Main(args, strings.NewReader(""), &out, io.Discard)
	return out.String(), code
}

func TestRunReportsHowItsChildExited(t *testing.T) {
	t.Setenv("INHERITED", "yes")
	out, _ := runCommand("run", "1m", "GIVEN=yes", "--", "/bin/sh", "-c", `printf %s "$GIVEN,$INHERITED"; exit 7`)
	assert.Equal(t, out, "yes,"+ExitMarker+"7\n")
	for want, args := range map[int][]string{
		ExitSignalled + 15: {"1m", "--", "/bin/sh", "-c", "kill $$"},
		ExitSignalled + 9:  {"1ms", "--", "/bin/sleep", "60"},
		ExitNotStarted:     {"1m", "--", "/missing"},
	} {
		_, code := runCommand(append([]string{"run"}, args...)...)
		assert.Check(t, code == want, "%q: exit code %d", args, code)
	}
}

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, code := runCommand("sleep", "8s")
		assert.Check(t, code == 0 && time.Since(began) == 8*time.Second)
		_, code = runCommand("sleep", "soon")
		assert.Equal(t, code, 1)
	})
}

// A server that runs on the copy would otherwise write to the original.
func TestCopyRefusesSymbolicLinks(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	assert.NilError(t, os.Symlink(t.TempDir(), filepath.Join(from, "wal")))
	_, code := runCommand("copy", from, t.TempDir())
	assert.Equal(t, code, ExitUnreadable)
}

func TestInstallRejectsAnotherProtocol(t *testing.T) {
	t.Parallel()
	_, code := runCommand("install", t.TempDir(), Protocol+"0")
	assert.Equal(t, code, 1)
}

func TestWaitExitsOnlyWhenIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		err := waitWhileBusy(t.Context(), time.Minute, func() bool { return time.Since(start) <= time.Hour })
		assert.Assert(t, err != nil)
		assert.Equal(t, time.Since(start), time.Hour+time.Minute)
	})
}

func TestSendWaitsForTheAcknowledgement(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "file")
		assert.NilError(t, os.WriteFile(file, []byte("abcdef"), 0o600))
		in, client := io.Pipe()
		time.AfterFunc(time.Minute, func() { _ = client.Close() })
		var out strings.Builder
		start := time.Now()
		assert.Equal(t, Main([]string{"send", file, "2"}, in, &out, io.Discard), 0)
		assert.Assert(t, out.String() == "cdef" && time.Since(start) == time.Minute)
	})
}
