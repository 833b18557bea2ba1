package kube

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// An expansion requires the PVC's UID, a dry run changes nothing, and Compare does not reject a StatefulSet with a new size.
func TestExpandPVCAndOrphanStatefulSet(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	ctx, scope := t.Context(), newTestScope(namespace)
	assert.NilError(t, c.InstallStatefulSet(ctx, newStatefulSetManifest(namespace, 1), 0))
	_, err := c.SetRollout(ctx, namespace, "db", RolloutFields{Replicas: 1, Partition: 1}, "")
	assert.NilError(t, err)
	var state regions.ClusterState
	waitFor := func(what string, condition func() bool) {
		eventually(t, what, func() bool { state, err = c.Observe(ctx, scope); return err == nil && condition() })
	}
	waitFor("a disk", func() bool { return len(state.Pods) == 1 && state.Pods[0].IsUp() && state.PVCs[0].Capacity == "1Gi" })
	pvc, pod := state.PVCs[0], state.Pods[0]
	assert.Equal(t, pvc.Class, "standard")
	assert.DeepEqual(t, state.StatefulSets[0].Volumes, []regions.VolumeTemplate{{Name: "data", Size: "1Gi"}})

	larger := []regions.VolumeTemplate{{Name: "data", Size: "2Gi", Class: "fast-ssd"}}
	compared, err := c.Compare(ctx, scope, []map[string]any{regions.WithVolumeTemplates(newStatefulSetManifest(namespace, 1), larger)})
	assert.NilError(t, err)
	assert.Equal(t, compared[0].Rejected+compared[0].ClientSide, "")
	assert.DeepEqual(t, regions.VolumeTemplatesOf(compared[0].After), larger)

	offer := c.DryRunPVCExpansion(ctx, namespace, []regions.Volume{{PVC: pvc, Want: regions.VolumeTemplate{Size: "3Gi"}}})
	assert.Assert(t, len(offer.Refused) == 0 && !offer.Denied && slices.Contains(offer.Classes, "standard"), "%+v", offer)
	offer = c.DryRunPVCExpansion(ctx, namespace, []regions.Volume{{PVC: pvc, Want: regions.VolumeTemplate{Size: "1Mi"}}})
	assert.Assert(t, offer.Refused[pvc.Name] != "", "%+v", offer)
	assert.ErrorIs(t, c.ExpandPVC(ctx, namespace, regions.PVCState{Name: pvc.Name, UID: pod.UID}, "3Gi"), ErrObjectChanged)
	assert.ErrorIs(t, c.ExpandPVC(ctx, namespace, regions.PVCState{Name: "gone", UID: pvc.UID}, "3Gi"), ErrObjectChanged)
	assert.NilError(t, c.ExpandPVC(ctx, namespace, pvc, "2Gi"))
	waitFor("a larger disk", func() bool { return state.PVCs[0].Capacity == "2Gi" })

	stale := state.StatefulSets[0]
	stale.ResourceVersion = "1"
	assert.ErrorIs(t, c.OrphanStatefulSet(ctx, namespace, stale), ErrObjectChanged)
	waitFor("its deletion", func() bool { return c.OrphanStatefulSet(ctx, namespace, state.StatefulSets[0]) == nil })
	waitFor("no set", func() bool { return len(state.StatefulSets)+len(state.Terminating) == 0 })
	assert.Assert(t, state.Pods[0].UID == pod.UID && state.Pods[0].IsUp() && state.Pods[0].Orphaned != nil, "%+v", state.Pods)
}
