package e2e

import (
	"context"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/planner"
)

// Nine PVCs are expanded with the printed permissions, with different CSI driver behaviours and with runs killed at several points. A pod
// restarts only if its driver requires it and the user has allowed it.
func TestDisksGrow(t *testing.T) {
	t.Parallel()
	const user = "grows-operator"
	admin := newBank(t, sandbox(t, "gate-on"), "grows")
	admin.makesClass("grows")
	admin.write(func(s *settings) { s.Replicas, s.Class = each(3), "grows" })
	admin.makesNamespaces()
	admin.grant("apply", user)
	b := *admin
	var record *recorder
	b.sandbox, record = admin.sandbox.as(t, user)
	b.apply()
	recorded, sets := podwatch.Record(t, b.sandbox.clients, "grows"), b.setUIDs()

	wrote := record.writes()
	b.write(func(s *settings) { s.Storage = "2Gi" })
	assert.Assert(t, strings.Contains(b.expect(12, "apply", "--auto-approve").stderr, "quorate rbac --mode resize --cluster use1"))
	admin.grant("resize", user)
	b.refusesToGrow()
	assert.DeepEqual(t, record.writes(), wrote)

	b.stopsAtTheFifth()
	assert.DeepEqual(t, b.setUIDs(), sets)
	b.growsThoughKilled()
	b.expectGrown("2Gi", sets)
	assert.DeepEqual(t, remade(recorded), []string(nil))

	b.takesUpWhatGrewByHand()
	assert.DeepEqual(t, remade(recorded), []string(nil))
	b.restartsToGrow(recorded)
	recorded.Close()

	b.expect(0, "scale", "use1=4", "--auto-approve")
	assert.Equal(t, b.claimSizes()["use1/datadir-grows-3"], "4Gi of 4Gi")
	b.makesAnewWhatIsBeingDeleted()
}

// makesAnewWhatIsBeingDeleted covers an object that a finalizer holds. As with a terminating StatefulSet, a dry run shows no diff for it.
func (b *bank) makesAnewWhatIsBeingDeleted() {
	b.t.Helper()
	services := b.sandbox.clients["euw1"].CoreV1().Services(b.settings.Name)
	b.keeps("euw1", "services")
	assert.NilError(b.t, services.Delete(b.t.Context(), b.settings.Name, metav1.DeleteOptions{}))
	b.outlasts("euw1", "services", "apply", "--auto-approve")
	_, err := services.Get(b.t.Context(), b.settings.Name, metav1.GetOptions{})
	assert.NilError(b.t, err)
}

// refusesToGrow covers a StorageClass that forbids expansion, a quota with capacity for only one of three PVCs, and a smaller size.
func (b *bank) refusesToGrow() {
	b.t.Helper()
	b.changesClass("euw1", `{"allowVolumeExpansion": false}`)
	b.awaitRefusal("cannot-grow", "euw1")
	b.changesClass("euw1", `{"allowVolumeExpansion": true}`)

	quotas := b.sandbox.clients["use1"].CoreV1().ResourceQuotas(b.settings.Name)
	_, err := quotas.Create(b.t.Context(), &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Name: "disks"},
		Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourceRequestsStorage: resource.MustParse("4Gi")}},
	}, metav1.CreateOptions{})
	assert.NilError(b.t, err)
	b.await("the quota's usage", func(ctx context.Context) (bool, error) {
		quota, err := quotas.Get(ctx, "disks", metav1.GetOptions{})
		return err == nil && len(quota.Status.Used) > 0, err
	})
	b.awaitRefusal("cannot-grow", "use1")
	assert.NilError(b.t, quotas.Delete(b.t.Context(), "disks", metav1.DeleteOptions{}))

	b.write(func(s *settings) { s.Storage = "512Mi" })
	b.awaitRefusal("other-disks", clusterNames...)
	b.write(func(s *settings) { s.Storage = "2Gi" })
}

