package kube

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// These scenarios run against the real controllers, and the client crashes after each write.
func TestRetainAndDiscardVolumesAcrossCrashes(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*testing.T, *volumeFixture){
		"replaced": testRetainWhileReplicaIsReplaced, "partially retained": testDiscardPartiallyRetainedVolume,
		"deleted by hand": testDiscardAfterManualPVCDeletion, "retained by its class": testDiscardKeepsPVWithRetainPolicy,
		"forged": testForgedStateCausesNoWrites, "left": testDiscardWithoutPVPermissions, "stranded": testPVOnDeletedNodeIsDetected,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, newVolumeFixture(t))
		})
	}
}

// The StatefulSet creates a new PVC of the same name while the old PV is unbound.
func testRetainWhileReplicaIsReplaced(t *testing.T, r *volumeFixture) {
	ctx, before := t.Context(), r.mustGetPV()
	assert.ErrorIs(t, r.admin.DeleteReplicaPVC(ctx, r.scope, r.disk), ErrObjectChanged, "the PV would be deleted with its PVC")
	assert.Equal(t, r.retryThroughCrashes((*Cluster).RetainVolume), 1)
	assert.Equal(t, r.retryThroughCrashes((*Cluster).DeleteReplicaPVC), 1)
	assert.ErrorIs(t, r.admin.RebindRetainedVolume(ctx, r.scope, r.disk), ErrObjectChanged, "its pod still runs")
	eventually(t, "the replica has a new PV", func() bool {
		state := r.mustObserveState()
		if len(state.Pods) == 1 && (r.disk.FindPVC(state) != nil || len(state.PVCs) == 0) {
			// retried at the next poll
			_ = r.admin.DeletePod(ctx, r.scope.Namespace, "db-0", state.Pods[0].UID, state.Pods[0].ResourceVersion)
		}
		return len(state.PVCs) == 1 && state.PVCs[0].UID != r.disk.UID && state.PVCs[0].Phase == "Bound"
	})
	assert.Equal(t, r.retryThroughCrashes((*Cluster).RebindRetainedVolume), 2)
	eventually(t, "the retained PVC is bound without a consumer", func() bool {
		return r.mustGetPVC(r.disk.RetainedPVCName()).Status.Phase == corev1.ClaimBound
	})
	for _, call := range []retentionCall{(*Cluster).RetainVolume, (*Cluster).DeleteReplicaPVC, (*Cluster).RebindRetainedVolume} {
		assert.Equal(t, r.retryThroughCrashes(call), 0)
	}

	retained, state := r.mustGetPVC(r.disk.RetainedPVCName()), r.mustObserveState()
	assert.Equal(t, *retained.Spec.StorageClassName, before.Spec.StorageClassName)
	assert.DeepEqual(t, retained.Spec.AccessModes, before.Spec.AccessModes)
	assert.DeepEqual(t, r.mustGetPV().Finalizers, before.Finalizers)
	want := []regions.RetainedVolume{{
		PVC: retained.Name, UID: string(retained.UID), Replica: r.disk.Replica, Since: r.disk.Since, Size: "1Gi", Volume: r.disk.Volume,
		Reclaim: "Delete",
	}}
	for _, observed := range []regions.ClusterState{state, (<-r.admin.Watch(ctx, r.scope)).State} {
		assert.DeepEqual(t, observed.RetainedPVCs, want)
		assert.Assert(t, len(observed.PVCs) == 1 && observed.PVCs[0].Volume != r.disk.Volume, "%+v", observed.PVCs)
	}

	assert.Equal(t, r.discardThroughCrashes(state.RetainedPVCs[0].Ref()), "")
	assert.Assert(t, r.mustGetPV() == nil)
	assert.DeepEqual(t, r.mustObserveState().PVCs, state.PVCs)
	assert.Equal(t, r.retryThroughCrashes((*Cluster).RebindRetainedVolume), 0)
}

