package helperpod

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/regions/kube"
)

// cutWriter discards everything after the first bytes, like a connection that stalls without an error.
type cutWriter struct {
	to   io.Writer
	left int
}

func (w *cutWriter) Write(p []byte) (int, error) {
	n, _ := w.to.Write(p[:min(len(p), w.left)])
	w.left -= n
	return len(p), nil
}

// cutTransfers makes the first transfers of a cluster break after a number of bytes.
func (c *localCluster) cutTransfers(count int32, after int) {
	var started atomic.Int32
	c.tamper = func(command string, s *kube.Streams) bool {
		if command == "send" && started.Add(1) <= count {
			s.Out = &cutWriter{s.Out, after}
		} else if strings.HasPrefix(command, "receive") && started.Add(1) <= count {
			s.In = io.LimitReader(s.In, int64(after))
		}
		return true
	}
}

// forEachTransfer transfers about 50 kB in each direction, and passes the error to check. A transfer that succeeds must be exact.
func forEachTransfer(t *testing.T, prepare func(*localCluster), check func(*testing.T, error)) {
	t.Helper()
	var numbers strings.Builder
	for i := range 10_000 {
		fmt.Fprintln(&numbers, i)
	}
	content := numbers.String()
	for _, direction := range []string{"download", "upload", "copy"} {
		t.Run(direction, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newWorkspaceFixture(t, "/var/lib/etcd/data")
				from, to, target := f.pod(t, f.c1), f.pod(t, f.c2), f.clusters["c2"].path(SnapshotPath)
				mustWriteFile(t, f.clusters["c1"].path(SnapshotPath), content)
				mustWriteFile(t, target, "an earlier snapshot")
				prepare(f.clusters["c1"])
				prepare(f.clusters["c2"])
				var err error
				switch direction {
				case "download":
					var out strings.Builder
					err = from.Download(t.Context(), SnapshotPath, &out, fileOf(content))
					mustWriteFile(t, target, out.String())
				case "upload":
					err = to.UploadFile(t.Context(), SnapshotPath, localFile(t, content))
				default:
					err = to.CopyFrom(t.Context(), SnapshotPath, from, SnapshotPath)
				}
				check(t, err)
				got, _ := os.ReadFile(target)
				assert.Assert(t, err != nil || string(got) == content)
			})
		})
	}
}

func localFile(t *testing.T, content string) snapshotfile.File {
	t.Helper()
	file := snapshotfile.File{Path: t.TempDir() + "/snapshot", Info: snapshotfile.Info(fileOf(content))}
	mustWriteFile(t, file.Path, content)
	return file
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	assert.NilError(t, err)
}

func TestTransferResumesAlthoughEveryConnectionBreaks(t *testing.T) {
	t.Parallel()
	limit := 4000 // so that the two connections of a copy break at different offsets
	forEachTransfer(t, func(c *localCluster) { limit += 111; c.cutTransfers(1000, limit) }, succeeds)
}

func TestTransferWithoutProgressFails(t *testing.T) {
	t.Parallel()
	forEachTransfer(t, func(c *localCluster) { c.cutTransfers(1000, 0) }, func(t *testing.T, err error) {
		t.Helper()
		assert.Assert(t, err != nil)
	})
}

func TestAlteredTransferFails(t *testing.T) {
	t.Parallel()
	forEachTransfer(t, func(c *localCluster) {
		c.tamper = func(command string, s *kube.Streams) bool {
			switch command {
			case "send":
				_, _ = io.WriteString(s.Out, "x")
			case "receive-at":
				s.In = io.MultiReader(strings.NewReader("x"), s.In)
			}
			return true
		}
	}, func(t *testing.T, err error) {
		t.Helper()
		assert.ErrorIs(t, err, ErrMismatch)
	})
}
