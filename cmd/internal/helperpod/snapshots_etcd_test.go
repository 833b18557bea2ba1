package helperpod

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// toolsEnv names the directory that `sandbox build --containers --print-path` prints.
const toolsEnv = "QUORATE_CONTAINER_TOOLS"

// etcdMember is a real etcd process on loopback.
type etcdMember struct {
	t                          *testing.T
	bin, dataDir, client, peer string
	user                       string // NAME:PASSWORD, if authentication is enabled
	process                    *exec.Cmd
}

// freeAddress reserves a port by leaving a connection to it in TIME_WAIT. etcd can listen on it, but for a minute the kernel does not
// assign it to a parallel test.
func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NilError(t, err)
	defer func() { _ = listener.Close() }()
	client, err := net.Dial("tcp", listener.Addr().String())
	assert.NilError(t, err)
	defer func() { _ = client.Close() }()
	server, err := listener.Accept()
	assert.NilError(t, err)
	assert.NilError(t, server.Close()) // the side that closes first enters TIME_WAIT
	return listener.Addr().String()
}

func newEtcdMember(t *testing.T, bin, dataDir string) *etcdMember {
	t.Helper()
	return &etcdMember{t: t, bin: bin, dataDir: dataDir, client: "http://" + freeAddress(t), peer: "http://" + freeAddress(t)}
}

func (m *etcdMember) command(flags ...string) *exec.Cmd {
	return exec.CommandContext(m.t.Context(), m.bin+"/etcd", append([]string{
		"--name=m", "--data-dir=" + m.dataDir, "--listen-client-urls=" + m.client, "--advertise-client-urls=" + m.client,
		"--listen-peer-urls=" + m.peer, "--initial-advertise-peer-urls=" + m.peer, "--initial-cluster=m=" + m.peer, "--bcrypt-cost=4",
	}, flags...)...)
}

func (m *etcdMember) start(flags ...string) *etcdMember {
	m.process = m.command(flags...)
	assert.NilError(m.t, m.process.Start())
	m.t.Cleanup(func() { m.stop(syscall.SIGKILL) })
	m.ctl("endpoint", "status")
	return m
}

func (m *etcdMember) stop(signal os.Signal) {
	_ = m.process.Process.Signal(signal)
	_ = m.process.Wait()
}

func (m *etcdMember) ctl(args ...string) string {
	m.t.Helper()
	args = append([]string{"--endpoints=" + m.client, "--command-timeout=60s", "--dial-timeout=60s", "--user=" + m.user}, args...)
	out, err := exec.CommandContext(m.t.Context(), m.bin+"/etcdctl", args...).CombinedOutput()
	assert.NilError(m.t, err, string(out))
	return string(out)
}

func (m *etcdMember) status(field string) string {
	return regexp.MustCompile(`"` + field + `":(\d+)`).FindStringSubmatch(m.ctl("endpoint", "status", "--write-out=json"))[1]
}

func (m *etcdMember) raiseAlarm(alarm, member string) {
	body := strings.NewReader(fmt.Sprintf(`{"action":"ACTIVATE","alarm":%q,"memberID":%q}`, alarm, member))
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodPost, m.client+"/v3/maintenance/alarm", body)
	assert.NilError(m.t, err)
	response, err := http.DefaultClient.Do(request)
	assert.NilError(m.t, err)
	assert.NilError(m.t, response.Body.Close())
	assert.Equal(m.t, response.StatusCode, http.StatusOK)
}

type etcdFixture struct {
	workspaceFixture
	bin string
}

// etcdDirs returns the directory of each etcd version, oldest first. The soak tests also build an older version.
func etcdDirs(t *testing.T) []string {
	t.Helper()
	dirs, _ := filepath.Glob(os.Getenv(toolsEnv) + "/etcd-v*")
	if len(dirs) == 0 {
		t.Skipf("%s is not set: this test needs etcd", toolsEnv)
	}
	if !variants.All {
		return dirs
	}
	out, err := exec.CommandContext(t.Context(), os.Getenv("QUORATE_SANDBOX"), "build", "--older-etcd", "--print-path").Output()
	assert.NilError(t, err)
	older, _ := filepath.Glob(strings.TrimSpace(string(out)) + "/etcd-v*")
	assert.Equal(t, len(older), 1)
	return append(older, dirs...)
}

// forEachEtcd runs a test with the profile's commands and every etcd version of the sandbox.
func forEachEtcd(t *testing.T, dataDir string, test func(*testing.T, etcdFixture)) {
	t.Helper()
	for _, bin := range etcdDirs(t) {
		t.Run(filepath.Base(bin), func(t *testing.T) {
			t.Parallel()
			f := etcdFixture{newWorkspaceFixture(t, dataDir), bin}
			for _, c := range f.clusters {
				c.replacements = []string{"/usr/local/bin", bin, "127.0.0.1:12379", freeAddress(t), "127.0.0.1:12380", freeAddress(t)}
			}
			test(t, f)
		})
	}
}

// sourceMember returns a member on the volume that c1 exports.
func (f etcdFixture) sourceMember(t *testing.T) *etcdMember {
	t.Helper()
	return newEtcdMember(t, f.bin, f.clusters["c1"].path(f.pod(t, f.c1).sourceDataDir))
}

