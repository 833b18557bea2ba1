//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/regions"
)

const inNamespace, drillName = "--in-deployment-namespace", "quorate-restore-drill-proven"

// restoreDrills runs restore drills of one deployment, each under its least role.
type restoreDrills struct {
	*postgresDeployment
	store      repository
	generation string
}

func (d restoreDrills) start(flags ...string) (*subprocess.Process, func(int) drillReport) {
	mode := map[bool]string{false: "restore-drill", true: "restore-drill-in-namespace"}[slices.Contains(flags, inNamespace)]
	return d.withRoles(mode).startWithReport(append([]string{"drill", "run", "restore", "--auto-approve"}, flags...)...)
}

// expect runs a drill, which must report exactly these codes.
func (d restoreDrills) expect(codes string, flags ...string) *restoredrill.Result {
	d.t.Helper()
	_, wait := d.start(flags...)
	r := wait(map[bool]int{true: 0, false: exitDrillFailed}[codes == ""]).Restore
	assert.Equal(d.t, strings.Join(r.Record().Problems, " "), codes)
	assert.Equal(d.t, r.Verdict, map[bool]drill.Verdict{true: drill.Passed, false: drill.Failed}[codes == ""])
	d.expectNothingLeft()
	return r
}

func (d restoreDrills) expectNothingLeft() {
	d.t.Helper()
	for _, cluster := range d.clusters() {
		eventually(d.t, "nothing of a drill is left in "+cluster, func() string {
			all := d.mustKubectl(cluster, "get", "namespaces,pods,pvc,pv,configmaps", "--all-namespaces")
			return strings.Join(lists.Filter(strings.Split(all, "\n"), func(line string) bool {
				return strings.Contains(line, drillName)
			}), "\n")
		})
	}
}

func TestPostgresRestoreDrill(t *testing.T) {
	d := restoreDrills{postgresDeployment: newPostgresDeployment(t, "proven")}
	d.store = d.startRepository()
	d.writeTopology(func(s *topologySettings) { s.Parameters = "autovacuum: 'off'" }) // its commits would keep the database from being idle
	d.useRepository(d.store, "uploader")
	assert.Assert(t, cmp.Contains(d.expectExit(exitRefused, "drill", "run", "restore", "--auto-approve").Stderr, "[not-installed]"))
	d.install()
	d.restrictNamespaces("restore-drill", "restore-drill-in-namespace")
	d.generation = d.waitUntilRecoverable().DatabaseID
	for n := range 3 {
		d.sql(fmt.Sprintf("insert into commits select generate_series(%d, %d)", 100*n+2, 100*n+101))
		d.archiveNow()
	}

	d.waitUntilHealthy() // which commits an empty message
	r := d.expect("", "--query", "select count(*) = 301, max(n) from commits", "--max-data-loss", "1s", "--max-recovery-time", "10m")
	assert.Assert(t, *r.RecoveryPoint == 0 && r.Restored.Pages > 0 && r.Restored.QueryResult == "true | 301", "%+v", r)
	d.expect("query-failed", "--query", "select pg_read_file('/etc/quorate/archive/s3-key')")
	d.checkDrainedPodAborts()
	d.checkKilledDrills()
	d.checkWrongPassphrase()
	d.checkDamagedRepository()
	for _, cluster := range d.clusters() { // the schedule's ServiceAccount has replaced the group
		roles := d.expectExit(0, "rbac", "--mode", "restore-drill", "--cluster", cluster, "--group", "restore-drill").Stdout
		d.mustKubectl(cluster, "apply", "-f", d.writeScratchFile(roles))
	}
	verified := d.reportOf(0, "backup", "verify").Restore
	assert.Assert(t, verified.Verdict == drill.Passed && verified.Restored.Pages > 0 && verified.RecoveryPoint == nil, "%+v", verified)
	d.checkDamagedPage()
	d.checkStoppedArchiving()

	d.startAlerting("RestoreDrill")("RestoreDrillNotPassed")
	var history struct {
		Drills        []regions.DrillRecord
		RestoreDrills []regions.RestoreDrillRecord `json:"restore_drills"`
	}
	assert.NilError(t, json.Unmarshal([]byte(d.expectExit(0, "drill", "list", "--output", "json").Stdout), &history))
	assert.Assert(t, len(history.Drills) == 0 && len(history.RestoreDrills) > 10, "%+v", history)
	d.mustRunAndLog("drill", "list")
}

