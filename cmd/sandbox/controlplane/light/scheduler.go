//go:build controlplane

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/sandbox/controlplane/placement"
)

// annSelectedNode is the PVC annotation that tells a provisioner which node needs the volume.
const annSelectedNode = "volume.kubernetes.io/selected-node"

// rescheduleInterval is how often unschedulable pods are retried when nothing changes.
const rescheduleInterval = 5 * time.Second

// scheduler assigns pods to nodes sequentially.
type scheduler struct {
	client       *kubernetes.Clientset
	informers    informers.SharedInformerFactory
	changed      chan struct{}        // signals a change to a pod, node, PVC or PV
	assumedNodes map[types.UID]string // assignments that the informer has not observed yet
}

// newSchedulerCommand returns a minimal kube-scheduler. Package placement lists the constraints that it supports.
func newSchedulerCommand() *cobra.Command {
	var kubeconfig string
	command := &cobra.Command{
		Use:                "kube-scheduler",
		FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
		SilenceUsage:       true,
		RunE: func(*cobra.Command, []string) error {
			config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
			if err != nil {
				return fmt.Errorf("read the credentials of the scheduler: %w", err)
			}
			config.QPS = -1
			client, err := kubernetes.NewForConfig(config)
			if err != nil {
				return fmt.Errorf("connect to %s: %w", config.Host, err)
			}
			s := &scheduler{
				client: client, informers: informers.NewSharedInformerFactory(client, informerResyncPeriod),
				changed: make(chan struct{}, 1), assumedNodes: map[types.UID]string{},
			}
			return s.run(genericapiserver.SetupSignalContext())
		},
	}
	command.Flags().StringVar(&kubeconfig, "kubeconfig", "", "how to reach the API server")
	return command
}

// run schedules pods until ctx is done.
func (s *scheduler) run(ctx context.Context) error {
	core := s.informers.Core().V1()
	notify := func(any) {
		select {
		case s.changed <- struct{}{}:
		default: // A notification is already pending.
		}
	}
	watched := []cache.SharedIndexInformer{
		core.Pods().Informer(), core.Nodes().Informer(), core.PersistentVolumeClaims().Informer(), core.PersistentVolumes().Informer(),
	}
	for _, informer := range watched {
		_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: notify, UpdateFunc: func(_, now any) {
			notify(now)
		}, DeleteFunc: notify})
		if err != nil {
			return fmt.Errorf("watch what pods depend on: %w", err)
		}
	}
	s.informers.Start(ctx.Done())
	s.informers.WaitForCacheSync(ctx.Done())
	ticker := time.NewTicker(rescheduleInterval)
	defer ticker.Stop()
	for {
		if err := s.schedulePendingPods(ctx); err != nil && ctx.Err() == nil {
			utilruntime.HandleError(err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.changed:
		case <-ticker.C:
		}
	}
}

func (s *scheduler) schedulePendingPods(ctx context.Context) error {
	core := s.informers.Core().V1()
	nodes, err := core.Nodes().Lister().List(labels.Everything())
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	pods, err := core.Pods().Lister().List(labels.Everything())
	if err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	cluster := placement.Cluster{Nodes: nodes}
	var pending []*corev1.Pod
	for _, pod := range pods {
		if pod.Spec.NodeName != "" {
			delete(s.assumedNodes, pod.UID)
			cluster.Pods = append(cluster.Pods, pod)
			continue
		}
		if node := s.assumedNodes[pod.UID]; node != "" {
			cluster.Pods = append(cluster.Pods, withNodeName(pod, node))
		}
		if pod.DeletionTimestamp == nil {
			pending = append(pending, pod)
		}
	}
	var problems []error
	for _, pod := range pending {
		_, wasAssumed := s.assumedNodes[pod.UID]
		if err := s.schedulePod(ctx, cluster, pod); err != nil {
			problems = append(problems, fmt.Errorf("schedule %s/%s: %w", pod.Namespace, pod.Name, err))
		}
		if node := s.assumedNodes[pod.UID]; node != "" && !wasAssumed {
			cluster.Pods = append(cluster.Pods, withNodeName(pod, node))
		}
	}
	return errors.Join(problems...)
}