// The PV is reserved for a PVC that was never created, so it would never be reclaimed.
func testDiscardPartiallyRetainedVolume(t *testing.T, r *volumeFixture) {
	r.retryThroughCrashes((*Cluster).RetainVolume)
	r.retryThroughCrashes((*Cluster).DeleteReplicaPVC)
	r.scaleDownToZero()
	assert.Assert(t, r.crashAfterFirstWrite((*Cluster).RebindRetainedVolume))
	eventually(t, "the volume counts as available", func() bool { return r.mustGetPV().Status.Phase == corev1.VolumeAvailable })
	assert.Equal(t, r.discardThroughCrashes(r.disk), "")
	assert.Assert(t, r.mustGetPV() == nil)
}

// The retained PVC is deleted manually while the membership change is still recorded. It is not recreated, and the PV can be discarded.
func testDiscardAfterManualPVCDeletion(t *testing.T, r *volumeFixture) {
	r.retryThroughCrashes((*Cluster).RetainVolume)
	r.retryThroughCrashes((*Cluster).DeleteReplicaPVC)
	r.scaleDownToZero()
	r.retryThroughCrashes((*Cluster).RebindRetainedVolume)
	eventually(t, "the retained PVC is bound",
		func() bool { return r.mustGetPVC(r.disk.RetainedPVCName()).Status.Phase == corev1.ClaimBound })
	assert.Assert(t, r.discardThroughCrashes(r.disk) != "" && r.mustGetPV() != nil, "the PV must stay bound to its retained PVC")
	assert.NilError(t, r.admin.DeletePVC(t.Context(), r.scope.Namespace, r.disk.RetainedPVCName()))
	eventually(t, "the volume is released", func() bool { return r.mustGetPV().Status.Phase == corev1.VolumeReleased })
	assert.Equal(t, r.retryThroughCrashes((*Cluster).RebindRetainedVolume), 0)
	assert.Equal(t, r.discardThroughCrashes(r.disk), "")
	assert.Assert(t, r.mustGetPV() == nil)
}

