package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// These scenarios run against the real controllers.
func TestFindAndRestoreRetainedVolumes(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*testing.T, *volumeFixture){
		"restored": testRestoreWhilePVCExists, "PVC deleted": testNoRestoreAfterPVCDeletion, "in use": testDiscardSparesVolumeInUse,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, newVolumeFixture(t))
		})
	}
}

func (r *volumeFixture) findRetainedVolumes() []regions.RetainedVolume {
	r.t.Helper()
	state := r.mustObserveState()
	assert.NilError(r.t, r.admin.FindRetainedVolumes(r.t.Context(), r.scope, &state))
	return state.Retained
}

func testRestoreWhilePVCExists(t *testing.T, r *volumeFixture) {
	r.retryThroughCrashes((*Cluster).RetainVolume)
	found := r.findRetainedVolumes()
	assert.Assert(t, len(found) == 1 && found[0].PVC == r.disk.PVC && !found[0].Unbound, "%+v", found)
	restored, err := r.admin.RestoreVolume(t.Context(), r.scope, r.disk)
	assert.Assert(t, restored && err == nil, err)
	assert.Equal(t, r.mustGetPV().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimDelete)
	assert.Equal(t, r.mustGetPV().Annotations[annotationRetained], "")
	assert.Equal(t, len(r.findRetainedVolumes()), 0)
}

// The reclaim policy stays Retain while the PVC is terminating and after it is gone. The PV is then found without any record of it.
func testNoRestoreAfterPVCDeletion(t *testing.T, r *volumeFixture) {
	r.retryThroughCrashes((*Cluster).RetainVolume)
	r.retryThroughCrashes((*Cluster).DeleteReplicaPVC)
	for _, next := range []func(){func() {}, r.scaleDownToZero} {
		next()
		restored, err := r.admin.RestoreVolume(t.Context(), r.scope, r.disk)
		assert.Assert(t, !restored && err == nil, err)
		assert.Equal(t, r.mustGetPV().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
	}
	found := r.findRetainedVolumes()
	assert.Assert(t, len(found) == 1 && found[0].PVC == r.disk.RetainedPVCName() && found[0].Unbound, "%+v", found)
	assert.Equal(t, r.discardThroughCrashes(found[0].Ref()), "")
	assert.Assert(t, r.mustGetPV() == nil)
}

// A forged state ConfigMap cannot get a running replica's PV deleted under the name of its retained PVC.
func testDiscardSparesVolumeInUse(t *testing.T, r *volumeFixture) {
	r.retryThroughCrashes((*Cluster).RetainVolume)
	forged := r.disk
	forged.PVC = r.disk.RetainedPVCName()
	remains, err := r.admin.DiscardVolume(t.Context(), r.scope, forged)
	assert.Assert(t, remains.Retained && err == nil, "%+v, %v", remains, err)
	assert.Equal(t, r.mustGetPV().Spec.ClaimRef.Name, r.disk.PVC)
	assert.Equal(t, r.mustGetPV().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
}

const retainedVolumesJSON = `{
 "format_version": "1.0",
 "volumes": [
  {
   "replica": "use1/bank-2",
   "claim": "datadir-bank-2",
   "uid": "two",
   "volume": "pvc-2"
  }
 ]
}`

const removedClustersJSON = `{
 "clusters": [
  {
   "name": "euw1",
   "context": "eu",
   "namespace": "bank",
   "uid": "uid-euw1",
   "volumes": [
    {
     "replica": "euw1/bank-0",
     "claim": "kept-datadir-bank-0-vzero",
     "uid": "kept",
     "volume": "pvc-0"
    }
   ]
  }
 ],
 "format_version": "1.0"
}`

func TestStateRoundTripsRetainedVolumes(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{}", "database.json": "{}",
		"retained-volumes.json": retainedVolumesJSON, "removed-clusters.json": removedClustersJSON,
	}
	store := stateStore{&connection{name: "use1"}}
	record, err := store.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	assert.Assert(t, record.Retained[0].Volume == "pvc-2" && record.Removed[0].Volumes[0].Volume == "pvc-0", "%+v", record)
	same, err := encodeState(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)

	_, err = store.decodeState(&corev1.ConfigMap{Data: map[string]string{"retained-volumes.json": `{"format_version":"2.0"}`}})
	assert.Assert(t, err != nil, "an unknown major version must not be overwritten")
}
