package kube

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// An expansion requires the PVC's UID, a dry run changes nothing, and Compare does not reject a StatefulSet with a new size.
func TestAVolumeGrows(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	ctx, scope := t.Context(), dbScope(namespace)
	assert.NilError(t, c.InstallStatefulSet(ctx, database(namespace, 1), 0))
	_, err := c.SetRollout(ctx, namespace, "db", RolloutFields{Replicas: 1, Partition: 1}, "")
	assert.NilError(t, err)
	var state regions.ClusterState
	until := func(what string, holds func() bool) {
		eventually(t, what, func() bool { state, err = c.Observe(ctx, scope); return err == nil && holds() })
	}
	until("a disk", func() bool { return len(state.Pods) == 1 && state.Pods[0].Up() && state.Claims[0].Capacity == "1Gi" })
	claim, pod := state.Claims[0], state.Pods[0]
	assert.Equal(t, claim.Class, "standard")
	assert.DeepEqual(t, state.StatefulSets[0].Volumes, []regions.VolumeTemplate{{Name: "data", Size: "1Gi"}})

	larger := []regions.VolumeTemplate{{Name: "data", Size: "2Gi", Class: "fast-ssd"}}
	compared, err := c.Compare(ctx, scope, []map[string]any{regions.WithVolumes(database(namespace, 1), larger)})
	assert.NilError(t, err)
	assert.Equal(t, compared[0].Rejected+compared[0].ClientSide, "")
	assert.DeepEqual(t, regions.VolumesOf(compared[0].After), larger)

	offer := c.StorageOffer(ctx, namespace, []regions.Volume{{Claim: claim, Want: regions.VolumeTemplate{Size: "3Gi"}}})
	assert.Assert(t, len(offer.Refused) == 0 && !offer.Denied && slices.Contains(offer.Classes, "standard"), "%+v", offer)
	offer = c.StorageOffer(ctx, namespace, []regions.Volume{{Claim: claim, Want: regions.VolumeTemplate{Size: "1Mi"}}})
	assert.Assert(t, offer.Refused[claim.Name] != "", "%+v", offer)
	assert.ErrorIs(t, c.GrowClaim(ctx, namespace, regions.ClaimState{Name: claim.Name, UID: pod.UID}, "3Gi"), ErrChanged)
	assert.ErrorIs(t, c.GrowClaim(ctx, namespace, regions.ClaimState{Name: "gone", UID: claim.UID}, "3Gi"), ErrChanged)
	assert.NilError(t, c.GrowClaim(ctx, namespace, claim, "2Gi"))
	until("a larger disk", func() bool { return state.Claims[0].Capacity == "2Gi" })

	stale := state.StatefulSets[0]
	stale.ResourceVersion = "1"
	assert.ErrorIs(t, c.OrphanStatefulSet(ctx, namespace, stale), ErrChanged)
	until("its deletion", func() bool { return c.OrphanStatefulSet(ctx, namespace, state.StatefulSets[0]) == nil })
	until("no set", func() bool { return len(state.StatefulSets)+len(state.Ending) == 0 })
	assert.Assert(t, state.Pods[0].UID == pod.UID && state.Pods[0].Up() && state.Pods[0].Loose != nil, "%+v", state.Pods)
}