func testDiscardKeepsPVWithRetainPolicy(t *testing.T, r *volumeFixture) {
	r.mustPatchPV(`{"spec": {"persistentVolumeReclaimPolicy": "Retain"}}`)
	r.retryThroughCrashes((*Cluster).RetainVolume)
	r.retryThroughCrashes((*Cluster).DeleteReplicaPVC)
	r.scaleDownToZero()
	r.retryThroughCrashes((*Cluster).RebindRetainedVolume)
	retained := r.mustObserveState().RetainedPVCs[0]
	assert.Equal(t, retained.Reclaim, regions.ReclaimRetain)
	message := r.discardThroughCrashes(retained.Ref())
	assert.Assert(t, strings.Contains(message, r.mustGetPV().Spec.HostPath.Path), "the disk is not named: %q", message)
	assert.Equal(t, r.mustGetPV().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
	assert.Assert(t, r.mustGetPVC(retained.PVC) == nil)
}

// Write access to one namespace's state ConfigMap must not affect PVs of other namespaces or unrelated PVCs.
func testForgedStateCausesNoWrites(t *testing.T, r *volumeFixture) {
	other := newVolumeFixture(t)
	other.retryThroughCrashes((*Cluster).RetainVolume) // so that even its annotation matches
	own := r.disk
	forge := func(edit func(*regions.RetainedVolumeRef)) regions.RetainedVolumeRef {
		disk := own
		edit(&disk)
		return disk
	}
	discard := func(c *Cluster, ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
		_, err := c.DiscardVolume(ctx, scope, disk)
		return err
	}
	calls := []retentionCall{(*Cluster).RetainVolume, (*Cluster).DeleteReplicaPVC, (*Cluster).RebindRetainedVolume, discard}
	foreign := r.mustGetPVC(own.PVC)
	foreign.ObjectMeta, foreign.Spec.VolumeName = metav1.ObjectMeta{Name: "photos"}, ""
	pvcs := r.admin.clientset.CoreV1().PersistentVolumeClaims(r.scope.Namespace)
	foreign, err := pvcs.Create(t.Context(), foreign, metav1.CreateOptions{})
	assert.NilError(t, err)
	for name, test := range map[string]struct {
		disk  regions.RetainedVolumeRef
		calls []retentionCall
	}{
		"the disk of another namespace": {other.disk, calls},
		"its volume":                    {forge(func(g *regions.RetainedVolumeRef) { g.Volume = other.disk.Volume }), calls[:3]},
		"no volume":                     {forge(func(g *regions.RetainedVolumeRef) { g.Volume = "" }), calls[:3]},
		"another UID":                   {forge(func(g *regions.RetainedVolumeRef) { g.UID = "another" }), calls},
		"no UID":                        {forge(func(g *regions.RetainedVolumeRef) { g.UID = "" }), calls},
		"another replica":               {forge(func(g *regions.RetainedVolumeRef) { g.Replica.Ordinal = 7 }), calls},
		"an unrelated PVC": {
			regions.RetainedVolumeRef{Replica: own.Replica, PVC: "photos", UID: string(foreign.UID)},
			calls,
		},
	} {
		for i, call := range test.calls {
			r.transport.crashed = false
			err := call(r.crashingClient, t.Context(), r.scope, test.disk)
			assert.Assert(t, !r.transport.crashed, "%s: call %d wrote: %v", name, i, err)
		}
	}
}

// Namespaced permissions suffice to delete a PVC with its replica's name, but not a retained PVC, whose PV would be left behind.
func testDiscardWithoutPVPermissions(t *testing.T, r *volumeFixture) {
	ctx, namespace, api := t.Context(), r.scope.Namespace, r.admin.clientset.RbacV1()
	object := metav1.ObjectMeta{Name: "claims"}
	_, err := api.Roles(namespace).Create(ctx, &rbacv1.Role{ObjectMeta: object, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"persistentvolumeclaims"}, Verbs: []string{"get", "delete"}},
	}}, metav1.CreateOptions{})
	assert.NilError(t, err)
	_, err = api.RoleBindings(namespace).Create(ctx, &rbacv1.RoleBinding{
		ObjectMeta: object, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: object.Name},
		Subjects: []rbacv1.Subject{{Kind: "User", Name: namespace}},
	}, metav1.CreateOptions{})
	assert.NilError(t, err)
	limited := loadSandboxKubeconfig(t)
	limited.authInfo().Impersonate = namespace
	user := limited.openCluster(t, Options{})
	applyAsManager(t, r.admin, newStatefulSetManifest(namespace, 0), "test", false)
	var remains regions.DeletionRemnants
	eventually(t, "the PVC is deleted", func() bool {
		remains, err = user.DiscardVolume(ctx, r.scope, r.disk) // forbidden until the RoleBinding takes effect
		return err == nil && remains.Awaited == ""
	})
	assert.Assert(t, remains.Stays != "" && r.mustGetPVC(r.disk.PVC) == nil, "%+v", remains)
	r.disk.PVC = r.disk.RetainedPVCName()
	_, err = user.DiscardVolume(ctx, r.scope, r.disk)
	_, refused := errors.AsType[*Forbidden](err)
	assert.Assert(t, refused, "%v", err)
}

func testPVOnDeletedNodeIsDetected(t *testing.T, r *volumeFixture) {
	ctx, core := t.Context(), r.admin.clientset.CoreV1()
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: r.scope.Namespace}, Spec: r.mustGetPV().Spec}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: r.scope.Namespace, Name: "data-db-1"}
	volume.Spec.NodeAffinity = newPVWithNodeAffinity(corev1.LabelHostname, "former-node").Spec.NodeAffinity
	_, err := core.PersistentVolumes().Create(ctx, volume, metav1.CreateOptions{})
	assert.NilError(t, err)
	t.Cleanup(func() {
		assert.Check(t, core.PersistentVolumes().Delete(context.WithoutCancel(ctx), volume.Name, metav1.DeleteOptions{}))
	})
	applyAsManager(t, r.admin, newStatefulSetManifest(r.scope.Namespace, 2), "test", false)
	eventually(t, "the node is reported missing", func() bool {
		return slices.ContainsFunc(r.mustObserveState().PVCs, func(c regions.PVCState) bool { return c.NodeGone != "" })
	})
	pvcs := r.mustObserveState().PVCs
	assert.DeepEqual(t, []string{pvcs[0].NodeGone, pvcs[1].NodeGone}, []string{"", "former-node"})
}
