//go:build soak

package e2e

import (
	"net/http"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// `destroy` deletes orphaned pods, and fails while a finalizer holds the StatefulSet. If it is killed after deleting a namespace, a
// re-run resumes immediately.
func TestDestroyOfWhatIsHalfGone(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "halfgone")
	b.apply()
	sets := b.sandbox.clients["usw1"].AppsV1().StatefulSets("halfgone")
	b.keeps("usw1", "statefulsets")
	assert.NilError(t, sets.Delete(t.Context(), "halfgone", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}))
	b.write(func(s *settings) { s.Timeout = "15s" })
	b.expect(1, "destroy", "--auto-approve")
	pods, err := b.sandbox.clients["usw1"].CoreV1().Pods("halfgone").List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	assert.Equal(t, len(pods.Items), 0)

	b.letsGo("usw1", "statefulsets")
	erase := []string{"destroy", "--delete-data", "halfgone", "--auto-approve"}
	b.killedAfter("DELETE namespaces", http.StatusOK, erase...)
	b.expect(0, erase...)
	for cluster, client := range b.sandbox.clients {
		left, err := client.CoreV1().Namespaces().Get(t.Context(), "halfgone", metav1.GetOptions{})
		goes := err == nil && left.Status.Phase == corev1.NamespaceTerminating
		assert.Assert(t, goes || apierrors.IsNotFound(err), "%s: %v", cluster, err)
	}
}
