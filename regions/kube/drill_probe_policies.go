package kube

import (
	"context"
	"errors"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// ProbePolicies returns the NetworkPolicies that the pods with one set of labels need to reach a port of those with another. A drill
// creates them for its endpoint probe.
func (h helperPodClient) ProbePolicies(ctx context.Context, scope Scope, client, server map[string]string, port int) (
	[]*networkingv1.NetworkPolicy, error,
) {
	existing, err := h.listNetworkPolicies(ctx, scope.Namespace)
	name := regions.DrillProbeName(scope.Deployment)
	meta := metav1.ObjectMeta{Namespace: scope.Namespace, Name: name, Labels: map[string]string{HelperNameLabel: name}}
	return allowingPolicies(existing, meta, podSet{client, client}, podSet{server, server}, port), err
}

// CreateProbePolicies keeps those of another drill, and reports whether it has created any.
func (h helperPodClient) CreateProbePolicies(ctx context.Context, policies []*networkingv1.NetworkPolicy) (created bool, _ error) {
	for _, policy := range policies {
		err := h.createNetworkPolicy(ctx, policy)
		if created = created || err == nil; err != nil && !apierrors.IsAlreadyExists(err) {
			return created, err
		}
	}
	return created, nil
}

// DeleteProbePolicies returns those that it has found, as Kind/namespace/name. It does nothing for a role that may not delete them,
// because that role does not create them either.
func (h helperPodClient) DeleteProbePolicies(ctx context.Context, scope Scope, dryRun bool) (found []string, err error) {
	options := metav1.DeleteOptions{DryRun: map[bool][]string{true: {metav1.DryRunAll}}[dryRun]}
	for _, suffix := range []string{"-ingress", "-egress"} {
		name := regions.DrillProbeName(scope.Deployment) + suffix
		what := "NetworkPolicy/" + scope.Namespace + "/" + name
		failed := h.doWithRetry(ctx, "delete "+what, func(ctx context.Context) error {
			return h.clientset.NetworkingV1().NetworkPolicies(scope.Namespace).Delete(ctx, name, options)
		})
		if failed == nil {
			found = append(found, what)
		} else if !IsDenied(failed) {
			err = errors.Join(err, ignoreNotFound(failed))
		}
	}
	return found, err
}
