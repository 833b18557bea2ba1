//go:build soak

package e2e

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// An image that is set externally in a cluster that the upgrade has not reached is not rolled out. The run pins that StatefulSet's
// partition, stops and names the field manager. The next apply requires --force-manager.
func TestExternalImageChangeStopsUpgrade(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "planned")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	run := d.startQuorate("apply", "--auto-approve")
	run.waitForProgress(t, "usw1/planned-1")
	patch := `{"spec":{"template":{"spec":{"containers":[{"name":"cockroachdb","image":"cockroachdb/cockroach:v9"}]}}}}`
	_, err := d.sandbox.clients["euw1"].AppsV1().StatefulSets("planned").Patch(t.Context(), "planned", types.StrategicMergePatchType,
		[]byte(patch), metav1.PatchOptions{FieldManager: "kubectl-set"})
	if err != nil {
		t.Fatal(err)
	}
	if code := run.Wait(); code != 1 {
		t.Errorf("exit %d\n%s", code, run.Output())
	}
	for _, fact := range []string{"kubectl-set", "euw1", "spec.containers[cockroachdb].image", "cockroach:v9"} {
		if !strings.Contains(run.Output(), fact) {
			t.Errorf("the run does not name %s:\n%s", fact, run.Output())
		}
	}
	if sts := d.getStatefulSet("euw1"); *sts.Spec.UpdateStrategy.RollingUpdate.Partition < *sts.Spec.Replicas {
		t.Errorf("the partition of euw1 is not pinned: %d", *sts.Spec.UpdateStrategy.RollingUpdate.Partition)
	}
	d.expectExit(12, "apply", "--auto-approve")
	d.expectExit(0, "apply", "--auto-approve", "--force-manager", "kubectl-set")
	d.expectSteadyState()
	d.expectEmptyPlan()
}
