package kube

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/drains"
)

// ReadWebhookLocalState returns the webhook's registration, its admissions and the members' pods.
func (s credentialStore) ReadWebhookLocalState(ctx context.Context, scope Scope) (local drains.Local, _ error) {
	err := runConcurrently(
		func() error {
			configuration, err := s.ReadObject(ctx, webhookConfigurationRef(scope))
			if webhooks, _ := configuration["webhooks"].([]any); len(webhooks) > 0 {
				webhook, _ := webhooks[0].(map[string]any)
				local.IsRegistered, local.FailsOpen = true, webhook["failurePolicy"] != "Fail"
			}
			return err
		},
		func() error {
			report, err := s.ReadWebhookReport(ctx, scope)
			local.Admitted, local.Waiting = report.Admitted, report.Waiting
			return err
		},
		func() error {
			return s.doRead(ctx, "list pods in namespace "+scope.Namespace, func(ctx context.Context) error {
				pods, err := s.clientset.CoreV1().Pods(scope.Namespace).List(ctx, metav1.ListOptions{})
				for i := 0; err == nil && i < len(pods.Items); i++ {
					if pod, isMember := toMemberPod(s.name, scope, &pods.Items[i]); isMember {
						local.Pods = append(local.Pods, pod)
					}
				}
				return err
			})
		},
	)
	return local, err
}

// WatchMembers calls onPod for every version of a member's pod, until ctx is done. Unlike Watch, it skips none while it is connected. It
// calls onError for each failure to connect, and tries again.
func (w stateWatcher) WatchMembers(ctx context.Context, scope Scope, onPod func(drains.Pod), onError func(error)) {
	pods, logger := w.clientset.CoreV1().Pods(scope.Namespace), w.clientGoLogger()
	report := func(object any, isDeleted bool) {
		if last, missed := object.(cache.DeletedFinalStateUnknown); missed {
			object = last.Obj
		}
		if pod, isMember := toMemberPod(w.name, scope, object.(*corev1.Pod)); isMember {
			pod.IsUp, pod.Terminating = pod.IsUp && !isDeleted, pod.Terminating || isDeleted
			onPod(pod)
		}
	}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		Logger: &logger, ObjectType: &corev1.Pod{},
		ListerWatcher: &cache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
				list, err := pods.List(ctx, opts)
				w.failOnWatchError(ctx, "list pods", err, onError)
				return list, err
			},
			WatchFuncWithContext: func(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
				events, err := pods.Watch(ctx, opts)
				w.failOnWatchError(ctx, "watch pods", err, onError)
				return events, err
			},
		},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(object any) { report(object, false) },
			UpdateFunc: func(_, object any) { report(object, false) },
			DeleteFunc: func(object any) { report(object, true) },
		},
	})
	informer.RunWithContext(w.contextWithLogger(ctx))
}

func toMemberPod(cluster string, scope Scope, pod *corev1.Pod) (drains.Pod, bool) {
	id, isMember := podReplicaID(pod, lists.Difference(scope.Pools, []string{scope.ReadPool}))
	if !isMember {
		return drains.Pod{}, false
	}
	id.Cluster = cluster
	state := toPodState(pod, id, scope.Container, nil)
	return drains.Pod{
		ID: id, UID: state.UID, IsUp: state.IsUp(), Terminating: state.Terminating, Evicted: evictionTime(pod),
		AllowsEviction: pod.Annotations[drains.AllowAnnotation] == "true",
	}, true
}

// evictionTime returns zero unless the Eviction API has begun the pod's deletion. It also adds its condition to a pod that is already
// terminating (pkg/registry/core/pod/storage/eviction.go, addConditionAndDeletePod).
func evictionTime(pod *corev1.Pod) time.Time {
	for _, c := range pod.Status.Conditions {
		if c.Type != corev1.DisruptionTarget || c.Status != corev1.ConditionTrue || c.Reason != "EvictionByEvictionAPI" {
			continue
		}
		if grace := pod.DeletionGracePeriodSeconds; grace == nil || pod.DeletionTimestamp == nil ||
			!c.LastTransitionTime.After(pod.DeletionTimestamp.Add(-time.Duration(*grace)*time.Second)) {
			return c.LastTransitionTime.Time
		}
	}
	return time.Time{}
}