// stopsAtTheFifth fails the fifth resize. Four PVCs stay expanded, the last four are untouched, and status shows the driver's error.
func (b *bank) stopsAtTheFifth() {
	b.t.Helper()
	b.drivesAs("use1", "resize-fails", "datadir-grows-1")
	b.write(func(s *settings) { s.Timeout = "15s" }) // how long the driver may keep failing
	assert.Assert(b.t, strings.Contains(b.expect(exitFailed, "apply", "--auto-approve").stderr, "the storage pool has no room"))
	b.write(func(s *settings) { s.Timeout = patient })
	assert.DeepEqual(b.t, tally(b.claimSizes()), map[string]int{"2Gi of 2Gi": 4, "1Gi of 2Gi": 1, "1Gi of 1Gi": 4})
	said := b.quorate("status").stdout
	assert.Check(b.t, strings.Contains(said, "use1/datadir-grows-1") && strings.Contains(said, "the storage pool has no room"), said)
	b.drivesAs("use1", "resize-fails", "")
}

// growsThoughKilled kills the expansion after a PVC patch, a StatefulSet deletion and a StatefulSet creation. The last run starts while a
// deleted StatefulSet is still terminating.
func (b *bank) growsThoughKilled() {
	b.t.Helper()
	saved := filepath.Join(b.dir, "grow.json")
	b.expect(0, "plan", "-o", saved)
	b.killedAfter("PATCH persistentvolumeclaims", http.StatusOK, "apply", saved, "--auto-approve")
	b.killedAfter("DELETE statefulsets", http.StatusOK, "apply", "--auto-approve")
	b.killedAfter("PATCH statefulsets", http.StatusCreated, "apply", saved, "--auto-approve")
	b.keeps("use1", "statefulsets")
	b.killedAfter("DELETE statefulsets", http.StatusOK, "apply", saved, "--auto-approve")
	b.outlasts("use1", "statefulsets", "apply", saved, "--auto-approve")
}

// takesUpWhatGrewByHand checks that the plan suggests the new size for the topology file, and then only recreates the StatefulSets.
func (b *bank) takesUpWhatGrewByHand() {
	b.t.Helper()
	sets := b.setUIDs()
	for name := range b.claimSizes() {
		b.enlarges(name, "3Gi")
	}
	b.await("nine expanded volumes", func(context.Context) (bool, error) { return tally(b.claimSizes())["3Gi of 3Gi"] == 9, nil })
	said := b.quorate("plan").stdout
	assert.Assert(b.t, strings.Contains(said, "size: 3Gi"), said)
	b.write(func(s *settings) { s.Storage = "3Gi" })
	assert.Assert(b.t, !slices.ContainsFunc(b.plan().Steps, func(s planner.Step) bool { return s.Kind == planner.KindGrow }))
	b.apply()
	b.expectGrown("3Gi", sets)
}

// restartsToGrow uses drivers that cannot expand an attached volume (usw1) or a mounted file system (use1). The replicas in euw1 must not
// restart.
func (b *bank) restartsToGrow(recorded *podwatch.Recorder) {
	b.t.Helper()
	sets, journaled := b.setUIDs(), len(b.journals())
	b.drivesAs("usw1", "resize", "detached")
	b.drivesAs("use1", "resize", "at-mount")
	b.write(func(s *settings) { s.Storage = "4Gi" })
	assert.Assert(b.t, strings.Contains(b.expect(exitFailed, "apply", "--auto-approve").stderr, "--restart-to-expand"))
	assert.DeepEqual(b.t, tally(b.claimSizes()), map[string]int{"3Gi of 4Gi": 1, "3Gi of 3Gi": 8})
	b.awaitRefusal("volume-in-use", "usw1")
	assert.DeepEqual(b.t, remade(recorded), []string(nil))

	b.write(func(s *settings) { s.Timeout = "90s" }) // half of it is spent waiting for the kubelet of use1
	b.expect(0, "apply", "--auto-approve", "--restart-to-expand")
	b.write(func(s *settings) { s.Timeout = patient })
	b.expectGrown("4Gi", sets)
	restarted := []string{"use1/grows-0", "use1/grows-1", "use1/grows-2", "usw1/grows-0", "usw1/grows-1", "usw1/grows-2"}
	assert.DeepEqual(b.t, remade(recorded), restarted)
	assert.DeepEqual(b.t, slices.Sorted(slices.Values(recorded.Judge(b.t, b.journals()[journaled:]))), restarted)
	assert.Equal(b.t, slices.Max(slices.Collect(maps.Values(recorded.Born()))), 2)
}
