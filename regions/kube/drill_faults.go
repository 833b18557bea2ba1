package kube

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/regions"
)

// faultInjector injects failures for drills. A lasting failure is an object owned by a deadline Job, so the cluster removes it if the Job
// is not renewed.
//
// This relies on the following behaviour of Kubernetes 1.37.2:
//
//   - A Job with parallelism 0 never completes. Its deadline counts from status.startTime, which is set even without pods, and is
//     re-evaluated on every update (pkg/controller/job/job_controller.go, pastActiveDeadline and updateJob).
//   - A failed Job with a TTL of 0 is deleted immediately, along with its dependents (pkg/controller/ttlafterfinished).
//   - An exhausted pod quota blocks new pods but does not affect running ones
//     (https://kubernetes.io/docs/concepts/policy/resource-quotas/).
//
// See drill_wakeup_pod.go for how StatefulSets are requeued afterwards.
type faultInjector struct {
	*connection
	comparer objectComparer
}

// Fault describes a failure to inject into one cluster.
type Fault struct {
	Deployment, Namespace string
	Pods                  []string // the pods to kill or isolate
	// Stay keeps the pods down by blocking pod creation in the namespace until the fault ends.
	Stay         bool
	Image        string        // the database image, for pods that never run
	StatefulSets []string      // the StatefulSets that recreate the pods
	Duration     time.Duration // how long the fault lasts without renewal
}

// drillLabel is set on all objects of a drill. Its value is the deployment's name.
const drillLabel = "quorate.dev/drill"

// crashGracePeriodSeconds is not 0, because the API server would then remove the pod before the kubelet has stopped it.
const crashGracePeriodSeconds = 1

// faultWaitTimeout limits each wait for a controller.
const faultWaitTimeout = 30 * time.Second

func (f Fault) objectName() string { return regions.DrillObjectName(f.Deployment) }

// BeginFault kills the fault's pods. With Stay, it first starts the deadline Job, so that the fault is always cleaned up.
func (s faultInjector) BeginFault(ctx context.Context, f Fault) error {
	if f.Stay {
		owner, err := s.startDeadlineJob(ctx, f)
		if err != nil {
			return err
		}
		quota, err := s.blockPodCreation(ctx, f, owner)
		if err != nil {
			return err
		}
		if err := s.createWakeupPods(ctx, f, quota); err != nil {
			return err
		}
	}
	return s.killPods(ctx, f)
}

