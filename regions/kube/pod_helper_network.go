package kube

import (
	"context"
	"errors"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// HelperNameLabel has the name of a helper pod. It is set on a pod that connects to a replica, and on the NetworkPolicies that allow that.
const HelperNameLabel = "quorate.dev/helper-name"

// AllowHelperTraffic creates the NetworkPolicies that a helper pod needs to connect to a TCP port of a replica. It creates none if no
// policy isolates either pod, or if listing policies is forbidden.
func (h helperPodClient) AllowHelperTraffic(ctx context.Context, helper, replica *corev1.Pod, port int) error {
	existing, err := h.listNetworkPolicies(ctx, helper.Namespace)
	if err != nil {
		return err
	}
	for _, policy := range helperNetworkPolicies(existing, helper, replica, port) {
		if err := h.createNetworkPolicy(ctx, policy); err != nil {
			return err
		}
	}
	return nil
}

func (h helperPodClient) createNetworkPolicy(ctx context.Context, policy *networkingv1.NetworkPolicy) error {
	return h.doRequest(ctx, "create NetworkPolicy/"+policy.Namespace+"/"+policy.Name, func(ctx context.Context) error {
		_, err := h.clientset.NetworkingV1().NetworkPolicies(policy.Namespace).Create(ctx, policy,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
}

func helperNetworkPolicies(existing []networkingv1.NetworkPolicy, helper, replica *corev1.Pod, port int) []*networkingv1.NetworkPolicy {
	return allowingPolicies(existing, metav1.ObjectMeta{Namespace: helper.Namespace, Name: helper.Name, Labels: helper.Labels},
		podSet{helper.Labels, helper.Labels}, podSet{replica.Labels, map[string]string{appsv1.StatefulSetPodNameLabel: replica.Name}}, port)
}

// podSet has the labels of some pods, and those that select them.
type podSet struct{ labels, selector map[string]string }

// allowingPolicies returns a policy for each direction in which a pod is already isolated. A policy blocks all other traffic of a pod
// that was not isolated, which would cut a replica off from its peers. Each one is therefore owned by a policy that isolates its pod, so
// that a leftover is deleted together with that policy.
func allowingPolicies(existing []networkingv1.NetworkPolicy, meta metav1.ObjectMeta, client, server podSet, port int,
) []*networkingv1.NetworkPolicy {
	clientSelector := metav1.LabelSelector{MatchLabels: maps.Clone(client.selector)}
	serverSelector := metav1.LabelSelector{MatchLabels: maps.Clone(server.selector)}
	ports := []networkingv1.NetworkPolicyPort{{Protocol: new(corev1.ProtocolTCP), Port: new(intstr.FromInt(port))}}
	var out []*networkingv1.NetworkPolicy
	add := func(suffix string, pods podSet, direction networkingv1.PolicyType, spec networkingv1.NetworkPolicySpec) {
		at := slices.IndexFunc(existing, func(p networkingv1.NetworkPolicy) bool { return isolatesPod(p, pods.labels, direction) })
		if at < 0 {
			return
		}
		spec.PolicyTypes = []networkingv1.PolicyType{direction}
		out = append(out, &networkingv1.NetworkPolicy{Spec: spec, ObjectMeta: metav1.ObjectMeta{
			Namespace: meta.Namespace, Name: meta.Name + suffix, Labels: maps.Clone(meta.Labels),
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: networkingv1.SchemeGroupVersion.String(), Kind: "NetworkPolicy", Name: existing[at].Name, UID: existing[at].UID,
			}},
		}})
	}
	add("-ingress", server, networkingv1.PolicyTypeIngress, networkingv1.NetworkPolicySpec{
		PodSelector: serverSelector,
		Ingress: []networkingv1.NetworkPolicyIngressRule{
			{From: []networkingv1.NetworkPolicyPeer{{PodSelector: &clientSelector}}, Ports: ports},
		},
	})
	add("-egress", client, networkingv1.PolicyTypeEgress, networkingv1.NetworkPolicySpec{
		PodSelector: clientSelector,
		Egress: []networkingv1.NetworkPolicyEgressRule{
			{To: []networkingv1.NetworkPolicyPeer{{PodSelector: &serverSelector}}, Ports: ports},
		},
	})
	return out
}

// isolatesPod ignores the policies of other helper pods, which are temporary.
func isolatesPod(p networkingv1.NetworkPolicy, podLabels map[string]string, direction networkingv1.PolicyType) bool {
	selector, err := metav1.LabelSelectorAsSelector(&p.Spec.PodSelector)
	return err == nil && selector.Matches(labels.Set(podLabels)) && slices.Contains(p.Spec.PolicyTypes, direction) &&
		p.Labels[HelperNameLabel] == "" && p.DeletionTimestamp == nil
}

// listNetworkPolicies returns nil if listing is forbidden.
func (h helperPodClient) listNetworkPolicies(ctx context.Context, namespace string) ([]networkingv1.NetworkPolicy, error) {
	list, err := listObjects(ctx, h.connection, "networkpolicies", h.clientset.NetworkingV1().NetworkPolicies, namespace)
	switch {
	case IsDenied(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return list.Items, nil
}

// DeleteFinishedHelpers deletes a deployment's helper pods with a purpose that have terminated or have the name finished. It also deletes
// the NetworkPolicies of those pods and of missing ones. It returns the names of the pods that remain.
func (h helperPodClient) DeleteFinishedHelpers(ctx context.Context, scope Scope, purpose, finished string) (running []string, err error) {
	// A policy is created after its pod, so listing policies first never makes a new one look abandoned.
	policies, listErr := h.listNetworkPolicies(ctx, scope.Namespace)
	pods, err := h.ListHelperPods(ctx, scope.Namespace, scope.Deployment)
	if err != nil {
		return nil, err
	}
	errs := []error{listErr}
	for i := range pods {
		switch pod := &pods[i]; {
		case pod.Labels[HelperPurposeLabel] != purpose:
		case pod.Name == finished, pod.Status.Phase == corev1.PodFailed, pod.Status.Phase == corev1.PodSucceeded:
			errs = append(errs, h.DeleteHelperPod(ctx, pod))
		default:
			running = append(running, pod.Name)
		}
	}
	for _, p := range policies {
		if p.Labels[HelperLabel] != scope.Deployment || p.Labels[HelperPurposeLabel] != purpose ||
			slices.Contains(running, p.Labels[HelperNameLabel]) {
			continue
		}
		operation := "delete NetworkPolicy/" + p.Namespace + "/" + p.Name
		errs = append(errs, ignoreNotFound(h.doWithRetry(ctx, operation, func(ctx context.Context) error {
			return h.clientset.NetworkingV1().NetworkPolicies(p.Namespace).Delete(ctx, p.Name,
				metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(p.UID))})
		})))
	}
	return running, errors.Join(errs...)
}
