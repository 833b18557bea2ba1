package kubelet

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func TestPVInheritsStorageClassReclaimPolicy(t *testing.T) {
	class := &storagev1.StorageClass{
		ObjectMeta: metav1.ObjectMeta{Name: "fast-ssd"}, ReclaimPolicy: new(corev1.PersistentVolumeReclaimRetain),
	}
	w := newTestWorker(t, newTestNode(), class, newTestPVC(map[string]string{
		annProvisioner:  state.ProvisionerName,
		annSelectedNode: "node",
	}))
	if err := w.syncPVC(t.Context(), "bank/data-bank-0"); err != nil {
		t.Fatal(err)
	}
	volume, err := w.client.CoreV1().PersistentVolumes().Get(t.Context(), "pvc-c1", metav1.GetOptions{})
	if err != nil || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		t.Errorf("volume: %+v, %v", volume.Spec, err)
	}
}

// Data belongs to the PV: it is visible to any PVC that binds the PV, and a retained PV keeps it without a PVC.
func TestDiskIDFollowsPV(t *testing.T) {
	volume := func(name string, policy corev1.PersistentVolumeReclaimPolicy) *corev1.PersistentVolume {
		return &corev1.PersistentVolume{
			ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PersistentVolumeSpec{PersistentVolumeReclaimPolicy: policy},
		}
	}
	claim := newTestPVC(nil)
	claim.Spec.VolumeName = "pvc-former"
	w := newTestWorker(t, claim, volume("pvc-former", corev1.PersistentVolumeReclaimDelete),
		volume("pvc-retained", corev1.PersistentVolumeReclaimRetain), volume("pvc-released", corev1.PersistentVolumeReclaimDelete))
	if disk := w.pvcDiskIDLookup("bank")(claim.Name); disk != "former" {
		t.Errorf("the PVC has disk %q", disk)
	}
	if disks := slices.Sorted(maps.Keys(w.existingDiskIDs())); !slices.Equal(disks, []string{"former", "retained"}) {
		t.Errorf("the disks are %q", disks)
	}
}
