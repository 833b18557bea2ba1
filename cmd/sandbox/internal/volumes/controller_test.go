package volumes

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/sandbox/internal/kubefake"
)

// fakeDisks has the size of each disk.
type fakeDisks map[string]int64

func (d fakeDisks) Create(_ context.Context, name string, bytes int64) error {
	if bytes > 1<<40 {
		return errors.New("file too large")
	}
	d[name] = bytes
	return nil
}

func (d fakeDisks) Attach(name string, bytes int64) (string, error) {
	d[name] = max(d[name], bytes)
	return "/devices/" + name, nil
}

func (d fakeDisks) Delete(name string) error {
	delete(d, name)
	return nil
}

func storage(size string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(size)}
}

func newClaim(name, size, provisioner string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: "db", UID: types.UID(name), Annotations: map[string]string{annProvisioner: provisioner},
		},
		Spec: corev1.PersistentVolumeClaimSpec{
			StorageClassName: new("sized"), Resources: corev1.VolumeResourceRequirements{Requests: storage(size)},
		},
	}
}

func newVolume(name, provisioner string, phase corev1.PersistentVolumePhase, policy corev1.PersistentVolumeReclaimPolicy) runtime.Object {
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{annProvisionedBy: provisioner}},
		Spec:       corev1.PersistentVolumeSpec{Capacity: storage("1Gi"), PersistentVolumeReclaimPolicy: policy},
		Status:     corev1.PersistentVolumeStatus{Phase: phase},
	}
}

func newController(disks fakeDisks, objects ...runtime.Object) Controller {
	class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "sized"}, ReclaimPolicy: new(corev1.PersistentVolumeReclaimRetain)}
	return Controller{Client: kubefake.NewClientset(append(objects, class)...), Disks: disks}
}

// reconcileOnce returns the PVs afterwards, by name.
func reconcileOnce(t *testing.T, c Controller) (map[string]corev1.PersistentVolume, error) {
	t.Helper()
	claims, err := c.Client.CoreV1().PersistentVolumeClaims("").List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	volumes, err := c.Client.CoreV1().PersistentVolumes().List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	failure := c.reconcile(t.Context(), claims.Items, volumes.Items)
	volumes, err = c.Client.CoreV1().PersistentVolumes().List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	byName := map[string]corev1.PersistentVolume{}
	for _, volume := range volumes.Items {
		byName[volume.Name] = volume
	}
	return byName, failure
}

func TestProvisioningReportsFailuresAndContinues(t *testing.T) {
	disks, block := fakeDisks{}, newClaim("block", "1Gi", ProvisionerName)
	block.Spec.VolumeMode = new(corev1.PersistentVolumeBlock)
	c := newController(disks, block, newClaim("huge", "1Ei", ProvisionerName), newClaim("small", "1Mi", ProvisionerName),
		newClaim("usual", "1Gi", ProvisionerName), newClaim("foreign", "1Gi", "kubernetes.io/host-path"))
	for range 2 { // The second pass finds the PVs and the Events.
		volumes, err := reconcileOnce(t, c)
		assert.ErrorContains(t, err, "PVC db/block: volumeMode Block is not supported: recreate the PVC with volumeMode Filesystem")
		assert.ErrorContains(t, err, "PVC db/huge: file too large")
		assert.Assert(t, !strings.Contains(err.Error(), "already exists"), err)
		assert.DeepEqual(t, disks, fakeDisks{"pvc-small": 300 << 20, "pvc-usual": 1 << 30})
		small := volumes["pvc-small"].Spec
		assert.Equal(t, small.Capacity.Storage().String(), "300Mi")
		assert.Equal(t, small.Local.Path, "/devices/pvc-small")
		assert.Equal(t, small.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
	}
	events, err := c.Client.CoreV1().Events("db").List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	assert.Equal(t, len(events.Items), 2)
}

func TestOnlyReleasedPVsWithDeletePolicyAreDeleted(t *testing.T) {
	disks := fakeDisks{"bound": 1 << 30, "retained": 1 << 30, "released": 1 << 30}
	want := maps.Clone(disks)
	delete(want, "released")
	volumes, err := reconcileOnce(t, newController(disks,
		newVolume("bound", ProvisionerName, corev1.VolumeBound, corev1.PersistentVolumeReclaimDelete),
		newVolume("retained", ProvisionerName, corev1.VolumeReleased, corev1.PersistentVolumeReclaimRetain),
		newVolume("released", ProvisionerName, corev1.VolumeReleased, corev1.PersistentVolumeReclaimDelete),
		newVolume("foreign", "kubernetes.io/host-path", corev1.VolumeReleased, corev1.PersistentVolumeReclaimDelete)))
	assert.NilError(t, err)
	assert.DeepEqual(t, disks, want)
	_, exists := volumes["released"]
	assert.Assert(t, !exists && len(volumes) == 3)
}

func TestExpansionLeavesFileSystemToKubelet(t *testing.T) {
	disks, claim := fakeDisks{"pv": 1 << 30}, newClaim("data", "2Gi", ProvisionerName)
	claim.Spec.VolumeName, claim.Status = "pv", corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, Capacity: storage("1Gi")}
	c := newController(disks, claim, newVolume("pv", ProvisionerName, corev1.VolumeBound, corev1.PersistentVolumeReclaimDelete))
	claims := c.Client.CoreV1().PersistentVolumeClaims("db")
	for _, stage := range []corev1.ClaimResourceStatus{
		corev1.PersistentVolumeClaimNodeResizePending, corev1.PersistentVolumeClaimNodeResizeInProgress,
	} {
		volumes, err := reconcileOnce(t, c)
		assert.NilError(t, err)
		assert.Equal(t, disks["pv"], int64(2<<30))
		assert.DeepEqual(t, volumes["pv"].Spec.Capacity, storage("2Gi"))
		claim, err = claims.Get(t.Context(), "data", metav1.GetOptions{})
		assert.NilError(t, err)
		assert.DeepEqual(t, claim.Status.Capacity, storage("1Gi"))
		assert.Equal(t, claim.Status.AllocatedResourceStatuses[corev1.ResourceStorage], stage)
		// The kubelet starts to expand the file system.
		claim.Status.AllocatedResourceStatuses[corev1.ResourceStorage] = corev1.PersistentVolumeClaimNodeResizeInProgress
		_, err = claims.UpdateStatus(t.Context(), claim, metav1.UpdateOptions{})
		assert.NilError(t, err)
	}
}
