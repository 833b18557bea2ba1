package containers

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// A secure etcd under write load is backed up, emptied and restored. It then loses two of its three regions, is rebuilt from the
// survivor, and grows into two new regions. The lost regions return as a second database, and are fenced and cleaned up.
func TestDisasterRecovery(t *testing.T) {
	d := newEtcdDeployment(t, "vault")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	c := d.startWorkload()
	c.waitForWrites(50)

	d.checkRestoreAfterDeletion(c)
	d.checkRecoveryFromOneRegion(c)

	staleFile := d.topologyCopy("stale.yaml")
	d.replaceLostRegions()
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitForState("well")
	assert.Equal(t, len(d.readMemberNames("eu1")), 3)
	c.waitForWrites(20)
	c.stopProcess()
	assert.DeepEqual(t, d.readData("us2"), d.readData("eu1"))

	d.checkReturnOfLostRegions(staleFile)
}

func (d *etcdDeployment) checkRestoreAfterDeletion(c *workloadClient) {
	t := d.t
	t.Helper()
	file, revision := d.createBackup()
	backedUp, previous := d.readDataAt("eu1", revision), d.readEndpoint("eu1")
	assert.Assert(t, len(backedUp) >= 50)
	c.waitForWrites(10)
	d.mustEtcdctl("us1", "del", "", "--from-key")

	running := d.podAndContainerIDs()
	d.expectExit(exitInvalidInput, "backup", "restore", truncatedCopy(t, file), "--overwrite", d.settings.Name, "--auto-approve")
	d.expectExit(exitRefused, "backup", "restore", file, "--auto-approve")
	assert.Equal(t, d.podAndContainerIDs(), running)

	d.mustRunAndLog(subprocess.RunbookArgs(d.t, "deleted-data", "backup restore", "bank.db", file,
		"$", "--auto-approve --overwrite "+d.settings.Name)...)
	d.expectRestored(revision, backedUp, previous, clusterNames...)
	assert.DeepEqual(t, d.replicasWithRetainedVolumes(), []string{"ap1/vault-0", "eu1/vault-0", "us1/vault-0"})
	d.expectEmptyPlan()
	c.waitForWrites(20)
}

func (d *etcdDeployment) checkRecoveryFromOneRegion(c *workloadClient) {
	t := d.t
	t.Helper()
	d.stopClusters("us1", "ap1")
	previous := d.waitForLeaderLoss("eu1")
	surviving := d.readData("eu1", "--consistency=s")
	d.waitForState("quorum-unknown")
	earlier := d.writeScratchFile("an earlier backup")
	d.expectExit(exitRefused, "backup", "create", earlier)
	assert.Assert(t, fileContains(t, earlier, "an earlier backup"))

	lost := subprocess.RunbookArgs(d.t, "quorum-lost", "recover --lost", "us-west1,europe-west1", "us-east,ap-south", "$", "--auto-approve")
	assert.DeepEqual(t, d.refusalCodes(lost...), []string{"not-fenced"})
	d.mustRunAndLog(append(lost, "--confirm-unfenced", "us1,ap1")...)
	d.expectRestored(previous.Header.Revision, surviving, previous, "eu1")
	c.waitForWrites(20)
	assert.DeepEqual(t, d.refusalCodes("apply", "--auto-approve"), []string{"tombstoned-cluster"})
}

func (d *etcdDeployment) checkReturnOfLostRegions(stale *etcdDeployment) {
	t := d.t
	t.Helper()
	current := d.readData("eu1")
	d.startClusters("us1", "ap1")
	eventually(t, "the returned regions accept a write", func() string { return failureOf(d.etcdctl("us1", "put", "stray", "write")) })
	d.waitForState("split-brain")
	stale.waitForState("split-brain")
	assert.Assert(t, len(stale.refusalCodes("apply", "--auto-approve")) > 0)
	cleanUp := subprocess.RunbookArgs(d.t, "split-brain", "apply --clean-up", "usw1", "us1", "euw1", "ap1", "$", "--auto-approve")
	assert.Assert(t, len(d.refusalCodes(cleanUp...)) > 0)

	saved := t.TempDir()
	d.mustRunAndLog(subprocess.RunbookArgs(d.t, "split-brain", "recover --keep", "use1,usw2,euw2", "eu1,us2,ap2",
		"$", "--auto-approve --snapshot-dir "+saved)...)
	files, err := filepath.Glob(filepath.Join(saved, "*.db"))
	assert.NilError(t, err)
	assert.Equal(t, len(files), 1)
	assert.Assert(t, fileContains(t, files[0], "stray"))

	d.mustRunAndLog(cleanUp...)
	for _, cluster := range []string{"us1", "ap1"} {
		d.expectCleanedUp(cluster, 2) // the original volume and the restored one
	}
	d.waitForState("well")
	assert.DeepEqual(t, d.readData("eu1"), current)
	d.expectEmptyPlan()
}

func truncatedCopy(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	assert.NilError(t, err)
	truncated := filepath.Join(t.TempDir(), "truncated.db")
	assert.NilError(t, os.WriteFile(truncated, data[:len(data)-4096], 0o600))
	return truncated
}