func (f etcdFixture) mustExport(t *testing.T) regions.VolumeReport {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	report, err := f.Export(ctx, f.c1)
	assert.NilError(t, err)
	return report
}

// mustRestore restores the export of c1 in c2, and returns the data directory.
func (f etcdFixture) mustRestore(t *testing.T, want regions.SnapshotInfo, members string) string {
	t.Helper()
	loaded, err := f.Load(t.Context(), f.c2, &f.c1)
	assert.NilError(t, err)
	assert.Equal(t, loaded, want)
	restored, err := f.Restore(t.Context(), f.c2, rollout.RestoreParameters{MemberList: members, Token: "new", Bump: 1000})
	assert.NilError(t, err)
	assert.Equal(t, restored, regions.SnapshotInfo{Revision: want.Revision + 1000, Keys: want.Keys})
	return f.clusters["c2"].path(f.pod(t, f.c2).DataDir)
}

func TestEtcdKilledMemberWithAuthAndAlarmsIsRestored(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd", func(t *testing.T, f etcdFixture) {
		t.Helper()
		source := f.sourceMember(t).start("--backend-batch-interval=1h") // so the writes are only in the WAL
		id := source.status("cluster_id")
		source.ctl("user", "add", "root:secret")
		source.ctl("user", "grant-role", "root", "root")
		source.ctl("put", "a", "1")
		source.ctl("put", "b", "1")
		source.ctl("put", "b", "2")
		source.ctl("put", "deleted", "1")
		source.ctl("del", "deleted")
		source.raiseAlarm("NOSPACE", source.status("member_id"))
		source.raiseAlarm("CORRUPT", "12345")
		source.ctl("auth", "enable")
		source.stop(syscall.SIGKILL)

		report := f.mustExport(t)
		want := regions.SnapshotInfo{Revision: 6, Keys: 2}
		assert.Equal(t, report, regions.VolumeReport{SnapshotInfo: want, DatabaseID: id, AppliedIndex: report.AppliedIndex})

		restored := newEtcdMember(t, f.bin, "")
		f.mustRestore(t, want, "db-0.c2="+restored.peer)
		restored.dataDir = f.mustRestore(t, want, "db-0.c2="+restored.peer) // as after a crash
		entries, err := os.ReadDir(restored.dataDir)
		assert.NilError(t, err)
		assert.DeepEqual(t, lists.Map(entries, os.DirEntry.Name), []string{"lost+found", "member"})
		restored.user = "root:secret"
		restored.start().ctl("put", "c", "3")
		assert.Equal(t, restored.ctl("get", "b", "--print-value-only"), "2\n")
		assert.Assert(t, restored.status("cluster_id") != id)
	})
}

func TestEtcdExportReportsIndexAndOwnCorruption(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		source := f.sourceMember(t).start()
		source.ctl("member", "add", "other", "--learner", "--peer-urls=http://"+freeAddress(t)) // the export appends its removal
		source.ctl("put", "a", "1")
		source.raiseAlarm("CORRUPT", source.status("member_id"))
		index := source.status("raftAppliedIndex")
		source.stop(syscall.SIGTERM)
		report := f.mustExport(t)
		assert.Assert(t, report.Corrupt && strconv.FormatInt(report.AppliedIndex, 10) == index, "%+v, want index %s", report, index)
	})
}

func TestEtcdExportOfRestoredMemberContactsNoPeer(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		source := f.sourceMember(t).start()
		source.ctl("put", "a", "1")
		assert.NilError(t, os.MkdirAll(f.clusters["c1"].path(scratchDir), 0o700))
		source.ctl("snapshot", "save", f.clusters["c1"].path(SnapshotPath))
		source.stop(syscall.SIGTERM)

		peer, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NilError(t, err)
		defer func() { _ = peer.Close() }()
		var contacted atomic.Bool
		go func() { _, err := peer.Accept(); contacted.Store(err == nil) }()
		// Go bypasses the proxy for 127.0.0.1, but not for 0.0.0.0, which also reaches the listener.
		members := "db-0.c2=" + source.peer + ",other=http://" + strings.Replace(peer.Addr().String(), "127.0.0.1", "0.0.0.0", 1)
		restored := f.mustRestore(t, regions.SnapshotInfo{Revision: 2, Keys: 1}, members)
		assert.NilError(t, os.RemoveAll(source.dataDir))
		assert.NilError(t, os.Rename(restored, source.dataDir))

		assert.Equal(t, f.mustExport(t).SnapshotInfo, regions.SnapshotInfo{Revision: 1002, Keys: 1})
		assert.Assert(t, !contacted.Load())
	})
}

func TestEtcdLearnerIsAProblem(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		voter, learner := newEtcdMember(t, f.bin, t.TempDir()).start(), f.sourceMember(t)
		voter.ctl("member", "add", "learner", "--learner", "--peer-urls="+learner.peer)
		learner.start("--name=learner", "--initial-cluster-state=existing", "--initial-cluster=m="+voter.peer+",learner="+learner.peer)
		learner.stop(syscall.SIGTERM)
		voter.stop(syscall.SIGTERM)
		assert.Equal(t, f.mustExport(t), regions.VolumeReport{Problem: f.Profile.Snapshots.Server.Problems["removed all voters"]})
	})
}

