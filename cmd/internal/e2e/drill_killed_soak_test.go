//go:build soak

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Whenever a drill is killed, it leaves no objects in the clusters, and the replicas recover.
func TestDrillKilledAtRandomTimes(t *testing.T) {
	t.Parallel()
	const kills, within = 10, 90 * time.Second
	h := sharedSandbox(t, "gate-on")
	for i := range kills {
		moment := time.Duration(rand.New(rand.NewPCG(uint64(i), 19)).Int64N(int64(15 * time.Second)))
		t.Run(fmt.Sprint(moment), func(t *testing.T) {
			t.Parallel()
			d := newTestDeployment(t, h, fmt.Sprintf("killed%d", i))
			d.mustApply()
			run := d.startQuorate("drill", "run", "region-loss", "--lose", "us-east1", "--observe", "0s", "--auto-approve")
			time.Sleep(moment)
			assert.NilError(t, run.Signal(syscall.SIGKILL))
			run.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), within)
			defer cancel()
			for d.hasDrillObjects(ctx) {
				time.Sleep(time.Second)
			}
			d.waitForPodReadiness("use1", d.settings.Name+"-0", true)
			if d.mustPlan().Empty() { // an empty apply takes no lock, so another run must take over the killed one's Leases
				d.expectExit(0, "restart", "use1/"+d.settings.Name+"-0", "--auto-approve")
			}
			d.mustApply()
			d.expectSteadyState()
			d.expectEmptyPlan()
		})
	}
}

// hasDrillObjects reports whether use1 still has a Job or ResourceQuota of a drill.
func (d *testDeployment) hasDrillObjects(ctx context.Context) bool {
	d.t.Helper()
	client, selector := d.sandbox.clients["use1"], metav1.ListOptions{LabelSelector: "quorate.dev/drill"}
	jobs, err := client.BatchV1().Jobs(d.settings.Name).List(ctx, selector)
	assert.NilError(d.t, err)
	quotas, err := client.CoreV1().ResourceQuotas(d.settings.Name).List(ctx, selector)
	assert.NilError(d.t, err)
	return len(jobs.Items)+len(quotas.Items) > 0
}
