//go:build soak

package e2e

import (
	"context"
	"testing"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// While a replica in one region is updated, evictions in another region are denied. They succeed after the run.
func TestEvictionsBlockedDuringUpgrade(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "evicted")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	run := d.startQuorate("apply", "--auto-approve")
	run.waitForProgress(t, "usw1/evicted-1")
	d.waitForPodReadiness("usw1", "evicted-1", false)
	if err := d.evictPod("euw1", "evicted-0"); !apierrors.IsTooManyRequests(err) {
		t.Errorf("eviction in euw1 while a replica of usw1 is down: %v", err)
	}
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d\n%s", code, run.Output())
	}
	d.waitForCondition("the eviction in euw1", func(context.Context) (bool, error) {
		err := d.evictPod("euw1", "evicted-0")
		if apierrors.IsTooManyRequests(err) { // the disruption controller has not updated the PDB status yet
			return false, nil
		}
		return true, err
	})
	d.waitForPodReadiness("euw1", "evicted-0", true)
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// evictPod uses the Eviction API, as `kubectl drain` does.
func (d *testDeployment) evictPod(cluster, pod string) error {
	d.t.Helper()
	return d.sandbox.clients[cluster].PolicyV1().Evictions(d.settings.Name).Evict(d.t.Context(), &policyv1.Eviction{
		ObjectMeta: metav1.ObjectMeta{Name: pod, Namespace: d.settings.Name},
	})
}
