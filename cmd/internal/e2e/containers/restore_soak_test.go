//go:build soak

package containers

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// Five members run as 2+2+1 with in-cluster DNS servers. The two-member region eu1 survives, and one of its members has restarted, so it
// no longer answers clients. The recovery is killed, and resumed on another machine.
func TestRecoverFiveMembers(t *testing.T) {
	d := newEtcdDeployment(t, "quintet")
	d.writeTopology(func(s *topologySettings) {
		s.Secure, s.Crowded, s.PodSecurity, s.Guarded = true, true, "restricted", true
		s.Clusters[0].Replicas, s.Clusters[1].Replicas = 2, 2
	})
	d.mustApply()
	d.putKeys("before", 20)
	d.stopClusters("us1", "ap1")
	previous, surviving := d.waitForLeaderLoss("eu1"), d.readData("eu1", "--consistency=s")
	assert.Equal(t, d.sandbox.kubectl(t, "eu1", "delete", "pod", "-n", "quintet", "quintet-1").Code, 0)

	args := []string{"recover", "--lost", "us-east,ap-south", "--confirm-unfenced", "us1,ap1", "--auto-approve"}
	d.killAtStep("Give the restored volumes", args...)
	d.withStateDir(filepath.Join(d.dir, "elsewhere")).mustRunAndLog(args...)

	d.expectRestored(previous.Header.Revision, surviving, previous, "eu1")
	assert.DeepEqual(t, d.readMemberNames("eu1"), []string{"quintet-0.eu1", "quintet-1.eu1"})
	d.putKeys("after", 1)
}

// One edit of the topology replaces a lost region, whose replacement has no in-cluster DNS server yet. The region then returns.
func TestReplaceLostRegionInOneEdit(t *testing.T) {
	d := newEtcdDeployment(t, "moved")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	d.putKeys("before", 20)
	written := d.readData("eu1")
	d.stopClusters("ap1")

	d.writeTopology(func(s *topologySettings) {
		s.Clusters = append(slices.Clone(s.Clusters[:2]), d.startSpareCluster(s, 1))
	})
	d.mustRunAndLog(subprocess.RunbookArgs(t, "lost-region", "apply --exclude-region", "europe-west1", "ap-south", "euw1", "ap1",
		"$", "--auto-approve")...)
	assert.DeepEqual(t, d.readMemberNames("eu1"), []string{"moved-0.ap2", "moved-0.eu1", "moved-0.us1"})
	assert.DeepEqual(t, d.readData("ap2"), written)

	d.startClusters("ap1")
	// The pod can become Ready again after it was not, because its probe needs no quorum. Re-run the command, as the refusal advises.
	eventually(t, "the removed member in ap1 is known to have no quorum", func() string {
		cleanUp := subprocess.RunbookArgs(t, "lost-region", "apply --clean-up", "euw1", "ap1", "$", "--auto-approve")
		r := subprocess.Run(t, d.quorateCommand(cleanUp...))
		if r.Code != 0 {
			assert.Assert(t, r.Code == exitRefused && strings.Contains(r.Stderr, "tombstone-has-quorum"), r.Stdout+r.Stderr)
			t.Logf("the clean-up was refused:\n%s", d.mustKubectl("ap1", "get", "pod", "moved-0"))
		}
		return failureOf(r)
	})
	d.expectCleanedUp("ap1", 1)
	d.waitForState("well")
}

// A snapshot is verified, and restored over an etcd with a static member list. The undo brings back the later writes and the database ID.
// The snapshot is then restored into empty clusters.
func TestRestoreAndUndo(t *testing.T) {
	d := newEtcdDeployment(t, "rewind")
	d.writeTopology(func(s *topologySettings) { s.Static = true })
	d.mustApply()
	d.putKeys("before", 10)
	file, revision := d.createBackup()
	backedUp := d.readData("eu1")
	d.putKeys("after", 5)
	latest, previous := d.readData("eu1"), d.readEndpoint("eu1")

	var verified struct{ Revision, Keys int64 }
	assert.NilError(t, json.Unmarshal([]byte(d.expectExit(0, "backup", "verify", file, "--output", "json").Stdout), &verified))
	assert.Equal(t, verified, struct{ Revision, Keys int64 }{revision, 10})

	restore := []string{"backup", "restore", file, "--overwrite", "rewind", "--auto-approve"}
	d.killAtStep("Move the volumes", restore...)
	assert.DeepEqual(t, d.refusalCodes("apply", "--auto-approve"), []string{"restore-unfinished"})
	d.mustRunAndLog(restore...)
	d.expectRestored(revision, backedUp, previous, clusterNames...)
	assert.Assert(t, fileContains(t, d.topologyPath(), "membership: dynamic"))
	d.expectEmptyPlan()

	d.mustRunAndLog("backup", "restore", "--undo", "--overwrite", "rewind", "--auto-approve")
	assert.DeepEqual(t, d.readData("ap1"), latest)
	assert.Equal(t, d.readEndpoint("ap1").Header.ClusterID, previous.Header.ClusterID)
	d.waitForState("well")
	d.expectEmptyPlan()

	d.mustRunAndLog("destroy", "--delete-data", "rewind", "--auto-approve")
	// Without its checksum, a snapshot is a raw copy of the database file. Another entry precedes it in the archive.
	assert.NilError(t, exec.CommandContext(t.Context(), "sh", "-ec", `cd "$(dirname "$0")"; seq 100000 > notes; head -c -32 "$0" > db
tar -czf "$0.tgz" notes db`, file).Run())
	d.expectExit(exitInvalidInput, "backup", "restore", file+".tgz", "--auto-approve")
	d.mustRunAndLog("backup", "restore", file+".tgz", "--allow-raw-copy", "--auto-approve")
	d.expectRestored(revision, backedUp, previous, clusterNames...)
	d.expectEmptyPlan()
}