// useTrialTimeouts saves the seconds that an export waits for the election.
func (f etcdFixture) useTrialTimeouts() {
	for _, c := range f.clusters {
		c.replacements = append(c.replacements, "interval=500", "interval=20", "timeout=5000", "timeout=200")
	}
}

// writeSource leaves one key on the volume that c1 exports, and in the user's snapshot.
func (f etcdFixture) writeSource(t *testing.T, bin string) {
	t.Helper()
	source := f.sourceMember(t)
	source.bin, f.Snapshot.Path = bin, t.TempDir()+"/snapshot"
	assert.NilError(t, os.RemoveAll(source.dataDir))
	source.start("--heartbeat-interval=20", "--election-timeout=200").ctl("put", "a", "1")
	source.ctl("snapshot", "save", f.Snapshot.Path)
	source.stop(syscall.SIGTERM)
	var err error
	f.Snapshot, err = snapshotfile.Check(t.Context(), f.Snapshot.Path, f.Profile, snapshotfile.Options{})
	assert.NilError(t, err)
}

func TestEtcdRawCopyInArchivedDataDirectoryIsRestored(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		f.useTrialTimeouts()
		f.writeSource(t, f.bin)
		archive := t.TempDir() + "/member.tgz"
		assert.NilError(t, exec.CommandContext(t.Context(), "tar", "-C", f.sourceMember(t).dataDir, "-czf", archive, "member/snap").Run())
		var err error
		f.Snapshot, err = snapshotfile.Check(t.Context(), archive, f.Profile, snapshotfile.Options{AllowRawCopy: true})
		assert.NilError(t, err)
		info, err := f.Load(t.Context(), f.c1, nil)
		assert.NilError(t, err)
		assert.Equal(t, info, regions.SnapshotInfo{Revision: 2, Keys: 1})
		assert.NilError(t, f.TestSnapshot(t.Context(), f.c1))
	})
}

func TestEtcdUsageErrorFailsTheTrialAndIsNotAProblemOfTheData(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		assert.NilError(t, f.TestTools(t.Context(), f.c1))
		f.writeSource(t, f.bin)
		c := f.clusters["c1"]
		for _, flag := range []string{"--mark-compacted", "--force-new-cluster"} {
			c.replacements = append(c.replacements, flag, flag+"-renamed")
			failed, ran := errors.AsType[*CommandError](f.TestTools(t.Context(), f.c1))
			assert.Assert(t, ran && strings.HasSuffix(failed.Reason(), flag[1:]+"-renamed"), "%v", failed)
		}
		report, err := f.Export(t.Context(), f.c1)
		assert.Assert(t, err != nil && report.Problem == "", "%+v", report)
	})
}

func TestEtcdImageRunsOlderDataAndNamesTheVersionOfNewerData(t *testing.T) {
	t.Parallel()
	minor := func(bin string) string { return firstGroup(`etcd-v(\d+\.\d+)`, bin) }
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		f.useTrialTimeouts()
		for _, writer := range lists.Difference(etcdDirs(t), []string{f.bin}) {
			f.writeSource(t, writer)
			report, exportErr := f.Export(t.Context(), f.c1)
			_, err := f.Load(t.Context(), f.c1, nil)
			assert.NilError(t, err)
			snapshotErr, data, image := f.TestSnapshot(t.Context(), f.c1), minor(writer), minor(f.bin)
			namesVersion := func(err error) bool {
				mismatch, is := errors.AsType[*VersionError](err)
				return is && mismatch.Data == data && mismatch.Image == image
			}
			ok := snapshotErr == nil && exportErr == nil && report.SnapshotInfo == regions.SnapshotInfo{Revision: 2, Keys: 1}
			switch {
			case data > image:
				ok = namesVersion(snapshotErr) && namesVersion(exportErr)
			case data == "3.5" && image == "3.7": // it runs the snapshot, but panics on the write-ahead log
				ok = snapshotErr == nil && namesVersion(exportErr)
			}
			assert.Check(t, ok, "data %s: %+v, %v, %v", data, report, exportErr, snapshotErr)
		}
	})
}

func TestEtcdVolumeInAnotherZoneIsRestored(t *testing.T) {
	t.Parallel()
	forEachEtcd(t, "/var/lib/etcd/data", func(t *testing.T, f etcdFixture) {
		t.Helper()
		f.useTrialTimeouts()
		f.writeSource(t, f.bin)
		f.clusters["c1"].zones = map[string]string{"source": "a", "pv": "b"}
		_, err := f.Status(t.Context(), f.c1)
		assert.Assert(t, err == nil && len(f.clusters["c1"].pods) == 2)
		want := regions.SnapshotInfo{Revision: 2, Keys: 1}
		assert.Equal(t, f.mustExport(t).SnapshotInfo, want)
		f.c2 = f.c1
		f.mustRestore(t, want, "db-0.c1=http://127.0.0.1:2380")
	})
}
