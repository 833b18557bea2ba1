package kube

import (
	"encoding/json"
	"errors"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

// These scenarios run against the real controllers, and the client crashes after each write.
func TestAttachVolumesAcrossCrashes(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*testing.T, *volumeFixture){
		"staged": testAttachStagedVolume, "retained": testAttachFromEachRetentionState,
		"interrupted": testInterruptedAttachmentIsReverted, "forged": testAttachRejectsForeignVolumes,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newUnwatchedVolumeFixture(t)
			r.assertPVNeverUnprotected()
			applyAsManager(t, r.admin, newStatefulSetManifest(r.scope.Namespace, 0), "test", false)
			eventually(t, "the pod is deleted", func() bool { return len(r.mustObserveState().Pods) == 0 })
			scenario(t, r)
		})
	}
}

// assertPVNeverUnprotected fails if the PV ever loses its claimRef, or is unbound with a policy that deletes it.
func (r *volumeFixture) assertPVNeverUnprotected() {
	r.watchPV(func(volume *corev1.PersistentVolume) {
		if volume.Spec.ClaimRef == nil || volume.Status.Phase == corev1.VolumeReleased &&
			volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
			r.t.Errorf("the PV was unprotected: %+v", volume)
		}
	})
}

// attempt runs call until its first write, and reports whether it completed without one.
func (r *volumeFixture) attempt(call retentionCall) (complete bool) {
	r.t.Helper()
	r.transport.crashed = false
	err := call(r.crashingClient, r.t.Context(), r.scope, r.disk)
	assert.Assert(r.t, err == nil || r.transport.crashed || errors.Is(err, ErrObjectChanged), "%v", err)
	return err == nil
}

// completeThroughCrashes also waits for the controllers.
func (r *volumeFixture) completeThroughCrashes(calls ...retentionCall) {
	r.t.Helper()
	for _, call := range calls {
		eventually(r.t, "the operation completes", func() bool { return r.attempt(call) })
	}
}

// crashAfterWrites stops call after this many writes.
func (r *volumeFixture) crashAfterWrites(writes int, call retentionCall) {
	r.t.Helper()
	for range writes {
		eventually(r.t, "the next write", func() bool { return !r.attempt(call) && r.transport.crashed })
	}
}

// retainCurrentPVC moves the PV from the replica's current PVC to a retained PVC.
func (r *volumeFixture) retainCurrentPVC() {
	r.t.Helper()
	r.disk.UID, r.disk.Staged = string(r.mustGetPVC(r.disk.PVC).UID), false
	r.completeThroughCrashes((*Cluster).RetainVolume, (*Cluster).DeleteReplicaPVC, (*Cluster).RebindRetainedVolume)
	r.waitUntilHeld()
}

func (r *volumeFixture) waitUntilHeld() {
	r.t.Helper()
	eventually(r.t, "the PV is bound to its holder", func() bool {
		holder := r.mustGetPVC(r.disk.RetainedPVCName())
		return holder != nil && holder.DeletionTimestamp == nil && holder.Status.Phase == corev1.ClaimBound
	})
}

// stage leaves the PV as if it had been provisioned for a staging PVC: without the annotation, and with the policy Delete.
func (r *volumeFixture) stage() {
	r.t.Helper()
	r.completeThroughCrashes((*Cluster).RetainVolume, (*Cluster).DeleteReplicaPVC)
	eventually(r.t, "the PVC is deleted", func() bool { return r.mustGetPVC(r.disk.PVC) == nil })
	r.disk.UID, r.disk.Staged = "0123abcd", true
	annotation, err := json.Marshal(retentionInfo{Deployment: r.scope.Deployment, RetainedVolumeRef: r.disk})
	assert.NilError(r.t, err)
	holder := newRetainedPVC(r.scope, r.disk.RetainedPVCName(), r.mustGetPV())
	holder.Annotations[annotationRetained] = string(annotation)
	r.mustPatchPV(`{"spec": {"claimRef": {"name": "` + holder.Name + `", "uid": null}}}`)
	assert.NilError(r.t, r.admin.volumeRetainer.createPVC(r.t.Context(), holder))
	r.waitUntilHeld()
	r.mustPatchPV(`{"metadata": {"annotations": {"quorate.dev/kept": null}}, "spec": {"persistentVolumeReclaimPolicy": "Delete"}}`)
}

// mustAttach attaches the PV, and compares the result with the PVC that the StatefulSet controller created.
func (r *volumeFixture) mustAttach(original *corev1.PersistentVolumeClaim) {
	r.t.Helper()
	r.completeThroughCrashes((*Cluster).AttachVolume)
	pvc, volume := r.mustGetPVC(r.disk.PVC), r.mustGetPV()
	assert.Assert(r.t, pvc.Status.Phase == corev1.ClaimBound && pvc.DeletionTimestamp == nil && pvc.Spec.VolumeName == volume.Name)
	assert.DeepEqual(r.t, pvc.Labels, original.Labels)
	assert.DeepEqual(r.t, pvc.Spec, original.Spec)
	assert.Equal(r.t, volume.Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimDelete)
	assert.Equal(r.t, volume.Annotations[annotationRetained]+pvc.Annotations[annotationRetained], "")
	assert.Equal(r.t, len(r.mustObserveState().RetainedPVCs), 0)
}