// After the loss of two regions, the survivor is repaired with --force-new-cluster, which keeps the database ID. The lost regions return
// while they cannot reach it, and both sides accept writes. The restore role suffices for snapshots through a NetworkPolicy.
func TestForceNewClusterSplitBrain(t *testing.T) {
	d := newEtcdDeployment(t, "twins")
	d.writeTopology(func(s *topologySettings) { s.PodSecurity, s.Guarded = "restricted", true })
	d.restrictNamespaces("restore")
	d.mustApply()
	d.putKeys("shared", 3)
	d.stopClusters("us1", "ap1")
	d.restartSurvivorWith(`[{"op":"add","path":"/spec/template/spec/containers/0/args/0","value":"--force-new-cluster"}]`)
	d.mustEtcdctl("eu1", "put", "survivor", "write")
	d.restartSurvivorWith(`[{"op":"remove","path":"/spec/template/spec/containers/0/args/0"}]`)
	for _, cluster := range []string{"us1", "ap1"} {
		d.sandbox.mustRunSandboxCLI(t, "partition", "eu1", cluster)
	}
	t.Cleanup(func() { d.sandbox.mustRunSandboxCLI(t, "heal") })
	d.startClusters("us1", "ap1")
	d.mustEtcdctl("us1", "put", "majority", "write")
	assert.Equal(t, d.readEndpoint("us1").Header.ClusterID, d.readEndpoint("eu1").Header.ClusterID)
	kept := d.readData("eu1")

	d.waitForState("split-brain")
	assert.DeepEqual(t, d.refusalCodes("replace", "eu1/twins-0", "--auto-approve"), []string{"split-brain"})
	assert.DeepEqual(t, d.refusalCodes("recover", "--lost", "us-east,ap-south", "--auto-approve"), []string{"has-quorum"})

	saved := t.TempDir()
	d.withRoles("restore").mustRunAndLog("recover", "--keep", "eu1", "--snapshot-dir", saved, "--auto-approve")
	files, err := filepath.Glob(filepath.Join(saved, "*.db"))
	assert.NilError(t, err)
	assert.Assert(t, len(files) == 1 && fileContains(t, files[0], "majority"))
	assert.DeepEqual(t, d.readData("eu1"), kept)
	d.withRoles("restore").createBackup()

	d.sandbox.mustRunSandboxCLI(t, "heal")
	d.mustRunAndLog("apply", "--clean-up", "us1", "--clean-up", "ap1", "--auto-approve")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectMembersMatchTopology()
	assert.DeepEqual(t, d.readData("ap1"), kept)
}

// restartSurvivorWith patches the StatefulSet in eu1, as a user would who repairs etcd manually.
func (d *etcdDeployment) restartSurvivorWith(patch string) {
	d.t.Helper()
	name := d.settings.Name
	for _, args := range [][]string{
		{"scale", "statefulset", name, "--replicas=0"},
		{"wait", "--for=delete", "pod", d.firstPodName(), "--timeout=2m"},
		{"patch", "statefulset", name, "--type=json", "-p", patch},
		{"patch", "statefulset", name, "-p", `{"spec":{"replicas":1,"updateStrategy":{"rollingUpdate":{"partition":0}}}}`},
	} {
		assert.Equal(d.t, failureOf(d.sandbox.kubectl(d.t, "eu1", append(args, "-n", name)...)), "")
	}
	d.mustEtcdctl("eu1", "get", "any")
}

