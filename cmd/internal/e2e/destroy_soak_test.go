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
func TestDestroyPartiallyDeletedDeployment(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "halfgone")
	d.mustApply()
	sets := d.sandbox.clients["usw1"].AppsV1().StatefulSets("halfgone")
	d.addFinalizer("usw1", "statefulsets")
	assert.NilError(t, sets.Delete(t.Context(), "halfgone", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}))
	d.writeTopology(func(s *topologySettings) { s.Timeout = "15s" })
	d.expectExit(1, "destroy", "--auto-approve")
	pods, err := d.sandbox.clients["usw1"].CoreV1().Pods("halfgone").List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	assert.Equal(t, len(pods.Items), 0)

	d.removeFinalizer("usw1", "statefulsets")
	erase := []string{"destroy", "--delete-data", "halfgone", "--auto-approve"}
	d.runAndKillAfterRequest("DELETE namespaces", http.StatusOK, erase...)
	d.expectExit(0, erase...)
	for cluster, client := range d.sandbox.clients {
		namespace, err := client.CoreV1().Namespaces().Get(t.Context(), "halfgone", metav1.GetOptions{})
		terminating := err == nil && namespace.Status.Phase == corev1.NamespaceTerminating
		assert.Assert(t, terminating || apierrors.IsNotFound(err), "%s: %v", cluster, err)
	}
}
