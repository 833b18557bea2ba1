package kube

import (
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// accessReviewer checks the permissions of the current credentials.
type accessReviewer struct{ *connection }

// MissingPermissions returns the permissions that the current credentials lack, in the given order. It concurrently sends one
// SelfSubjectRulesReview per namespace and one SelfSubjectAccessReview per cluster-scoped permission. If the rules are incomplete because
// of a non-RBAC authorizer, it also reviews each unmatched permission individually. Every authenticated user may send these
// (kubernetes.io, "Checking API access").
func (a accessReviewer) MissingPermissions(ctx context.Context, permissions []regions.Permission) ([]regions.Permission, error) {
	var clusterScoped []regions.Permission
	namespaced := map[string][]regions.Permission{}
	for _, r := range permissions {
		if r.Namespace == "" {
			clusterScoped = append(clusterScoped, r)
			continue
		}
		namespaced[r.Namespace] = append(namespaced[r.Namespace], r)
	}
	var mu sync.Mutex
	missing := map[regions.Permission]bool{}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(compareConcurrency)
	for namespace, wanted := range namespaced {
		group.Go(func() error { return a.reviewNamespaceRules(ctx, namespace, wanted, missing, &mu) })
	}
	for _, r := range clusterScoped {
		group.Go(func() error { return a.reviewSinglePermission(ctx, r, missing, &mu) })
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(permissions), func(r regions.Permission) bool { return !missing[r] }), nil
}

func (a accessReviewer) reviewNamespaceRules(
	ctx context.Context, namespace string, wanted []regions.Permission, missing map[regions.Permission]bool, mu *sync.Mutex,
) error {
	var response *authorizationv1.SelfSubjectRulesReview
	err := a.doRead(ctx, "check permissions in namespace "+namespace, func(ctx context.Context) (err error) {
		response, err = a.clientset.AuthorizationV1().SelfSubjectRulesReviews().Create(ctx, &authorizationv1.SelfSubjectRulesReview{
			Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: namespace},
		}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return err
	}
	for _, r := range wanted {
		switch {
		case slices.ContainsFunc(response.Status.ResourceRules, func(rule authorizationv1.ResourceRule) bool {
			return ruleAllows(rule,
				r)
		}):
		case response.Status.Incomplete:
			if err := a.reviewSinglePermission(ctx, r, missing, mu); err != nil {
				return err
			}
		default:
			mu.Lock()
			missing[r] = true
			mu.Unlock()
		}
	}
	return nil
}

func (a accessReviewer) reviewSinglePermission(ctx context.Context, r regions.Permission, missing map[regions.Permission]bool,
	mu *sync.Mutex,
) error {
	resource, sub, _ := strings.Cut(r.Resource, "/")
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{
			Namespace: r.Namespace, Verb: r.Verb, Group: r.Group, Resource: resource, Subresource: sub, Name: r.Name,
		},
	}}
	err := a.doRead(ctx, "check permission to "+r.String(), func(ctx context.Context) (err error) {
		review, err = a.clientset.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
		return err
	})
	if err != nil || review.Status.Allowed {
		return err
	}
	mu.Lock()
	missing[r] = true
	mu.Unlock()
	return nil
}

// ruleAllows follows k8s.io/component-helpers, auth/rbac/validation.
func ruleAllows(rule authorizationv1.ResourceRule, r regions.Permission) bool {
	has := func(list []string, value string) bool {
		return slices.Contains(list, "*") || slices.Contains(list, value)
	}
	_, sub, isSub := strings.Cut(r.Resource, "/")
	resource := has(rule.Resources, r.Resource) || isSub && slices.Contains(rule.Resources, "*/"+sub)
	named := len(rule.ResourceNames) == 0 || r.Name != "" && slices.Contains(rule.ResourceNames, r.Name)
	return has(rule.Verbs, r.Verb) && has(rule.APIGroups, r.Group) && resource && named
}