// A 2 GiB snapshot from etcdctl is restored into an empty cluster and backed up again. quorate's memory does not depend on its size.
func TestLargeSnapshotInConstantMemory(t *testing.T) {
	skipUnlessConfigured(t)
	const size, memoryLimit = 2 << 30, 150_000_000
	file, keys := writeSnapshotWithEtcdctl(t, size)
	d := newEtcdDeployment(t, "bulky")
	d.writeTopology(func(s *topologySettings) {
		s.Clusters, s.Survives, s.DataQuota, s.Storage, s.Memory = s.Clusters[:1], "none", "3Gi", "8Gi", "3Gi"
	})
	backup := filepath.Join(t.TempDir(), "backup.db")
	for _, args := range [][]string{{"backup", "restore", file, "--auto-approve"}, {"backup", "create", backup}} {
		peak := runAndMeasureMemory(t, d.quorateCommand(args...))
		t.Logf("quorate %s %s used %d MB", args[0], args[1], peak/1_000_000)
		assert.Check(t, peak > 0 && peak < memoryLimit)
	}
	info, err := os.Stat(backup)
	assert.NilError(t, err)
	assert.Assert(t, info.Size() >= size)
	assert.Equal(t, d.readStatus().Restore.Keys, keys)
}

// runAndMeasureMemory returns the peak resident memory of a command with Go's default garbage collector settings, in bytes. The maxrss
// of getrusage(2) cannot be used, because it includes the memory of the test process at the time of the fork.
func runAndMeasureMemory(t *testing.T, cmd *exec.Cmd) (peak int) {
	t.Helper()
	cmd.Env = append(cmd.Env, "GOGC=")
	process, highWaterMark := subprocess.Start(t, cmd), regexp.MustCompile(`VmHWM:\s*(\d+) kB`)
	for ; !process.HasExited(); time.Sleep(20 * time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it fails once the process has exited
		if match := highWaterMark.FindSubmatch(status); match != nil {
			kilobytes, _ := strconv.Atoi(string(match[1]))
			peak = max(peak, kilobytes*1024)
		}
	}
	assert.Equal(t, process.Wait(), 0, process.Output())
	return peak
}

// writeSnapshotWithEtcdctl fills an etcd on loopback with random values, and saves its snapshot.
func writeSnapshotWithEtcdctl(t *testing.T, size int) (file string, keys int) {
	t.Helper()
	const valueSize = 16 << 20
	tools, dir := filepath.Join(filepath.Dir(binaryPaths.kubectl), "etcd-v3.6.16"), t.TempDir()
	client, data := freeLoopbackURL(t), filepath.Join(dir, "data")
	server := subprocess.Start(t, exec.Command(filepath.Join(tools, "etcd"), "--data-dir="+data, "--unsafe-no-fsync",
		"--listen-client-urls="+client, "--advertise-client-urls="+client, "--listen-peer-urls="+freeLoopbackURL(t),
		"--quota-backend-bytes="+strconv.Itoa(2*size), "--max-request-bytes="+strconv.Itoa(2*valueSize)))
	server.WaitForOutput(t, "", "ready to serve client requests")
	etcdctl := func(input string, args ...string) {
		cmd := exec.Command(filepath.Join(tools, "etcdctl"), append(args, "--endpoints="+client, "--command-timeout=10m",
			"--max-request-bytes="+strconv.Itoa(2*valueSize))...)
		cmd.Stdin = strings.NewReader(input)
		assert.Equal(t, failureOf(subprocess.Run(t, cmd)), "")
	}
	value := make([]byte, valueSize)
	for ; keys*valueSize < size; keys++ {
		_, _ = rand.Read(value) // it never fails
		etcdctl(string(value), "put", fmt.Sprint("bulk/", keys))
	}
	file = filepath.Join(dir, "large.db")
	etcdctl("", "snapshot", "save", file)
	assert.NilError(t, server.Signal(syscall.SIGKILL))
	server.Wait()
	assert.NilError(t, os.RemoveAll(data))
	return file, keys
}

func freeLoopbackURL(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NilError(t, err)
	assert.NilError(t, listener.Close())
	return "http://" + listener.Addr().String()
}

func (d *etcdDeployment) putKeys(prefix string, n int) {
	d.t.Helper()
	for i := range n {
		d.mustEtcdctl("eu1", "put", fmt.Sprint(prefix, "/", i), fmt.Sprint(i))
	}
}

// killAtStep kills a command once its progress output names a step.
func (d *etcdDeployment) killAtStep(step string, args ...string) {
	d.t.Helper()
	run := subprocess.Start(d.t, d.quorateCommand(args...))
	run.WaitForOutput(d.t, "; journal ", step)
	assert.NilError(d.t, run.Signal(syscall.SIGKILL))
	run.Wait()
}
