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
func TestDrillWithoutEffect(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "unguarded")
	b.write(func(s *settings) { s.PodRanges = true })
	b.apply()
	running := func() []types.UID {
		pods, err := b.sandbox.clients["use1"].CoreV1().Pods("unguarded").List(t.Context(), metav1.ListOptions{})
		assert.NilError(t, err)
		var out []types.UID
		for _, pod := range pods.Items {
			out = append(out, pod.UID)
		}
		return out
	}
	before := running()
	b.expect(1, "drill", "run", "partition", "--lose", "us-east1", "--duration", "10s", "--observe", "0s", "--auto-approve")
	assert.DeepEqual(t, running(), before)
	b.apply() // runs the pending database health check
	b.expectEmpty()
}

// After a killed drill, the clusters or `drill revert` remove the failure, and the next drill deletes the test rows. An interrupted drill
// reverts the failure itself.
func TestDrillEndsEarly(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "reverted")
	b.apply()
	jobs := b.sandbox.clients["use1"].BatchV1().Jobs("reverted")
	left := func() bool {
		_, err := jobs.Get(t.Context(), regions.DrillName("reverted"), metav1.GetOptions{})
		return !apierrors.IsNotFound(err)
	}
	args := []string{"drill", "run", "region-loss", "--lose", "us-east1", "--observe", "0s", "--write", "--auto-approve"}

	run := b.start(args...)
	run.narrates(t, "the failure duration of ")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	b.expect(0, "drill", "revert", "--dry-run")
	assert.Assert(t, left())
	b.expect(0, "drill", "revert")
	assert.Assert(t, !left())
	b.apply() // runs the pending database health check

	sql := func(statement string) string {
		return b.sandbox.kubectl(t, "", "--context", "usw1", "-n", "reverted", "exec", "reverted-0", "--", "cockroach", "sql", "--insecure",
			"--format=csv", "--execute="+statement)
	}
	sql("UPSERT INTO defaultdb.public.quorate_drill VALUES (999999)")
	run = b.start(args...)
	run.narrates(t, "the failure duration of ")
	assert.Assert(t, !strings.Contains(sql("SELECT n FROM defaultdb.public.quorate_drill"), "999999"))
	assert.NilError(t, run.Signal(syscall.SIGINT))
	assert.Equal(t, run.Wait(), 14, run.Output())
	assert.Assert(t, !left())
	b.awaitUp("use1", "reverted-0", true)
	b.apply()
	b.expectSettled()
	b.expectEmpty()
}
