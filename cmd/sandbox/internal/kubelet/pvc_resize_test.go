package kubelet

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Each case expands a PVC from 50Gi to 100Gi while the listed pods mount it in turn. An empty UID means that no pod mounts it.
func TestSimulatedDriverResizeModes(t *testing.T) {
	const (
		expanded          = "100Gi 100Gi  []"
		nodePending       = "100Gi 50Gi NodeResizePending [Resizing FileSystemResizePending]"
		failed            = "50Gi 50Gi ControllerResizeInProgress [Resizing ControllerResizeError]"
		pendingAfterError = "100Gi 50Gi NodeResizePending [Resizing ControllerResizeError FileSystemResizePending]"
	)
	for name, c := range map[string]struct {
		driver map[string]string
		pods   []types.UID
		want   string // PV size, file system size, resize status and conditions
	}{
		"mounted":               {nil, []types.UID{"a"}, expanded},
		"without a pod":         {nil, []types.UID{""}, nodePending},
		"at mount, same pod":    {map[string]string{annResizeMode: resizeAtMount}, []types.UID{"a"}, nodePending},
		"at mount, next pod":    {map[string]string{annResizeMode: resizeAtMount}, []types.UID{"a", "b"}, expanded},
		"detached, next pod":    {map[string]string{annResizeMode: resizeDetached}, []types.UID{"a", "b"}, failed},
		"detached, no pod":      {map[string]string{annResizeMode: resizeDetached}, []types.UID{"a", ""}, pendingAfterError},
		"detached, then a pod":  {map[string]string{annResizeMode: resizeDetached}, []types.UID{"a", "", "b"}, expanded},
		"fails for this PVC":    {map[string]string{annResizeFailingPVCs: "other,data-bank-0"}, []types.UID{"a"}, failed},
		"fails for another PVC": {map[string]string{annResizeFailingPVCs: "data-bank-01"}, []types.UID{"a"}, expanded},
	} {
		claim := newTestPVC(nil)
		volume := newPVForPVC(claim, "us-east1-b")
		volume.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("50Gi")}
		claim.Spec.VolumeName, claim.Status.Phase, claim.Status.Capacity = volume.Name, corev1.ClaimBound, volume.Spec.Capacity
		class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "fast-ssd", Annotations: c.driver}}
		for _, uid := range c.pods {
			claim, volume = resizeUntilStable(t, newTestWorker(t, claim, volume, class, newPodUsingPVC(claim, uid)), claim)
		}
		var conditions []corev1.PersistentVolumeClaimConditionType
		for _, condition := range claim.Status.Conditions {
			conditions = append(conditions, condition.Type)
		}
		got := fmt.Sprintf("%s %s %s %s", volume.Spec.Capacity.Storage(), claim.Status.Capacity.Storage(),
			claim.Status.AllocatedResourceStatuses[corev1.ResourceStorage], conditions)
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// Deleting the pod does not trigger a retry: the volume is expanded only when the backoff has passed.
func TestSimulatedResizerBacksOff(t *testing.T) {
	claim := newTestPVC(nil)
	volume := newPVForPVC(claim, "us-east1-b")
	volume.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("50Gi")}
	claim.Spec.VolumeName, claim.Status.Phase, claim.Status.Capacity = volume.Name, corev1.ClaimBound, volume.Spec.Capacity
	class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "fast-ssd"}}
	class.Annotations = map[string]string{annResizeMode: resizeDetached}
	w, now := newTestWorker(t, claim, volume, class, newPodUsingPVC(claim, "a")), time.Unix(0, 0)
	w.session.simulator.now = func() time.Time { return now }
	for range 12 {
		now = now.Add(resizerMaxBackoff)
		claim, _ = resizeUntilStable(t, w, claim)
	}
	if err := w.informers.pods.GetStore().Delete(newPodUsingPVC(claim, "a")); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"50Gi", "100Gi"} {
		now = now.Add(resizerMaxBackoff * 3 / 4)
		if claim, volume = resizeUntilStable(t, w, claim); volume.Spec.Capacity.Storage().String() != want {
			t.Errorf("the PV has %s, want %s", volume.Spec.Capacity.Storage(), want)
		}
	}
}

// newPodUsingPVC returns a pod that references the PVC. With an empty UID, the pod is unscheduled.
func newPodUsingPVC(claim *corev1.PersistentVolumeClaim, uid types.UID) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "bank-0", Namespace: claim.Namespace, UID: uid}}
	pod.Spec.NodeName = string(uid)
	pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name},
	}}}
	return pod
}

// resizeUntilStable syncs the PVC more times than an expansion has steps.
func resizeUntilStable(t *testing.T, w *clusterWorker, claim *corev1.PersistentVolumeClaim) (*corev1.PersistentVolumeClaim,
	*corev1.PersistentVolume,
) {
	t.Helper()
	for range 6 {
		err := w.resizePVC(t.Context(), "bank/data-bank-0", claim)
		if err == nil {
			claim, err = w.client.CoreV1().PersistentVolumeClaims("bank").Get(t.Context(), claim.Name, metav1.GetOptions{})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	volume, err := w.client.CoreV1().PersistentVolumes().Get(t.Context(), claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return claim, volume
}