// startDeadlineJob creates the Job and waits until it has a start time.
func (s faultInjector) startDeadlineJob(ctx context.Context, f Fault) (*batchv1.Job, error) {
	jobs := s.clientset.BatchV1().Jobs(f.Namespace)
	what := "Job/" + f.Namespace + "/" + f.objectName()
	err := s.doRequest(ctx, "create "+what, func(ctx context.Context) error {
		_, err := jobs.Create(ctx, f.deadlineJob(), metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return nil, err
	}
	var job *batchv1.Job
	return job, s.pollUntil(ctx, what+" to start (this Job ends the drill's injected failure if quorate is interrupted)",
		func(ctx context.Context) (bool,
			error,
		) {
			err := s.doRead(ctx, "get "+what, func(ctx context.Context) (err error) {
				job, err = jobs.Get(ctx, f.objectName(), metav1.GetOptions{})
				return err
			})
			return err == nil && job.Status.StartTime != nil, err
		})
}

// blockPodCreation creates a ResourceQuota of zero pods and waits until it is enforced. It returns nil if the quota already existed. The
// quota exempts pods with activeDeadlineSeconds, which wakeup pods have and StatefulSet pods cannot have.
func (s faultInjector) blockPodCreation(ctx context.Context, f Fault, owner *batchv1.Job) (created *corev1.ResourceQuota, err error) {
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{
			Name: f.objectName(), Namespace: f.Namespace, Labels: f.objectLabels(),
			OwnerReferences: jobOwnerReferences(owner),
		},
		Spec: corev1.ResourceQuotaSpec{
			Hard:   corev1.ResourceList{corev1.ResourcePods: quantity.MustParse("0")},
			Scopes: []corev1.ResourceQuotaScope{corev1.ResourceQuotaScopeNotTerminating},
		},
	}
	what := "ResourceQuota/" + f.Namespace + "/" + f.objectName()
	err = s.doRequest(ctx, "create "+what, func(ctx context.Context) (err error) {
		created, err = s.clientset.CoreV1().ResourceQuotas(f.Namespace).Create(ctx, quota,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsAlreadyExists(err) {
		created, err = nil, nil
	}
	if err != nil {
		return nil, err
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{GenerateName: f.objectName() + "-", Labels: f.objectLabels()},
		Spec:       f.placeholderPodSpec(),
	}
	return created, s.pollUntil(ctx, what+" to block pod creation", func(ctx context.Context) (bool, error) {
		_, err := s.comparer.dryRunPod(ctx, f.Namespace, pod)
		if err != nil && strings.Contains(err.Error(), "exceeded quota") {
			return true, nil
		}
		return false, err
	})
}

// killPods deletes the pods and waits until they are gone.
func (s faultInjector) killPods(ctx context.Context, f Fault) error {
	deletedUIDs := map[string]types.UID{}
	grace := int64(crashGracePeriodSeconds)
	for _, name := range f.Pods {
		pod, err := getObject(ctx, s.connection, "Pod", s.clientset.CoreV1().Pods, f.Namespace, name)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		deletedUIDs[name] = pod.UID
		err = s.doRequest(ctx, "delete Pod/"+f.Namespace+"/"+name, func(ctx context.Context) error {
			return s.clientset.CoreV1().Pods(f.Namespace).Delete(ctx, name, metav1.DeleteOptions{
				GracePeriodSeconds: &grace, Preconditions: &metav1.Preconditions{UID: &pod.UID},
			})
		})
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return s.pollUntil(ctx, "the pods to terminate", func(ctx context.Context) (bool, error) {
		list, err := listObjects(ctx, s.connection, "pods", s.clientset.CoreV1().Pods, f.Namespace)
		if err != nil {
			return false, err
		}
		return !slices.ContainsFunc(list.Items, func(p corev1.Pod) bool { return deletedUIDs[p.Name] == p.UID }), nil
	})
}

// RenewFault extends a fault. It takes the time since the fault began as a duration, because the cluster's clock may be skewed.
func (s faultInjector) RenewFault(ctx context.Context, f Fault, elapsed time.Duration) error {
	patch := fmt.Sprintf(`{"spec":{"activeDeadlineSeconds":%d}}`, ceilSeconds(elapsed+f.Duration))
	err := s.doWithRetry(ctx, "renew Job/"+f.Namespace+"/"+f.objectName(), func(ctx context.Context) error {
		_, err := s.clientset.BatchV1().Jobs(f.Namespace).Patch(ctx, f.objectName(), types.MergePatchType, []byte(patch),
			metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsNotFound(err) && !f.Stay {
		return nil // a one-off kill has no Job
	}
	return err
}

func ceilSeconds(d time.Duration) int64 { return int64(math.Ceil(d.Seconds())) }

// EndFault removes a fault that any process injected, and is idempotent. It also requeues StatefulSets that are missing pods, because
// their controller is in exponential backoff.
func (s faultInjector) EndFault(ctx context.Context, f Fault) error {
	background := metav1.DeletePropagationBackground
	err := s.doWithRetry(ctx, "delete Job/"+f.Namespace+"/"+f.objectName(), func(ctx context.Context) error {
		return s.clientset.BatchV1().Jobs(f.Namespace).Delete(ctx, f.objectName(), metav1.DeleteOptions{PropagationPolicy: &background})
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	err = s.doWithRetry(ctx, "delete ResourceQuota/"+f.Namespace+"/"+f.objectName(), func(ctx context.Context) error {
		return s.clientset.CoreV1().ResourceQuotas(f.Namespace).Delete(ctx, f.objectName(), metav1.DeleteOptions{})
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	err = s.doWithRetry(ctx, "delete NetworkPolicy/"+f.Namespace+"/"+f.objectName(), func(ctx context.Context) error {
		return s.clientset.NetworkingV1().NetworkPolicies(f.Namespace).Delete(ctx, f.objectName(), metav1.DeleteOptions{})
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	for _, sts := range f.StatefulSets {
		if err := s.requeueStatefulSet(ctx, f.Namespace, sts); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}

// requeueStatefulSet triggers a reconciliation of a StatefulSet that is missing pods, by adding and removing an annotation.
func (s faultInjector) requeueStatefulSet(ctx context.Context, namespace, name string) error {
	statefulSets, what := s.clientset.AppsV1().StatefulSets(namespace), "StatefulSet/"+namespace+"/"+name
	var sts *appsv1.StatefulSet
	err := s.doRead(ctx, "get "+what, func(ctx context.Context) (err error) {
		sts, err = statefulSets.Get(ctx, name, metav1.GetOptions{})
		return err
	})
	if err != nil || sts.Spec.Replicas != nil && sts.Status.Replicas >= *sts.Spec.Replicas {
		return err
	}
	for _, value := range []string{`"over"`, "null"} {
		patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%s}}}`, drillLabel, value)
		err := s.doWithRetry(ctx, "trigger reconciliation of "+what, func(ctx context.Context) error {
			_, err := statefulSets.Patch(ctx, name, types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: ManagerQuorate})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s faultInjector) pollUntil(ctx context.Context, what string, done func(context.Context) (bool, error)) error {
	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, faultWaitTimeout, true, done)
	if wait.Interrupted(err) && ctx.Err() == nil {
		return fmt.Errorf("cluster %s: timed out after %s waiting for %s", s.name, faultWaitTimeout, what)
	}
	return err
}

func (f Fault) objectLabels() map[string]string { return map[string]string{drillLabel: f.Deployment} }

// deadlineJob returns a Job that runs no pods and fails unless it is renewed.
func (f Fault) deadlineJob() *batchv1.Job {
	zero, duration := int32(0), ceilSeconds(f.Duration)
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Name: f.objectName(), Namespace: f.Namespace, Labels: f.objectLabels()},
		Spec: batchv1.JobSpec{
			Parallelism: &zero, BackoffLimit: &zero, ActiveDeadlineSeconds: &duration, TTLSecondsAfterFinished: &zero,
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: f.objectLabels()}, Spec: f.placeholderPodSpec()},
		},
	}
}

// placeholderPodSpec returns the spec of a pod that never runs. It meets the restricted Pod Security level, because admission still
// checks it.
func (f Fault) placeholderPodSpec() corev1.PodSpec {
	probe := Probe{Image: f.Image, Ports: []int{1}}
	grace := int64(crashGracePeriodSeconds)
	return probe.podSpec(&grace)
}
