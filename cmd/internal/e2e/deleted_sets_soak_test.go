//go:build soak

package e2e

import (
	"context"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// deletesSet deletes a cluster's StatefulSet and waits until it is gone.
func (b *bank) deletesSet(cluster string, propagation metav1.DeletionPropagation) {
	b.t.Helper()
	sets := b.sandbox.clients[cluster].AppsV1().StatefulSets(b.settings.Name)
	assert.NilError(b.t, sets.Delete(b.t.Context(), b.settings.Name, metav1.DeleteOptions{PropagationPolicy: &propagation}))
	b.until("StatefulSet of "+cluster+" is gone", func(ctx context.Context) bool {
		_, err := sets.Get(ctx, b.settings.Name, metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	})
}

func (b *bank) until(what string, holds func(context.Context) bool) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	for !holds(ctx) {
		select {
		case <-ctx.Done():
			b.t.Fatalf("timed out: %s", what)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// fell returns the replicas that were down at any time during the recording, as cluster/pod.
func fell(recorded *podwatch.Recorder) []string {
	var out []string
	for _, cluster := range clusterNames {
		for _, e := range recorded.Events(cluster) {
			if !e.Up {
				out = append(out, cluster+"/"+e.Pod)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// StatefulSets that were deleted with --cascade=orphan, in any number of clusters, are recreated without a pod going down. A subsequent
// upgrade expands all volumes and updates one replica at a time.
func TestSetsDeletedAroundTheirPods(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "orphans")
	b.apply()
	recorded := podwatch.Record(t, b.sandbox.clients, "orphans")
	for _, clusters := range [][]string{{"use1", "euw1"}, clusterNames} {
		for _, cluster := range clusters {
			b.deletesSet(cluster, metav1.DeletePropagationOrphan)
		}
		// The pod template is also recorded, in case a cleanup has deleted the ControllerRevisions.
		revisions := b.sandbox.clients["euw1"].AppsV1().ControllerRevisions("orphans")
		assert.NilError(t, revisions.DeleteCollection(t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}))
		b.expect(2, "plan", "--detailed-exitcode")
		b.apply()
		b.expectSettled()
		b.expectEmpty()
	}
	recorded.Close()
	assert.DeepEqual(t, fell(recorded), []string(nil))

	b.deletesSet("usw1", metav1.DeletePropagationOrphan)
	recorded = podwatch.Record(t, b.sandbox.clients, "orphans")
	entries := len(b.journals())
	b.write(func(s *settings) { s.Image, s.Storage = "v25.4.1", "2Gi" })
	b.deletesSet("euw1", metav1.DeletePropagationOrphan) // the run itself recreates the one in use1
	b.apply()
	recorded.Close()
	assert.Equal(t, len(recorded.Judge(t, b.journals()[entries:])), 6)
	b.expectSettled()
	b.expectEmpty()
	size := b.statefulSet("use1").Spec.VolumeClaimTemplates[0].Spec.Resources.Requests[corev1.ResourceStorage]
	assert.Equal(t, size.String(), "2Gi")
	assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"2Gi of 2Gi": 6})
}
