package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// These scenarios run against the real controllers.
func TestRetainedVolumes(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(*testing.T, *diskRig){
		"restored": restoredVolume, "PVC deleted": unrestorableVolume, "in use": volumeInUse,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, newDiskRig(t))
		})
	}
}

func (r *diskRig) retained() []regions.KeptDisk {
	r.t.Helper()
	state := r.state()
	assert.NilError(r.t, r.admin.FindRetainedVolumes(r.t.Context(), r.scope, &state))
	return state.Retained
}

func restoredVolume(t *testing.T, r *diskRig) {
	r.through((*Cluster).RetainVolume)
	found := r.retained()
	assert.Assert(t, len(found) == 1 && found[0].Claim == r.disk.Claim && !found[0].Unbound, "%+v", found)
	restored, err := r.admin.RestoreVolume(t.Context(), r.scope, r.disk)
	assert.Assert(t, restored && err == nil, err)
	assert.Equal(t, r.volume().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimDelete)
	assert.Equal(t, r.volume().Annotations[keptAnnotation], "")
	assert.Equal(t, len(r.retained()), 0)
}

// The reclaim policy stays Retain while the PVC is terminating and after it is gone. The PV is then found without any record of it.
func unrestorableVolume(t *testing.T, r *diskRig) {
	r.through((*Cluster).RetainVolume)
	r.through((*Cluster).GiveUpClaim)
	for _, next := range []func(){func() {}, r.shrink} {
		next()
		restored, err := r.admin.RestoreVolume(t.Context(), r.scope, r.disk)
		assert.Assert(t, !restored && err == nil, err)
		assert.Equal(t, r.volume().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
	}
	found := r.retained()
	assert.Assert(t, len(found) == 1 && found[0].Claim == r.disk.KeptName() && found[0].Unbound, "%+v", found)
	assert.Equal(t, r.discard(found[0].Disk()), "")
	assert.Assert(t, r.volume() == nil)
}

// A forged state ConfigMap cannot get a running replica's PV deleted under the name of its retained PVC.
func volumeInUse(t *testing.T, r *diskRig) {
	r.through((*Cluster).RetainVolume)
	forged := r.disk
	forged.Claim = r.disk.KeptName()
	remains, err := r.admin.DiscardDisk(t.Context(), r.scope, forged)
	assert.Assert(t, remains.Retained && err == nil, "%+v, %v", remains, err)
	assert.Equal(t, r.volume().Spec.ClaimRef.Name, r.disk.Claim)
	assert.Equal(t, r.volume().Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
}

const retainedAsWritten = `{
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

const removedAsWritten = `{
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

func TestRetainedVolumesInTheRecord(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{}", "database.json": "{}",
		"retained-volumes.json": retainedAsWritten, "removed-clusters.json": removedAsWritten,
	}
	store := records{&connection{name: "use1"}}
	record, err := store.decodeRecord(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	assert.Assert(t, record.Retained[0].Volume == "pvc-2" && record.Removed[0].Volumes[0].Volume == "pvc-0", "%+v", record)
	same, err := encodeRecord(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)

	_, err = store.decodeRecord(&corev1.ConfigMap{Data: map[string]string{"retained-volumes.json": `{"format_version":"2.0"}`}})
	assert.Assert(t, err != nil, "an unknown major version must not be overwritten")
}
