package kube

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

func TestAbandonedStagingPVCIsListedAndDeleted(t *testing.T) {
	t.Parallel()
	r, ctx := newUnwatchedVolumeFixture(t), t.Context()
	staged := regions.RetainedVolumeRef{Replica: r.disk.Replica, PVC: r.disk.PVC, UID: "0123abcd", Since: r.disk.Since, Staged: true}
	name, template := staged.RetainedPVCName(), corev1.PersistentVolumeClaim{Spec: r.mustGetPVC(r.disk.PVC).Spec}
	for range 2 {
		assert.NilError(t, r.admin.EnsureStagingPVC(ctx, r.scope, staged, template))
	}
	assert.Equal(t, r.mustGetPVC(name).Annotations[annotationRetained], `{"deployment":"bank","replica":"c1/db-0","claim":"data-db-0",`+
		`"uid":"0123abcd","since":"2027-01-15T08:00:00Z","staged":true,"reclaimPolicy":""}`)

	replica, err := r.admin.clientset.CoreV1().Pods(r.scope.Namespace).Get(ctx, "db-0", metav1.GetOptions{})
	assert.NilError(t, err)
	assert.NilError(t, r.admin.CreateHelperPod(ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.scope.Namespace, Name: name, Labels: map[string]string{HelperLabel: "bank"}},
		Spec: corev1.PodSpec{
			TerminationGracePeriodSeconds: new(int64(0)),
			Containers: []corev1.Container{{
				Name: "helper", Image: replica.Spec.Containers[0].Image,
				VolumeMounts: []corev1.VolumeMount{{Name: "work", MountPath: "/work"}},
			}},
			Volumes: []corev1.Volume{{Name: "work", VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name},
			}}},
		},
	}))
	var pvc StagingPVC
	eventually(t, "the staging PVC to be bound", func() bool {
		pvc, err = r.admin.ReadStagingPVC(ctx, r.scope, staged)
		return err == nil && pvc.Volume != ""
	})
	assert.Assert(t, !pvc.WasEmpty && pvc.Volume != r.disk.Volume)
	assert.NilError(t, r.admin.MarkStagingPVCEmpty(ctx, r.scope, staged, pvc.Volume))
	pvc, err = r.admin.ReadStagingPVC(ctx, r.scope, staged)
	assert.Assert(t, err == nil && pvc.WasEmpty)

	state := r.mustObserveState()
	assert.Assert(t, len(state.Pods) == 1 && len(state.PVCs) == 1 && len(state.RetainedPVCs) == 1 && state.RetainedPVCs[0].Staged)
	eventually(t, "the staging PVC and its helper pod to be deleted", func() bool {
		remains, err := r.admin.DiscardVolume(ctx, r.scope, state.RetainedPVCs[0].Ref())
		return err == nil && !strings.HasPrefix(remains.Awaited, "PVC ")
	})
}
