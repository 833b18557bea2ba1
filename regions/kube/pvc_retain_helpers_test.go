package kube

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

// crashAfterWriteTransport simulates a process that is killed after sending one write, before it receives the response.
type crashAfterWriteTransport struct {
	http.RoundTripper
	crashed bool
}

func (d *crashAfterWriteTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.crashed {
		return nil, errors.New("killed")
	}
	response, err := d.RoundTripper.RoundTrip(r)
	if err != nil || r.Method == http.MethodGet || response.StatusCode == http.StatusConflict {
		return response, err
	}
	d.crashed = true
	return nil, errors.Join(errors.New("killed"), response.Body.Close())
}

// volumeFixture is one replica in its own namespace, with a WaitForFirstConsumer PVC.
type volumeFixture struct {
	t              *testing.T
	admin          *Cluster
	crashingClient *Cluster
	transport      *crashAfterWriteTransport
	scope          Scope
	disk           regions.RetainedVolumeRef
}

func newVolumeFixture(t *testing.T) *volumeFixture {
	t.Helper()
	r := newUnwatchedVolumeFixture(t)
	r.assertPVNeverRebindable()
	return r
}

func newUnwatchedVolumeFixture(t *testing.T) *volumeFixture {
	t.Helper()
	admin, namespace := newSandboxNamespace(t)
	r := &volumeFixture{
		t: t, admin: admin, crashingClient: loadSandboxKubeconfig(t).openCluster(t, Options{}),
		scope: newTestScope(namespace),
	}
	r.transport = &crashAfterWriteTransport{RoundTripper: r.crashingClient.http.Transport}
	r.crashingClient.http.Transport = r.transport
	applyAsManager(t, admin, newStatefulSetManifest(namespace, 1), "test", false)
	eventually(t, "a replica with its PVC", func() bool {
		state := r.mustObserveState()
		return len(state.Pods) == 1 && state.Pods[0].IsUp() && state.PVCs[0].Phase == "Bound"
	})
	r.disk = regions.VolumesToRetain(r.mustObserveState(), regions.ReplicaID{Cluster: "c1", Pool: "db"}, time.Unix(1800000000, 0).UTC())[0]
	assert.Assert(t, r.mustGetPVC(r.disk.PVC).Annotations["volume.kubernetes.io/selected-node"] != "",
		"the PVC was bound without a consumer")
	return r
}

// assertPVNeverRebindable watches the PV until the test ends, and fails if a new PVC with the original name could ever bind to it.
func (r *volumeFixture) assertPVNeverRebindable() {
	r.watchPV(func(volume *corev1.PersistentVolume) {
		if ref := volume.Spec.ClaimRef; ref == nil || ref.Name == r.disk.PVC && string(ref.UID) != r.disk.UID {
			r.t.Errorf("the PV was available to a new PVC with the previous name: %+v", ref)
		}
	})
}

// watchPV checks every version of the PV until the test ends, and then deletes the PV.
func (r *volumeFixture) watchPV(check func(*corev1.PersistentVolume)) {
	volumes := r.admin.clientset.CoreV1().PersistentVolumes()
	ctx := context.WithoutCancel(r.t.Context())
	events, err := volumes.Watch(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + r.disk.Volume})
	assert.NilError(r.t, err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for event := range events.ResultChan() {
			if volume, ok := event.Object.(*corev1.PersistentVolume); ok {
				check(volume)
			}
		}
	}()
	r.t.Cleanup(func() {
		events.Stop()
		<-done
		assert.Check(r.t, ignoreNotFound(volumes.Delete(ctx, r.disk.Volume, metav1.DeleteOptions{})))
	})
}

func (r *volumeFixture) mustObserveState() regions.ClusterState {
	r.t.Helper()
	state, err := r.admin.Observe(r.t.Context(), r.scope)
	assert.NilError(r.t, err)
	return state
}

func (r *volumeFixture) mustGetPVC(name string) *corev1.PersistentVolumeClaim {
	r.t.Helper()
	pvc, err := r.admin.volumeRetainer.getPVC(r.t.Context(), r.scope.Namespace, name)
	assert.NilError(r.t, err)
	return pvc
}

func (r *volumeFixture) mustGetPV() *corev1.PersistentVolume {
	r.t.Helper()
	volume, err := r.admin.volumeRetainer.getPV(r.t.Context(), r.disk.Volume)
	assert.NilError(r.t, err)
	return volume
}

// retentionCall is one of the methods that together retain a volume.
type retentionCall func(*Cluster, context.Context, Scope, regions.RetainedVolumeRef) error

// crashAfterFirstWrite runs call, and reports whether it reached a write and crashed.
func (r *volumeFixture) crashAfterFirstWrite(call retentionCall) bool {
	r.t.Helper()
	r.transport.crashed = false
	if err := call(r.crashingClient, r.t.Context(), r.scope, r.disk); !r.transport.crashed {
		assert.NilError(r.t, err)
	}
	return r.transport.crashed
}

// retryThroughCrashes repeats call, crashing after every write, until it completes. It returns the number of writes.
func (r *volumeFixture) retryThroughCrashes(call retentionCall) (writes int) {
	r.t.Helper()
	for r.crashAfterFirstWrite(call) {
		writes++
		assert.Assert(r.t, writes < 5, "the operation never finishes")
	}
	return writes
}

// scaleDownToZero also waits until the PVC is gone.
func (r *volumeFixture) scaleDownToZero() {
	r.t.Helper()
	applyAsManager(r.t, r.admin, newStatefulSetManifest(r.scope.Namespace, 0), "test", false)
	eventually(r.t, "the PVC is deleted", func() bool { return r.mustGetPVC(r.disk.PVC) == nil })
}

// discardThroughCrashes discards a volume, crashing after every write, and returns the description of what remains.
func (r *volumeFixture) discardThroughCrashes(disk regions.RetainedVolumeRef) string {
	r.t.Helper()
	var remains regions.DeletionRemnants
	eventually(r.t, "the PV is deleted", func() bool {
		return !r.crashAfterFirstWrite(func(c *Cluster, ctx context.Context, scope Scope, _ regions.RetainedVolumeRef) (err error) {
			remains, err = c.DiscardVolume(ctx, scope, disk)
			return err
		}) && remains.Awaited == ""
	})
	return remains.Stays
}

func (r *volumeFixture) mustPatchPV(patch string) {
	r.t.Helper()
	_, err := r.admin.clientset.CoreV1().PersistentVolumes().Patch(r.t.Context(), r.disk.Volume, types.MergePatchType, []byte(patch),
		metav1.PatchOptions{})
	assert.NilError(r.t, err)
}
