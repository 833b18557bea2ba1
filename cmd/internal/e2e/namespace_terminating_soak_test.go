//go:build soak

package e2e

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/planner"
)

// A cluster's namespace is deleted, and a finalizer delays that. quorate changes nothing in that cluster, and defers the steps in other
// clusters that are unsafe without it.
func TestApplyWithTerminatingNamespace(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "spaces")
	d.sandbox.setDeadNodeTimeout(t, "2s")
	d.mustApply()
	core := d.sandbox.clients["euw1"].CoreV1()
	slow := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "slow", Finalizers: []string{"example.com/slow"}}}
	_, err := core.ConfigMaps("spaces").Create(t.Context(), slow, metav1.CreateOptions{})
	assert.NilError(t, err)
	assert.NilError(t, core.Namespaces().Delete(t.Context(), "spaces", metav1.DeleteOptions{}))
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "spaces")
	plan := d.planWithExitCode(17)
	assert.DeepEqual(t, plan.ClustersWithTerminatingNamespace(), []string{"euw1"})
	assert.Assert(t, !slices.ContainsFunc(plan.Steps, func(s planner.Step) bool { return s.Cluster == "euw1" }))
	d.expectExit(17, "apply", "--auto-approve")
	podEvents.Close()
	for _, cluster := range []string{"use1", "usw1"} {
		down := map[string]bool{}
		for _, e := range podEvents.Events(cluster) {
			down[e.Pod] = !e.Ready
		}
		for pod, isDown := range down {
			assert.Assert(t, !isDown, "%s/%s is down", cluster, pod)
		}
	}
	removeFinalizers := []byte(`{"metadata":{"finalizers":null}}`)
	_, err = core.ConfigMaps("spaces").Patch(t.Context(), "slow", types.MergePatchType, removeFinalizers, metav1.PatchOptions{})
	assert.NilError(t, err)
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(100 * time.Millisecond) {
		if _, err := core.Namespaces().Get(t.Context(), "spaces", metav1.GetOptions{}); apierrors.IsNotFound(err) {
			break
		}
		assert.Assert(t, time.Now().Before(deadline), "the namespace is still there")
	}
	d.mustApply()
	d.expectSteadyState()
	d.expectEmptyPlan()
	d.expectExit(0, "destroy", "--delete-data", "spaces", "--auto-approve")
	d.mustApply() // must wait until the namespaces are gone
	d.expectSteadyState()
}
