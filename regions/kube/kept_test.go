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
func TestKeptDisks(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(*testing.T, *diskRig){
		"replaced": replacedDisk, "partially retained": halfKeptDisk, "deleted by hand": droppedDisk, "retained by its class": retainedDisk,
		"forged": forgedDisks, "left": leftDisk, "stranded": strandedDisk,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, newDiskRig(t))
		})
	}
}

// The StatefulSet creates a new PVC of the same name while the old PV is unbound.
func replacedDisk(t *testing.T, r *diskRig) {
	ctx, before := t.Context(), r.volume()
	assert.ErrorIs(t, r.admin.GiveUpClaim(ctx, r.scope, r.disk), ErrChanged, "the PV would be deleted with its PVC")
	assert.Equal(t, r.through((*Cluster).RetainVolume), 1)
	assert.Equal(t, r.through((*Cluster).GiveUpClaim), 1)
	assert.ErrorIs(t, r.admin.KeepVolume(ctx, r.scope, r.disk), ErrChanged, "its pod still runs")
	eventually(t, "the replica has a new PV", func() bool {
		state := r.state()
		if len(state.Pods) == 1 && (r.disk.In(state) != nil || len(state.Claims) == 0) {
			// retried at the next poll
			_ = r.admin.DeletePod(ctx, r.scope.Namespace, "db-0", state.Pods[0].UID, state.Pods[0].ResourceVersion)
		}
		return len(state.Claims) == 1 && state.Claims[0].UID != r.disk.UID && state.Claims[0].Phase == "Bound"
	})
	assert.Equal(t, r.through((*Cluster).KeepVolume), 2)
	eventually(t, "the retained PVC is bound without a consumer", func() bool {
		return r.claim(r.disk.KeptName()).Status.Phase == corev1.ClaimBound
	})
	for _, call := range []diskCall{(*Cluster).RetainVolume, (*Cluster).GiveUpClaim, (*Cluster).KeepVolume} {
		assert.Equal(t, r.through(call), 0)
	}

	kept, state := r.claim(r.disk.KeptName()), r.state()
	assert.Equal(t, *kept.Spec.StorageClassName, before.Spec.StorageClassName)
	assert.DeepEqual(t, kept.Spec.AccessModes, before.Spec.AccessModes)
	assert.DeepEqual(t, r.volume().Finalizers, before.Finalizers)
	want := []regions.KeptDisk{{
		Claim: kept.Name, UID: string(kept.UID), Replica: r.disk.Replica, Since: r.disk.Since, Size: "1Gi", Volume: r.disk.Volume,
		Reclaim: "Delete",
	}}
	for _, seen := range []regions.ClusterState{state, (<-r.admin.Watch(ctx, r.scope)).State} {
		assert.DeepEqual(t, seen.Kept, want)
		assert.Assert(t, len(seen.Claims) == 1 && seen.Claims[0].Volume != r.disk.Volume, "%+v", seen.Claims)
	}

	assert.Equal(t, r.discard(state.Kept[0].Disk()), "")
	assert.Assert(t, r.volume() == nil)
	assert.DeepEqual(t, r.state().Claims, state.Claims)
	assert.Equal(t, r.through((*Cluster).KeepVolume), 0)
}

// The PV is reserved for a PVC that was never created, so it would never be reclaimed.
func halfKeptDisk(t *testing.T, r *diskRig) {
	r.through((*Cluster).RetainVolume)
	r.through((*Cluster).GiveUpClaim)
	r.shrink()
	assert.Assert(t, r.killed((*Cluster).KeepVolume))
	eventually(t, "the volume counts as available", func() bool { return r.volume().Status.Phase == corev1.VolumeAvailable })
	assert.Equal(t, r.discard(r.disk), "")
	assert.Assert(t, r.volume() == nil)
}

// The retained PVC is deleted manually while the membership change is still recorded. It is not recreated, and the PV can be discarded.
func droppedDisk(t *testing.T, r *diskRig) {
	r.through((*Cluster).RetainVolume)
	r.through((*Cluster).GiveUpClaim)
	r.shrink()
	r.through((*Cluster).KeepVolume)
	eventually(t, "the retained PVC is bound", func() bool { return r.claim(r.disk.KeptName()).Status.Phase == corev1.ClaimBound })
	assert.Assert(t, r.discard(r.disk) != "" && r.volume() != nil, "the PV must stay bound to its retained PVC")
	assert.NilError(t, r.admin.EraseClaim(t.Context(), r.scope.Namespace, r.disk.KeptName()))
	eventually(t, "the volume is released", func() bool { return r.volume().Status.Phase == corev1.VolumeReleased })
	assert.Equal(t, r.through((*Cluster).KeepVolume), 0)
	assert.Equal(t, r.discard(r.disk), "")
	assert.Assert(t, r.volume() == nil)
}

