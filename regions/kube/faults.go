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

// faults breaks things for drills. What it breaks is mended by deleting an object, and the cluster deletes that object by
// itself if nobody renews it.
//
// What it relies on, in the source of Kubernetes 1.37.2:
//
//   - A Job that may run no pod (parallelism 0) never completes. Its deadline counts from status.startTime, which its controller sets, also
//     without pods, and looks at anew whenever it is changed (pkg/controller/job/job_controller.go, pastActiveDeadline and updateJob).
//   - A Job that failed and has a TTL of 0 is deleted at once, and with it whatever it owns (pkg/controller/ttlafterfinished).
//   - While a ResourceQuota leaves no room for pods, none is made in its namespace; those that run go on
//     (https://kubernetes.io/docs/concepts/policy/resource-quotas/).
//   - What wakes the controllers of StatefulSets afterwards: alarm.go.
type faults struct {
	*connection
	comparison comparison
}

// Fault is one failure in one cluster.
type Fault struct {
	Deployment, Namespace string
	Pods                  []string // whose processes end
	// Stay keeps the pods away: none starts in the namespace until the failure ends.
	Stay  bool
	Image string        // of the database, for a pod that is never made
	Sets  []string      // StatefulSets that make the pods anew
	Lasts time.Duration // how long it goes on when nobody renews it any more
}

// faultLabel is on everything of a drill; its value is the deployment.
const faultLabel = "quorate.dev/drill"

// crashGrace is how many seconds a process has to end. With 0 the API server would forget the pod before its node has stopped it.
const crashGrace = 1

// effect is how long to wait until a controller has done its part.
const effect = 30 * time.Second

func (f Fault) name() string { return regions.DrillName(f.Deployment) }

// BeginFault begins a failure. The Job that ends it exists before anything else does, and its time is running.
func (s faults) BeginFault(ctx context.Context, f Fault) error {
	if f.Stay {
		owner, err := s.startDeadline(ctx, f)
		if err != nil {
			return err
		}
		quota, err := s.closeNamespace(ctx, f, owner)
		if err != nil {
			return err
		}
		if err := s.setAlarms(ctx, f, quota); err != nil {
			return err
		}
	}
	return s.crash(ctx, f)
}