func testAttachStagedVolume(t *testing.T, r *volumeFixture) {
	original := r.mustGetPVC(r.disk.PVC)
	r.stage()
	r.mustAttach(original)
	applyAsManager(t, r.admin, newStatefulSetManifest(r.scope.Namespace, 1), "test", false)
	eventually(t, "the replica runs on the PV", func() bool {
		state := r.mustObserveState()
		return len(state.Pods) == 1 && state.Pods[0].IsUp() && state.PVCs[0].Volume == r.disk.Volume
	})
}

func testAttachFromEachRetentionState(_ *testing.T, r *volumeFixture) {
	original, stale := r.mustGetPVC(r.disk.PVC), r.disk.UID
	retain, release, rebind := (*Cluster).RetainVolume, (*Cluster).DeleteReplicaPVC, (*Cluster).RebindRetainedVolume
	for _, prepare := range []func(){
		func() { r.completeThroughCrashes(retain) },
		func() { r.completeThroughCrashes(retain, release) },
		func() { r.completeThroughCrashes(retain, release); r.crashAfterWrites(1, rebind) },
		r.retainCurrentPVC,
		func() { assert.NilError(r.t, r.deleteWithFinalizer()) }, // terminating, and not retained
	} {
		r.disk.UID = string(r.mustGetPVC(r.disk.PVC).UID)
		prepare()
		r.disk.UID = stale
		r.mustAttach(original)
	}
}

// deleteWithFinalizer keeps the replica's PVC terminating until AttachVolume has protected the PV.
func (r *volumeFixture) deleteWithFinalizer() error {
	setFinalizers := func(list string) error {
		_, err := r.admin.clientset.CoreV1().PersistentVolumeClaims(r.scope.Namespace).Patch(r.t.Context(), r.disk.PVC,
			types.MergePatchType, []byte(`{"metadata": {"finalizers": `+list+`}}`), metav1.PatchOptions{})
		return err
	}
	assert.NilError(r.t, setFinalizers(`["example.com/test"]`))
	assert.NilError(r.t, r.admin.DeletePVC(r.t.Context(), r.scope.Namespace, r.disk.PVC))
	assert.ErrorIs(r.t, r.admin.AttachVolume(r.t.Context(), r.scope, r.disk), ErrObjectChanged)
	return setFinalizers("null")
}

func testInterruptedAttachmentIsReverted(t *testing.T, r *volumeFixture) {
	original := r.mustGetPVC(r.disk.PVC)
	r.stage()
	for range 2 { // staged, then retained
		for writes := 1; writes <= 3; writes++ {
			r.crashAfterWrites(writes, (*Cluster).AttachVolume)
			r.completeThroughCrashes((*Cluster).RebindRetainedVolume)
			r.waitUntilHeld()
			assert.Assert(t, r.mustGetPVC(r.disk.PVC) == nil)
		}
		// After the fourth write the replica's PVC exists, and is retained like any other.
		r.crashAfterWrites(4, (*Cluster).AttachVolume)
		assert.Equal(t, r.retryThroughCrashes((*Cluster).RebindRetainedVolume), 0)
		eventually(t, "the PVC is bound", func() bool { return r.mustGetPVC(r.disk.PVC).Status.Phase == corev1.ClaimBound })
		r.retainCurrentPVC()
	}
	r.mustAttach(original)
}

// Write access to one namespace's state ConfigMap must not move the PVs of other namespaces, deployments or replicas.
func testAttachRejectsForeignVolumes(t *testing.T, r *volumeFixture) {
	other := newVolumeFixture(t)
	other.retryThroughCrashes((*Cluster).RetainVolume) // so that even its annotation matches
	r.retainCurrentPVC()
	reject := func(name string, edit func(*Scope, *regions.RetainedVolumeRef)) {
		t.Helper()
		scope, disk := r.scope, r.disk
		edit(&scope, &disk)
		r.transport.crashed = false
		err := r.crashingClient.AttachVolume(t.Context(), scope, disk)
		assert.Assert(t, err != nil && !errors.Is(err, ErrObjectChanged) && !r.transport.crashed, "%s: %v", name, err)
	}
	reject("another namespace", func(_ *Scope, g *regions.RetainedVolumeRef) { g.Volume = other.disk.Volume })
	reject("another deployment", func(s *Scope, _ *regions.RetainedVolumeRef) { s.Deployment = "another" })
	reject("another replica", func(_ *Scope, g *regions.RetainedVolumeRef) { g.PVC, g.Replica.Ordinal = "data-db-1", 1 })
	reject("an unrelated PVC", func(_ *Scope, g *regions.RetainedVolumeRef) { g.PVC = "photos" })
	reject("a missing PV", func(_ *Scope, g *regions.RetainedVolumeRef) { g.Volume = "missing" })
	applyAsManager(t, r.admin, newStatefulSetManifest(r.scope.Namespace, 1), "test", false)
	eventually(t, "the replica has a new PVC", func() bool { return r.mustGetPVC(r.disk.PVC) != nil })
	reject("the name is taken", func(*Scope, *regions.RetainedVolumeRef) {})
}
