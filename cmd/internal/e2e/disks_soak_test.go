//go:build soak

package e2e

import (
	"net/http"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// A switch to smaller volumes of another StorageClass recreates the StatefulSets without deleting a pod. The replicas are then replaced
// one at a time.
func TestDisksOfAnotherClass(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "moves")
	b.write(func(s *settings) { s.Storage = "8Gi" })
	b.apply()
	recorded, journaled := podwatch.Record(t, b.sandbox.clients, "moves"), len(b.journals())
	b.write(func(s *settings) { s.Class, s.Storage = "fast-ssd", "4Gi" })
	b.awaitRefusal("other-disks", clusterNames...)
	b.expect(0, "apply", "--auto-approve", "--new-volumes-only")
	assert.DeepEqual(t, remade(recorded), []string(nil))
	assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"8Gi of 8Gi": 6})

	b.expect(0, "replace", "--all", "--auto-approve")
	recorded.Close()
	assert.Equal(t, len(recorded.Judge(t, b.journals()[journaled:])), 6)
	assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"4Gi of 4Gi": 6, "8Gi of 8Gi": 6}) // the previous volumes are retained
	for _, client := range b.sandbox.clients {
		for _, name := range []string{"datadir-moves-0", "datadir-moves-1"} {
			claim, err := client.CoreV1().PersistentVolumeClaims("moves").Get(t.Context(), name, metav1.GetOptions{})
			assert.NilError(t, err)
			assert.Equal(t, *claim.Spec.StorageClassName, "fast-ssd")
		}
	}
	b.expectSettled()
	b.expectEmpty()
}

// A run that detaches a volume is killed while the StatefulSet is deleted, and again while a pod is deleted too. Only that replica may
// restart twice, because the next run recreates its pod before the resizer's backoff has elapsed.
func TestDisksGrowDetachedThoughKilled(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "detaches")
	b.makesClass("detaches")
	b.write(func(s *settings) { s.Replicas, s.Class = each(3), "detaches" })
	b.apply()
	recorded, sets := podwatch.Record(t, b.sandbox.clients, "detaches"), b.setUIDs()
	b.drivesAs("usw1", "resize", "detached")
	b.write(func(s *settings) { s.Storage = "2Gi" })
	command := []string{"apply", "--auto-approve", "--restart-to-expand"}
	b.killedAfter("DELETE statefulsets", http.StatusOK, command...)
	b.killedAfter("DELETE pods", http.StatusOK, command...)
	b.killedAfter("PATCH statefulsets", http.StatusCreated, command...)
	b.expect(0, command...)
	b.expectGrown("2Gi", sets)
	recorded.Close()
	assert.DeepEqual(t, remade(recorded), []string{"usw1/detaches-0", "usw1/detaches-1", "usw1/detaches-2"})
	for replica, pods := range recorded.Born() {
		assert.Check(t, pods <= 2 || pods == 3 && replica == "usw1/detaches-0", "%s had %d pods", replica, pods)
	}
}
