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

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// deleteStatefulSet deletes a cluster's StatefulSet and waits until it is gone.
func (d *testDeployment) deleteStatefulSet(cluster string, propagation metav1.DeletionPropagation) {
	d.t.Helper()
	sets := d.sandbox.clients[cluster].AppsV1().StatefulSets(d.settings.Name)
	assert.NilError(d.t, sets.Delete(d.t.Context(), d.settings.Name, metav1.DeleteOptions{PropagationPolicy: &propagation}))
	d.pollUntil("StatefulSet of "+cluster+" is gone", func(ctx context.Context) bool {
		_, err := sets.Get(ctx, d.settings.Name, metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	})
}

func (d *testDeployment) pollUntil(what string, condition func(context.Context) bool) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	for !condition(ctx) {
		select {
		case <-ctx.Done():
			d.t.Fatalf("timed out: %s", what)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// replicasThatWentDown returns the replicas that were down at any time during the recording, as cluster/pod.
func replicasThatWentDown(podEvents *podaudit.Recorder) []string {
	var out []string
	for _, cluster := range clusterNames {
		for _, e := range podEvents.Events(cluster) {
			if !e.Ready {
				out = append(out, cluster+"/"+e.Pod)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// StatefulSets that were deleted with --cascade=orphan, in any number of clusters, are recreated without a pod going down. A subsequent
// upgrade expands all volumes and updates one replica at a time.
func TestOrphanDeletedStatefulSetsAreRecreated(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "orphans")
	d.mustApply()
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "orphans")
	for _, clusters := range [][]string{{"use1", "euw1"}, clusterNames} {
		for _, cluster := range clusters {
			d.deleteStatefulSet(cluster, metav1.DeletePropagationOrphan)
		}
		// The pod template is also recorded, in case a cleanup has deleted the ControllerRevisions.
		revisions := d.sandbox.clients["euw1"].AppsV1().ControllerRevisions("orphans")
		assert.NilError(t, revisions.DeleteCollection(t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}))
		d.expectExit(2, "plan", "--detailed-exitcode")
		d.mustApply()
		d.expectSteadyState()
		d.expectEmptyPlan()
	}
	podEvents.Close()
	assert.DeepEqual(t, replicasThatWentDown(podEvents), []string(nil))

	d.deleteStatefulSet("usw1", metav1.DeletePropagationOrphan)
	podEvents = podaudit.StartRecording(t, d.sandbox.clients, "orphans")
	entries := len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Image, s.Storage = "v25.4.1", "2Gi" })
	d.deleteStatefulSet("euw1", metav1.DeletePropagationOrphan) // the run itself recreates the one in use1
	d.mustApply()
	podEvents.Close()
	assert.Equal(t, len(podEvents.AssertOneDownAtATime(t, d.journalEntries()[entries:])), 6)
	d.expectSteadyState()
	d.expectEmptyPlan()
	size := d.getStatefulSet("use1").Spec.VolumeClaimTemplates[0].Spec.Resources.Requests[corev1.ResourceStorage]
	assert.Equal(t, size.String(), "2Gi")
	assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"2Gi of 2Gi": 6})
}
