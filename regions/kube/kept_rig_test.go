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

// dying simulates a process that is killed after sending one write, before it receives the response.
type dying struct {
	http.RoundTripper
	dead bool
}

func (d *dying) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.dead {
		return nil, errors.New("killed")
	}
	answer, err := d.RoundTripper.RoundTrip(r)
	if err != nil || r.Method == http.MethodGet || answer.StatusCode == http.StatusConflict {
		return answer, err
	}
	d.dead = true
	return nil, errors.Join(errors.New("killed"), answer.Body.Close())
}

// diskRig is one replica in its own namespace, with a WaitForFirstConsumer PVC.
type diskRig struct {
	t      *testing.T
	admin  *Cluster
	mortal *Cluster
	life   *dying
	scope  Scope
	disk   regions.GivenUp
}

func newDiskRig(t *testing.T) *diskRig {
	t.Helper()
	admin, namespace := sandboxCluster(t)
	r := &diskRig{t: t, admin: admin, mortal: newRig(t).open(t, Options{}), scope: dbScope(namespace)}
	r.life = &dying{RoundTripper: r.mortal.http.Transport}
	r.mortal.http.Transport = r.life
	applyAs(t, admin, database(namespace, 1), "test", false)
	eventually(t, "a replica with its PVC", func() bool {
		state := r.state()
		return len(state.Pods) == 1 && state.Pods[0].Up() && state.Claims[0].Phase == "Bound"
	})
	r.disk = regions.DisksOf(r.state(), regions.ReplicaID{Cluster: "c1", Pool: "db"}, time.Unix(1800000000, 0).UTC())[0]
	assert.Assert(t, r.claim(r.disk.Claim).Annotations["volume.kubernetes.io/selected-node"] != "", "the PVC was bound without a consumer")
	r.neverFree()
	return r
}

// neverFree watches the PV until the test ends, and fails if a new PVC with the original name could ever bind to it.
func (r *diskRig) neverFree() {
	volumes := r.admin.clientset.CoreV1().PersistentVolumes()
	ctx := context.WithoutCancel(r.t.Context())
	events, err := volumes.Watch(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + r.disk.Volume})
	assert.NilError(r.t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for event := range events.ResultChan() {
			if volume, ok := event.Object.(*corev1.PersistentVolume); ok {
				if ref := volume.Spec.ClaimRef; ref == nil || ref.Name == r.disk.Claim && string(ref.UID) != r.disk.UID {
					r.t.Errorf("the PV was available to a new PVC with the previous name: %+v", ref)
				}
			}
		}
	}()
	r.t.Cleanup(func() {
		events.Stop()
		<-ended
		assert.Check(r.t, unlessGone(volumes.Delete(ctx, r.disk.Volume, metav1.DeleteOptions{})))
	})
}

func (r *diskRig) state() regions.ClusterState {
	r.t.Helper()
	state, err := r.admin.Observe(r.t.Context(), r.scope)
	assert.NilError(r.t, err)
	return state
}

func (r *diskRig) claim(name string) *corev1.PersistentVolumeClaim {
	r.t.Helper()
	claim, err := r.admin.keptDisks.claim(r.t.Context(), r.scope.Namespace, name)
	assert.NilError(r.t, err)
	return claim
}

func (r *diskRig) volume() *corev1.PersistentVolume {
	r.t.Helper()
	volume, err := r.admin.keptDisks.volume(r.t.Context(), r.disk.Volume)
	assert.NilError(r.t, err)
	return volume
}

// diskCall is one of the methods that together retain a volume.
type diskCall func(*Cluster, context.Context, Scope, regions.GivenUp) error

// killed runs call, and reports whether it reached a write and crashed.
func (r *diskRig) killed(call diskCall) bool {
	r.t.Helper()
	r.life.dead = false
	if err := call(r.mortal, r.t.Context(), r.scope, r.disk); !r.life.dead {
		assert.NilError(r.t, err)
	}
	return r.life.dead
}

// through repeats call, crashing after every write, until it completes. It returns the number of writes.
func (r *diskRig) through(call diskCall) (writes int) {
	r.t.Helper()
	for r.killed(call) {
		writes++
		assert.Assert(r.t, writes < 5, "the operation never finishes")
	}
	return writes
}

// shrink also waits until the PVC is gone.
func (r *diskRig) shrink() {
	r.t.Helper()
	applyAs(r.t, r.admin, database(r.scope.Namespace, 0), "test", false)
	eventually(r.t, "the PVC is deleted", func() bool { return r.claim(r.disk.Claim) == nil })
}

// discard discards a volume, crashing after every write, and returns the description of what remains.
func (r *diskRig) discard(disk regions.GivenUp) string {
	r.t.Helper()
	var remains regions.Remains
	eventually(r.t, "the PV is deleted", func() bool {
		return !r.killed(func(c *Cluster, ctx context.Context, scope Scope, _ regions.GivenUp) (err error) {
			remains, err = c.DiscardDisk(ctx, scope, disk)
			return err
		}) && remains.Awaited == ""
	})
	return remains.Stays
}

func (r *diskRig) patchVolume(patch string) {
	r.t.Helper()
	_, err := r.admin.clientset.CoreV1().PersistentVolumes().Patch(r.t.Context(), r.disk.Volume, types.MergePatchType, []byte(patch),
		metav1.PatchOptions{})
	assert.NilError(r.t, err)
}