// checkDrainedPodAborts also runs a restart meanwhile, which needs the lock.
func (d restoreDrills) checkDrainedPodAborts() {
	run, wait := d.start(inNamespace, "--restore-in", "us1", "--query", "select pg_sleep(500)")
	run.WaitForOutput(d.t, "", "running the query")
	const name = drillName
	pod := strings.Fields(d.mustKubectl("us1", "get", "pod", name, "-o", "jsonpath={.spec.serviceAccountName} {.spec.nodeName}"))
	assert.Equal(d.t, pod[0], d.settings.Name)
	assert.Assert(d.t, !strings.Contains(d.mustKubectl("us1", "get", "endpointslices", "-o", "yaml"), name))
	assert.Equal(d.t, d.mustKubectl("us1", "get", "pdb", d.settings.Name, "-o", "jsonpath={.status.expectedPods}"), "1")
	d.mustRunAndLog("restart", "ap1", "--auto-approve")
	d.mustKubectl("us1", "drain", pod[1], "--pod-selector", "quorate.dev/helper", "--delete-emptydir-data", "--timeout", "2m")
	d.mustKubectl("us1", "uncordon", pod[1])
	assert.Equal(d.t, wait(1).Restore.Verdict, drill.Aborted)
	d.expectNothingLeft()
}

// checkKilledDrills kills a drill at each step. Each run, in another cluster than the previous one, must remove what that has left.
func (d restoreDrills) checkKilledDrills() {
	for _, flags := range [][]string{nil, {inNamespace}} {
		for i, step := range []string{"starting helper pod", "running the query", "deleting "} {
			query := map[bool]string{true: "select pg_sleep(500)", false: "select 1"}[i == 1]
			run, _ := d.start(append([]string{"--restore-in", d.clusters()[i], "--query", query}, flags...)...)
			run.WaitForOutput(d.t, " onto a new volume", "starting helper pod")
			if i > 0 {
				run.WaitForOutput(d.t, "starting helper pod", step)
			} else {
				eventually(d.t, "the PVC exists", func() string {
					return map[bool]string{false: "none"}[strings.Contains(d.mustKubectl(d.clusters()[i], "get", "pvc", "-A"), drillName)]
				})
			}
			assert.NilError(d.t, run.Signal(syscall.SIGKILL), run.Output())
			run.Wait()
		}
		r := d.expect("", append(flags, "--restore-time", "random")...)
		assert.Assert(d.t, r.IsOfEarlierTime() && *r.RecoveryPoint == 0, "%+v", r)
	}
}

func (d restoreDrills) checkWrongPassphrase() {
	set := func(passphrase string) {
		d.mustKubectl("us1", "patch", "secret", "archive", "--patch", `{"stringData": {"cipher-pass": "`+passphrase+`"}}`)
	}
	set("another")
	defer set("test-passphrase")
	d.expect("unreadable-repository", "--restore-in", "us1")
}

// checkDamagedRepository removes or overwrites one file at a time.
func (d restoreDrills) checkDamagedRepository() {
	d.sql("insert into commits values (302)")
	d.archiveNow()
	eventually(d.t, "the segment is older than the drill's precision", func() string {
		return d.query("eu1", "select last_archived_wal from pg_stat_archiver where last_archived_time > now() - interval '20s'")
	})
	root := "store:backups/shop/" + d.generation + "/"
	files := strings.Fields(d.store.rclone("lsf", "--recursive", "--files-only", root).Stdout)
	slices.Sort(files)
	segments := lists.Filter(files, func(f string) bool { return strings.HasPrefix(f, "archive/") && strings.HasSuffix(f, ".zst") })
	bundles := lists.Filter(files, func(f string) bool { return strings.Contains(f, "/bundle/") })
	rclone := func(args ...string) { assert.Equal(d.t, failureOf(d.store.rclone(args...)), "") }
	saved := filepath.Join(d.t.TempDir(), "saved")
	for _, file := range []string{segments[len(segments)-1], segments[len(segments)-2]} { // only the primary shows that the last is missing
		rclone("moveto", root+file, saved)
		d.expect("wal-missing", "--max-data-loss", "1h")
		d.expect("wal-missing", "--max-data-loss", "1h", "--restore-time", "random")
		if file != segments[len(segments)-1] {
			assert.Assert(d.t, d.reportOf(1, "backup", "verify").Restore.Restored.StoppedAtGap)
		}
		rclone("moveto", saved, root+file)
	}
	rclone("copyto", root+bundles[0], saved)
	damaged := []byte(mustReadFile(d.t, saved))
	for i := 1; i < 4; i++ {
		damaged[i*len(damaged)/4] ^= 0xFF
	}
	rclone("copyto", "--ignore-times", d.writeScratchFile(string(damaged)), root+bundles[0])
	d.expect("unreadable-backup")
	rclone("copyto", "--ignore-times", saved, root+bundles[0])
}

func (d restoreDrills) checkDamagedPage() {
	d.takeDamagedBackup()
	d.expect("damaged-pages")
	d.sql("drop table damaged")
	d.sql("checkpoint")
	d.expectExit(0, "backup", "create")
}

func (d restoreDrills) checkStoppedArchiving() {
	d.useRepository(d.store, "reader")
	d.waitForSecret("reader")
	d.sql("insert into commits values (303)")
	d.query("eu1", "select pg_switch_wal()")
	d.waitForStatus("archiving fails", func(s postgresStatus) bool { return s.Archive != nil && s.Archive.Failing })
	d.expect("archiving-fails recovery-point", "--max-data-loss", "2s")
	d.useRepository(d.store, "uploader") // or the primary is slow to stop
}
