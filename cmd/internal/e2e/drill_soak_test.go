//go:build soak

package e2e

import (
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

// The drill must fail before it restarts a replica.
func TestDrillDetectsUnenforcedNetworkPolicies(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "unguarded")
	d.writeTopology(func(s *topologySettings) { s.PodRanges = true })
	d.mustApply()
	podUIDs := func() []types.UID {
		pods, err := d.sandbox.clients["use1"].CoreV1().Pods("unguarded").List(t.Context(), metav1.ListOptions{})
		assert.NilError(t, err)
		var out []types.UID
		for _, pod := range pods.Items {
			out = append(out, pod.UID)
		}
		return out
	}
	before := podUIDs()
	d.expectExit(1, "drill", "run", "partition", "--lose", "us-east1", "--duration", "10s", "--observe", "0s", "--auto-approve")
	assert.DeepEqual(t, podUIDs(), before)
	d.mustApply() // runs the pending database health check
	d.expectEmptyPlan()
}

// After a killed drill, the clusters or `drill revert` remove the failure, and the next drill deletes the test rows. An interrupted drill
// reverts the failure itself.
func TestDrillKilledOrInterrupted(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "reverted")
	d.mustApply()
	jobs := d.sandbox.clients["use1"].BatchV1().Jobs("reverted")
	drillJobExists := func() bool {
		_, err := jobs.Get(t.Context(), regions.DrillObjectName("reverted"), metav1.GetOptions{})
		return !apierrors.IsNotFound(err)
	}
	args := []string{"drill", "run", "region-loss", "--lose", "us-east1", "--observe", "0s", "--write", "--auto-approve"}

	run := d.startQuorate(args...)
	run.waitForProgress(t, "the failure duration of ")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	d.expectExit(0, "drill", "revert", "--dry-run")
	assert.Assert(t, drillJobExists())
	d.expectExit(0, "drill", "revert")
	assert.Assert(t, !drillJobExists())
	d.mustApply() // runs the pending database health check

	sql := func(statement string) string {
		return d.sandbox.kubectl(t, "", "--context", "usw1", "-n", "reverted", "exec", "reverted-0", "--", "cockroach", "sql", "--insecure",
			"--format=csv", "--execute="+statement)
	}
	sql("UPSERT INTO defaultdb.public.quorate_drill VALUES (999999)")
	run = d.startQuorate(args...)
	run.waitForProgress(t, "the failure duration of ")
	assert.Assert(t, !strings.Contains(sql("SELECT n FROM defaultdb.public.quorate_drill"), "999999"))
	assert.NilError(t, run.Signal(syscall.SIGINT))
	assert.Equal(t, run.Wait(), 14, run.Output())
	assert.Assert(t, !drillJobExists())
	d.waitForPodReadiness("use1", "reverted-0", true)
	d.mustApply()
	d.expectSteadyState()
	d.expectEmptyPlan()
}
