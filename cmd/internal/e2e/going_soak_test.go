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

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/planner"
)

// A cluster's namespace is deleted, and a finalizer delays that. quorate changes nothing in that cluster, and defers the steps in other
// clusters that are unsafe without it.
func TestDeletedNamespace(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "spaces")
	b.sandbox.forgetsAfter(t, "2s")
	b.apply()
	core := b.sandbox.clients["euw1"].CoreV1()
	slow := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "slow", Finalizers: []string{"example.com/slow"}}}
	_, err := core.ConfigMaps("spaces").Create(t.Context(), slow, metav1.CreateOptions{})
	assert.NilError(t, err)
	assert.NilError(t, core.Namespaces().Delete(t.Context(), "spaces", metav1.DeleteOptions{}))
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	recorded := podwatch.Record(t, b.sandbox.clients, "spaces")
	plan := b.planned(17)
	assert.DeepEqual(t, plan.NamespacesGoing(), []string{"euw1"})
	assert.Assert(t, !slices.ContainsFunc(plan.Steps, func(s planner.Step) bool { return s.Cluster == "euw1" }))
	b.expect(17, "apply", "--auto-approve")
	recorded.Close()
	for _, cluster := range []string{"use1", "usw1"} {
		down := map[string]bool{}
		for _, e := range recorded.Events(cluster) {
			down[e.Pod] = !e.Up
		}
		for pod, away := range down {
			assert.Assert(t, !away, "%s/%s is down", cluster, pod)
		}
	}
	free := []byte(`{"metadata":{"finalizers":null}}`)
	_, err = core.ConfigMaps("spaces").Patch(t.Context(), "slow", types.MergePatchType, free, metav1.PatchOptions{})
	assert.NilError(t, err)
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		if _, err := core.Namespaces().Get(t.Context(), "spaces", metav1.GetOptions{}); apierrors.IsNotFound(err) {
			break
		}
		assert.Assert(t, time.Now().Before(deadline), "the namespace is still there")
	}
	b.apply()
	b.expectSettled()
	b.expectEmpty()
	b.expect(0, "destroy", "--delete-data", "spaces", "--auto-approve")
	b.apply() // must wait until the namespaces are gone
	b.expectSettled()
}