func retainedDisk(t *testing.T, r *diskRig) {
	r.patchVolume(`{"spec": {"persistentVolumeReclaimPolicy": "Retain"}}`)
	r.through((*Cluster).RetainVolume)
	r.through((*Cluster).GiveUpClaim)
	r.shrink()
	r.through((*Cluster).KeepVolume)
	kept := r.state().Kept[0]
	assert.Equal(t, kept.Reclaim, regions.Retain)
	stays := r.discard(kept.Disk())
	assert.Assert(t, strings.Contains(stays, r.volume().Spec.HostPath.Path), "the disk is not named: %q", stays)
	assert.Equal(t, r.volume().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
	assert.Assert(t, r.claim(kept.Claim) == nil)
}

// Write access to one namespace's state ConfigMap must not affect PVs of other namespaces or unrelated PVCs.
func forgedDisks(t *testing.T, r *diskRig) {
	other := newDiskRig(t)
	other.through((*Cluster).RetainVolume) // so that even its annotation matches
	own := r.disk
	forge := func(edit func(*regions.GivenUp)) regions.GivenUp { disk := own; edit(&disk); return disk }
	discard := func(c *Cluster, ctx context.Context, scope Scope, disk regions.GivenUp) error {
		_, err := c.DiscardDisk(ctx, scope, disk)
		return err
	}
	calls := []diskCall{(*Cluster).RetainVolume, (*Cluster).GiveUpClaim, (*Cluster).KeepVolume, discard}
	foreign := r.claim(own.Claim)
	foreign.ObjectMeta, foreign.Spec.VolumeName = metav1.ObjectMeta{Name: "photos"}, ""
	claims := r.admin.clientset.CoreV1().PersistentVolumeClaims(r.scope.Namespace)
	foreign, err := claims.Create(t.Context(), foreign, metav1.CreateOptions{})
	assert.NilError(t, err)
	for name, test := range map[string]struct {
		disk  regions.GivenUp
		calls []diskCall
	}{
		"the disk of another namespace": {other.disk, calls},
		"its volume":                    {forge(func(g *regions.GivenUp) { g.Volume = other.disk.Volume }), calls[:3]},
		"no volume":                     {forge(func(g *regions.GivenUp) { g.Volume = "" }), calls[:3]},
		"another UID":                   {forge(func(g *regions.GivenUp) { g.UID = "another" }), calls},
		"no UID":                        {forge(func(g *regions.GivenUp) { g.UID = "" }), calls},
		"another replica":               {forge(func(g *regions.GivenUp) { g.Replica.Ordinal = 7 }), calls},
		"an unrelated PVC":              {regions.GivenUp{Replica: own.Replica, Claim: "photos", UID: string(foreign.UID)}, calls},
	} {
		for i, call := range test.calls {
			r.life.dead = false
			err := call(r.mortal, t.Context(), r.scope, test.disk)
			assert.Assert(t, !r.life.dead, "%s: call %d wrote: %v", name, i, err)
		}
	}
}

// Namespaced permissions suffice to delete a PVC with its replica's name, but not a retained PVC, whose PV would be left behind.
func leftDisk(t *testing.T, r *diskRig) {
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
	limited := newRig(t)
	limited.user().Impersonate = namespace
	user := limited.open(t, Options{})
	applyAs(t, r.admin, database(namespace, 0), "test", false)
	var remains regions.Remains
	eventually(t, "the PVC is deleted", func() bool {
		remains, err = user.DiscardDisk(ctx, r.scope, r.disk) // forbidden until the RoleBinding takes effect
		return err == nil && remains.Awaited == ""
	})
	assert.Assert(t, remains.Stays != "" && r.claim(r.disk.Claim) == nil, "%+v", remains)
	r.disk.Claim = r.disk.KeptName()
	_, err = user.DiscardDisk(ctx, r.scope, r.disk)
	_, refused := errors.AsType[*Forbidden](err)
	assert.Assert(t, refused, "%v", err)
}

func strandedDisk(t *testing.T, r *diskRig) {
	ctx, core := t.Context(), r.admin.clientset.CoreV1()
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: r.scope.Namespace}, Spec: r.volume().Spec}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: r.scope.Namespace, Name: "data-db-1"}
	volume.Spec.NodeAffinity = tiedTo(corev1.LabelHostname, "former-node").Spec.NodeAffinity
	_, err := core.PersistentVolumes().Create(ctx, volume, metav1.CreateOptions{})
	assert.NilError(t, err)
	t.Cleanup(func() {
		assert.Check(t, core.PersistentVolumes().Delete(context.WithoutCancel(ctx), volume.Name, metav1.DeleteOptions{}))
	})
	applyAs(t, r.admin, database(r.scope.Namespace, 2), "test", false)
	eventually(t, "the node is reported missing", func() bool {
		return slices.ContainsFunc(r.state().Claims, func(c regions.ClaimState) bool { return c.NodeGone != "" })
	})
	claims := r.state().Claims
	assert.DeepEqual(t, []string{claims[0].NodeGone, claims[1].NodeGone}, []string{"", "former-node"})
}
