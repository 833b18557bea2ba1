//go:build soak

package e2e

import (
	"net/http"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// A switch to smaller volumes of another StorageClass recreates the StatefulSets without deleting a pod. The replicas are then replaced
// one at a time.
func TestMigrationToAnotherStorageClass(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "moves")
	d.writeTopology(func(s *topologySettings) { s.Storage = "8Gi" })
	d.mustApply()
	podEvents, journalOffset := podaudit.StartRecording(t, d.sandbox.clients, "moves"), len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Class, s.Storage = "fast-ssd", "4Gi" })
	d.waitForRefusalInClusters("other-disks", clusterNames...)
	d.expectExit(0, "apply", "--auto-approve", "--new-volumes-only")
	assert.DeepEqual(t, replicasWithRecreatedPods(podEvents), []string(nil))
	assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"8Gi of 8Gi": 6})

	d.expectExit(0, "replace", "--all", "--auto-approve")
	podEvents.Close()
	assert.Equal(t, len(podEvents.AssertOneDownAtATime(t, d.journalEntries()[journalOffset:])), 6)
	assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"4Gi of 4Gi": 6, "8Gi of 8Gi": 6}) // the previous volumes are retained
	for _, client := range d.sandbox.clients {
		for _, name := range []string{"datadir-moves-0", "datadir-moves-1"} {
			pvc, err := client.CoreV1().PersistentVolumeClaims("moves").Get(t.Context(), name, metav1.GetOptions{})
			assert.NilError(t, err)
			assert.Equal(t, *pvc.Spec.StorageClassName, "fast-ssd")
		}
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// A run that detaches a volume is killed while the StatefulSet is deleted, and again while a pod is deleted too. Only that replica may
// restart twice, because the next run recreates its pod before the resizer's backoff has elapsed.
func TestOfflinePVCExpansionResumesAfterKill(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "detaches")
	d.createStorageClass("detaches")
	d.writeTopology(func(s *topologySettings) { s.Replicas, s.Class = replicasPerCluster(3), "detaches" })
	d.mustApply()
	podEvents, sets := podaudit.StartRecording(t, d.sandbox.clients, "detaches"), d.statefulSetUIDs()
	d.configureSimulatedCSIDriver("usw1", "resize", "detached")
	d.writeTopology(func(s *topologySettings) { s.Storage = "2Gi" })
	command := []string{"apply", "--auto-approve", "--restart-to-expand"}
	d.runAndKillAfterRequest("DELETE statefulsets", http.StatusOK, command...)
	d.runAndKillAfterRequest("DELETE pods", http.StatusOK, command...)
	d.runAndKillAfterRequest("PATCH statefulsets", http.StatusCreated, command...)
	d.expectExit(0, command...)
	d.expectPVCsExpanded("2Gi", sets)
	podEvents.Close()
	assert.DeepEqual(t, replicasWithRecreatedPods(podEvents), []string{"usw1/detaches-0", "usw1/detaches-1", "usw1/detaches-2"})
	for replica, pods := range podEvents.PodCountsByReplica() {
		assert.Check(t, pods <= 2 || pods == 3 && replica == "usw1/detaches-0", "%s had %d pods", replica, pods)
	}
}
