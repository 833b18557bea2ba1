//go:build soak

package containers

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

// An overridden undo starts etcd 3.6 on the data of 3.7, so that every member crashes, and an apply corrects the image. All data and the
// CA are then deleted, and a restore with the saved CA keeps the clients' ca.crt valid.
func TestCrashLoopRepairAndSavedCA(t *testing.T) {
	d := newEtcdDeployment(t, "phoenix")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	d.putKeys("before", 3)
	file, revision := d.createBackup()
	backedUp := d.readData("eu1")
	d.writeTopology(func(s *topologySettings) { s.Version = "v3.7.3" })
	d.mustApply()
	d.putKeys("after", 3)
	latest := d.readData("eu1")

	d.writeTopology(func(s *topologySettings) { s.Version = "v3.6.16" })
	d.mustRunAndLog("backup", "restore", file, "--overwrite", "phoenix", "--auto-approve")
	restored := d.readEndpoint("eu1")
	d.writeTopology(func(s *topologySettings) { s.Timeout = "90s" })
	d.expectExit(1, "backup", "restore", "--undo", "--overwrite", "phoenix", "--assume-safe", "data-version", "--auto-approve")
	d.writeTopology(func(s *topologySettings) { s.Version, s.Timeout = "v3.7.3", "" })
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectData(latest, clusterNames...)
	d.waitForState("well")

	clientDir := t.TempDir()
	d.expectExit(0, "certs", "client", "before", "--output-dir", clientDir)
	certificate, key := d.saveCAFile("tls.crt"), d.saveCAFile("tls.key")
	d.mustRunAndLog("destroy", "--delete-data", "phoenix", "--auto-approve")
	line, _, _ := strings.Cut(d.expectExit(0, "backup", "restore", file, "--dry-run", "--output", "json").Stdout, "\n")
	var first struct{ Plan planner.Plan }
	assert.NilError(t, json.Unmarshal([]byte(line), &first))
	assert.Assert(t, first.Plan.Recovery.NewCA)
	d.mustRunAndLog("backup", "restore", file, "--ca-certificate", certificate, "--ca-key", key, "--auto-approve")
	d.expectRestored(revision, backedUp, restored, clusterNames...)
	d.expectExit(0, "certs", "client", "after", "--output-dir", clientDir) // refused if ca.crt differs
}

// saveCAFile saves a key of the CA Secret as docs/guides/disaster-recovery.md does.
func (d *etcdDeployment) saveCAFile(key string) string {
	d.t.Helper()
	name, file := "quorate-"+d.settings.Name+"-ca", filepath.Join(d.t.TempDir(), key)
	content := d.mustKubectl("eu1", "-n", name, "get", "secret", name, "-o", `go-template={{index .data "`+key+`" | base64decode}}`)
	assert.NilError(d.t, os.WriteFile(file, []byte(content), 0o600))
	return file
}