// withNodeName returns a copy of the pod that is assigned to node.
func withNodeName(pod *corev1.Pod, node string) *corev1.Pod {
	pod = pod.DeepCopy()
	pod.Spec.NodeName = node
	return pod
}

// schedulePod selects a node, requests PVs on it, and binds the pod once its PVCs are bound.
func (s *scheduler) schedulePod(ctx context.Context, cluster placement.Cluster, pod *corev1.Pod) error {
	volumes, unbound, err := s.boundPVsAndUnboundPVCs(pod)
	if err != nil {
		return err
	}
	node := s.assumedNodes[pod.UID]
	if node == "" {
		if node, err = cluster.SelectNode(pod, volumes); err != nil {
			return s.markUnschedulable(ctx, pod, err)
		}
		s.assumedNodes[pod.UID] = node
	}
	if len(unbound) > 0 {
		return s.requestProvisioning(ctx, unbound, node) // Binding the PVCs triggers another pass.
	}
	binding := &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Target:     corev1.ObjectReference{Kind: "Node", Name: node},
	}
	err = s.client.CoreV1().Pods(pod.Namespace).Bind(ctx, binding, metav1.CreateOptions{})
	if err != nil && !apierrors.IsConflict(err) { // A conflict means that the informer has not seen an earlier binding yet.
		delete(s.assumedNodes, pod.UID)
		return fmt.Errorf("bind it to %s: %w", node, err)
	}
	return nil
}

// requestProvisioning annotates the PVCs with the selected node.
func (s *scheduler) requestProvisioning(ctx context.Context, claims []*corev1.PersistentVolumeClaim, node string) error {
	for _, claim := range claims {
		if claim.Annotations[annSelectedNode] != "" {
			continue
		}
		claim = claim.DeepCopy()
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, annSelectedNode, node)
		_, err := s.client.CoreV1().PersistentVolumeClaims(claim.Namespace).Update(ctx, claim, metav1.UpdateOptions{})
		if err != nil && !apierrors.IsConflict(err) {
			return fmt.Errorf("ask for a volume on %s: %w", node, err)
		}
	}
	return nil
}

func (s *scheduler) boundPVsAndUnboundPVCs(pod *corev1.Pod) ([]*corev1.PersistentVolume, []*corev1.PersistentVolumeClaim, error) {
	core := s.informers.Core().V1()
	var volumes []*corev1.PersistentVolume
	var unbound []*corev1.PersistentVolumeClaim
	for _, used := range pod.Spec.Volumes {
		if used.PersistentVolumeClaim == nil {
			continue
		}
		claim, err := core.PersistentVolumeClaims().Lister().PersistentVolumeClaims(pod.Namespace).Get(used.PersistentVolumeClaim.ClaimName)
		if err != nil {
			return nil, nil, fmt.Errorf("find its claim: %w", err)
		}
		if claim.Status.Phase != corev1.ClaimBound {
			unbound = append(unbound, claim)
			continue
		}
		volume, err := core.PersistentVolumes().Lister().Get(claim.Spec.VolumeName)
		if err != nil {
			return nil, nil, fmt.Errorf("find its volume: %w", err)
		}
		volumes = append(volumes, volume)
	}
	return volumes, unbound, nil
}

// markUnschedulable sets the pod's PodScheduled condition to False, unless it already has the same message.
func (s *scheduler) markUnschedulable(ctx context.Context, pod *corev1.Pod, reason error) error {
	unschedulable := corev1.PodCondition{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
		Message: reason.Error(), LastTransitionTime: metav1.Now(),
	}
	pod = pod.DeepCopy()
	for i, condition := range pod.Status.Conditions {
		if condition.Type != unschedulable.Type {
			continue
		}
		if condition.Message == unschedulable.Message {
			return nil
		}
		pod.Status.Conditions = append(pod.Status.Conditions[:i], pod.Status.Conditions[i+1:]...)
		break
	}
	pod.Status.Conditions = append(pod.Status.Conditions, unschedulable)
	if _, err := s.client.CoreV1().Pods(pod.Namespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{}); err != nil &&
		!apierrors.IsConflict(err) {
		return fmt.Errorf("say that it fits nowhere: %w", err)
	}
	return nil
}