// startDeadline makes the Job, and waits until its time is running.
func (s faults) startDeadline(ctx context.Context, f Fault) (*batchv1.Job, error) {
	jobs := s.clientset.BatchV1().Jobs(f.Namespace)
	what := "Job/" + f.Namespace + "/" + f.name()
	err := s.request(ctx, "create "+what, func(ctx context.Context) error {
		_, err := jobs.Create(ctx, f.deadline(), metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return nil, err
	}
	var job *batchv1.Job
	return job, s.until(ctx, what+" to start (this Job ends the drill's injected failure if quorate is interrupted)",
		func(ctx context.Context) (bool,
			error,
		) {
			err := s.read(ctx, "get "+what, func(ctx context.Context) (err error) {
				job, err = jobs.Get(ctx, f.name(), metav1.GetOptions{})
				return err
			})
			return err == nil && job.Status.StartTime != nil, err
		})
}

// closeNamespace leaves no room for pods, and waits until the API server refuses one for that reason. It returns the quota
// that it made; nil: there was one. Only pods that may run for a limited time still have room: no StatefulSet makes any,
// but the alarms are such pods.
func (s faults) closeNamespace(ctx context.Context, f Fault, owner *batchv1.Job) (made *corev1.ResourceQuota, err error) {
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Name: f.name(), Namespace: f.Namespace, Labels: f.labels(), OwnerReferences: ownedBy(owner)},
		Spec: corev1.ResourceQuotaSpec{
			Hard:   corev1.ResourceList{corev1.ResourcePods: quantity.MustParse("0")},
			Scopes: []corev1.ResourceQuotaScope{corev1.ResourceQuotaScopeNotTerminating},
		},
	}
	what := "ResourceQuota/" + f.Namespace + "/" + f.name()
	err = s.request(ctx, "create "+what, func(ctx context.Context) (err error) {
		made, err = s.clientset.CoreV1().ResourceQuotas(f.Namespace).Create(ctx, quota, metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsAlreadyExists(err) {
		made, err = nil, nil
	}
	if err != nil {
		return nil, err
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{GenerateName: f.name() + "-", Labels: f.labels()}, Spec: f.pod()}
	return made, s.until(ctx, what+" to block pod creation", func(ctx context.Context) (bool, error) {
		_, err := s.comparison.dryRunPod(ctx, f.Namespace, pod)
		if err != nil && strings.Contains(err.Error(), "exceeded quota") {
			return true, nil
		}
		return false, err
	})
}

// crash ends the processes, and waits until the pods that had them are gone.
func (s faults) crash(ctx context.Context, f Fault) error {
	gone := map[string]types.UID{}
	grace := int64(crashGrace)
	for _, name := range f.Pods {
		var pod *corev1.Pod
		err := s.read(ctx, "get Pod/"+f.Namespace+"/"+name, func(ctx context.Context) (err error) {
			pod, err = s.clientset.CoreV1().Pods(f.Namespace).Get(ctx, name, metav1.GetOptions{})
			return err
		})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		gone[name] = pod.UID
		err = s.request(ctx, "delete Pod/"+f.Namespace+"/"+name, func(ctx context.Context) error {
			return s.clientset.CoreV1().Pods(f.Namespace).Delete(ctx, name, metav1.DeleteOptions{
				GracePeriodSeconds: &grace, Preconditions: &metav1.Preconditions{UID: &pod.UID},
			})
		})
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return s.until(ctx, "the pods to terminate", func(ctx context.Context) (bool, error) {
		var list *corev1.PodList
		err := s.read(ctx, "list pods in namespace "+f.Namespace, func(ctx context.Context) (err error) {
			list, err = s.clientset.CoreV1().Pods(f.Namespace).List(ctx, metav1.ListOptions{})
			return err
		})
		if err != nil {
			return false, err
		}
		return !slices.ContainsFunc(list.Items, func(p corev1.Pod) bool { return gone[p.Name] == p.UID }), nil
	})
}

// RenewFault lets a failure go on. ago is how long ago it began: a duration, since the cluster's clock may differ from ours.
func (s faults) RenewFault(ctx context.Context, f Fault, ago time.Duration) error {
	patch := fmt.Sprintf(`{"spec":{"activeDeadlineSeconds":%d}}`, seconds(ago+f.Lasts))
	err := s.repeated(ctx, "renew Job/"+f.Namespace+"/"+f.name(), func(ctx context.Context) error {
		_, err := s.clientset.BatchV1().Jobs(f.Namespace).Patch(ctx, f.name(), types.MergePatchType, []byte(patch),
			metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsNotFound(err) && !f.Stay {
		return nil // it was over at once
	}
	return err
}

func seconds(d time.Duration) int64 { return int64(math.Ceil(d.Seconds())) }

// EndFault ends a failure that this process or another one began. It is no error if that is over already. It also makes the
// controllers look at StatefulSets that lack pods, since they try less and less often to make them.
func (s faults) EndFault(ctx context.Context, f Fault) error {
	background := metav1.DeletePropagationBackground
	err := s.repeated(ctx, "delete Job/"+f.Namespace+"/"+f.name(), func(ctx context.Context) error {
		return s.clientset.BatchV1().Jobs(f.Namespace).Delete(ctx, f.name(), metav1.DeleteOptions{PropagationPolicy: &background})
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	err = s.repeated(ctx, "delete ResourceQuota/"+f.Namespace+"/"+f.name(), func(ctx context.Context) error {
		return s.clientset.CoreV1().ResourceQuotas(f.Namespace).Delete(ctx, f.name(), metav1.DeleteOptions{})
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	err = s.repeated(ctx, "delete NetworkPolicy/"+f.Namespace+"/"+f.name(), func(ctx context.Context) error {
		return s.clientset.NetworkingV1().NetworkPolicies(f.Namespace).Delete(ctx, f.name(), metav1.DeleteOptions{})
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	for _, set := range f.Sets {
		if err := s.wake(ctx, f.Namespace, set); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}

// wake changes an annotation of a StatefulSet that lacks pods, and takes it away again: its controller looks at it whenever it changes.
func (s faults) wake(ctx context.Context, namespace, name string) error {
	sets, what := s.clientset.AppsV1().StatefulSets(namespace), "StatefulSet/"+namespace+"/"+name
	var set *appsv1.StatefulSet
	err := s.read(ctx, "get "+what, func(ctx context.Context) (err error) {
		set, err = sets.Get(ctx, name, metav1.GetOptions{})
		return err
	})
	if err != nil || set.Spec.Replicas != nil && set.Status.Replicas >= *set.Spec.Replicas {
		return err
	}
	for _, value := range []string{`"over"`, "null"} {
		patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%s}}}`, faultLabel, value)
		err := s.repeated(ctx, "trigger reconciliation of "+what, func(ctx context.Context) error {
			_, err := sets.Patch(ctx, name, types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: ManagerQuorate})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// until looks again and again until something is done; its error says what it waited for.
func (s faults) until(ctx context.Context, what string, done func(context.Context) (bool, error)) error {
	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, effect, true, done)
	if wait.Interrupted(err) && ctx.Err() == nil {
		return fmt.Errorf("cluster %s: timed out after %s waiting for %s", s.name, effect, what)
	}
	return err
}

func (f Fault) labels() map[string]string { return map[string]string{faultLabel: f.Deployment} }

// deadline returns a Job that runs nothing, and ends if nobody renews it.
func (f Fault) deadline() *batchv1.Job {
	none, lasts := int32(0), seconds(f.Lasts)
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Name: f.name(), Namespace: f.Namespace, Labels: f.labels()},
		Spec: batchv1.JobSpec{
			Parallelism: &none, BackoffLimit: &none, ActiveDeadlineSeconds: &lasts, TTLSecondsAfterFinished: &none,
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: f.labels()}, Spec: f.pod()},
		},
	}
}

// pod returns the spec of a pod that is never made. It keeps to Pod Security level restricted, since policies look at it all the same.
func (f Fault) pod() corev1.PodSpec {
	probe := Probe{Image: f.Image, Ports: []int{1}}
	grace := int64(crashGrace)
	return probe.pod(&grace)
}
