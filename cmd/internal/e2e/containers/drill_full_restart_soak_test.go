//go:build soak

package containers

import (
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// A secure etcd recovers from the deletion of all its pods, and the client loses no write. The drill needs a backup, and consent
// to the outage.
func TestFullRestartDrillLosesNoWrites(t *testing.T) {
	d := newEtcdDeployment(t, "restarted")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.checkInstall()
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(50)

	run := []string{"drill", "run", "full-restart", "--observe", "2s", "--max-recovery-time", "5m", "--auto-approve"}
	before := d.replicaPodUIDs()
	d.expectExit(12, append(run, "--expect-unavailable")...)
	d.expectExit(12, append(run, "--skip-backup-check")...)
	d.expectExit(0, "backup", "create", filepath.Join(d.dir, "before-drill.db"))
	c.beginPhase("full-restart")
	d.expectExit(0, append(run, "--expect-unavailable")...)
	for cluster, uid := range d.replicaPodUIDs() {
		if uid == before[cluster] {
			t.Errorf("the pod in %s was not deleted", cluster)
		}
	}
	d.expectEmptyPlan()
	c.beginPhase("after it")
	c.waitForWrites(50)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults())
}

// replicaPodUIDs returns the UID of each cluster's first replica.
func (d *etcdDeployment) replicaPodUIDs() map[string]types.UID {
	d.t.Helper()
	out := map[string]types.UID{}
	for _, cluster := range clusterNames {
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
		if err != nil {
			d.t.Fatal(err)
		}
		out[cluster] = pod.UID
	}
	return out
}
