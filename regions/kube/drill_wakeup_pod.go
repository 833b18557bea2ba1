package kube

import (
	"context"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A wakeup pod is a pod that is never scheduled. It makes the StatefulSet controller recreate the replicas as soon as the drill's
// ResourceQuota is deleted, even if quorate is no longer running. Deleting a quota does not requeue a StatefulSet, so exponential backoff
// would otherwise double the length of the outage.
//
// This relies on the following behaviour of Kubernetes 1.37.2:
//
//   - The quota is the pod's controller, and the StatefulSet is a second owner. When the quota is deleted, the garbage collector only
//     removes that owner reference (pkg/controller/garbagecollector, attemptToDeleteItem).
//   - An orphaned pod requeues the StatefulSet that selects it (pkg/controller/statefulset/stateful_set.go, updatePod). Its ordinal is
//     out of range, so it is deleted immediately or, with OrderedReady, after the last replica has started.
//   - An unscheduled pod uses no node resources, has no IP and is not an endpoint of any Service.
//   - While the quota controls the pod, a PodDisruptionBudget that selects it denies all evictions, which is desirable during a drill.

const (
	// wakeupPodOrdinal is higher than the ordinal of any real replica.
	wakeupPodOrdinal     = "99999"
	nonexistentScheduler = "quorate.dev/nobody"
)

// createWakeupPods creates a wakeup pod for each StatefulSet. A rejected pod is ignored, because the fault works without it.
func (s faultInjector) createWakeupPods(ctx context.Context, f Fault, quota *corev1.ResourceQuota) error {
	if quota == nil {
		return nil // the run that created the quota also created the pods
	}
	for _, name := range f.StatefulSets {
		sts, err := getObject(ctx, s.connection, "StatefulSet", s.clientset.AppsV1().StatefulSets, f.Namespace, name)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		wakeupPod := f.wakeupPod(sts, quota)
		err = s.doRequest(ctx, "create Pod/"+f.Namespace+"/"+wakeupPod.Name, func(ctx context.Context) error {
			_, err := s.clientset.CoreV1().Pods(f.Namespace).Create(ctx, wakeupPod, metav1.CreateOptions{FieldManager: ManagerQuorate})
			return err
		})
		if refused := apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsAlreadyExists(err) ||
			apierrors.IsBadRequest(err); err != nil && !refused {
			return err
		}
	}
	return nil
}

func (f Fault) wakeupPod(sts *appsv1.StatefulSet, quota *corev1.ResourceQuota) *corev1.Pod {
	isController, deadlineSeconds := true, int64(1)
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: sts.Name + "-" + wakeupPodOrdinal, Namespace: f.Namespace, Labels: maps.Clone(sts.Spec.Template.Labels),
			OwnerReferences: []metav1.OwnerReference{
				{APIVersion: "v1", Kind: "ResourceQuota", Name: quota.Name, UID: quota.UID, Controller: &isController},
				{APIVersion: "apps/v1", Kind: "StatefulSet", Name: sts.Name, UID: sts.UID},
			},
		},
		Spec: f.placeholderPodSpec(),
	}
	maps.Copy(pod.Labels, f.objectLabels())
	pod.Labels[appsv1.PodIndexLabel] = "none" // so that podReplicaID does not count it as a replica
	pod.Spec.SchedulerName, pod.Spec.ActiveDeadlineSeconds = nonexistentScheduler, &deadlineSeconds
	return pod
}
