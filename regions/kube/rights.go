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

// accessReviews checks the permissions of the current credentials.
type accessReviews struct{ *connection }

// Lacking returns the permissions that the current credentials lack, in the given order. It concurrently sends one SelfSubjectRulesReview
// per namespace and one SelfSubjectAccessReview per cluster-scoped permission. If the rules are incomplete because of a non-RBAC
// authorizer, it also reviews each unmatched permission individually. Every authenticated user may send these (kubernetes.io, "Checking
// API access").
func (a accessReviews) Lacking(ctx context.Context, rights []regions.Right) ([]regions.Right, error) {
	var doubtful []regions.Right
	namespaced := map[string][]regions.Right{}
	for _, r := range rights {
		if r.Namespace == "" {
			doubtful = append(doubtful, r)
			continue
		}
		namespaced[r.Namespace] = append(namespaced[r.Namespace], r)
	}
	var mu sync.Mutex
	lacking := map[regions.Right]bool{}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(compareConcurrency)
	for namespace, wanted := range namespaced {
		group.Go(func() error { return a.lackingIn(ctx, namespace, wanted, lacking, &mu) })
	}
	for _, r := range doubtful {
		group.Go(func() error { return a.ask(ctx, r, lacking, &mu) })
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(rights), func(r regions.Right) bool { return !lacking[r] }), nil
}

func (a accessReviews) lackingIn(
	ctx context.Context, namespace string, wanted []regions.Right, lacking map[regions.Right]bool, mu *sync.Mutex,
) error {
	var answer *authorizationv1.SelfSubjectRulesReview
	err := a.read(ctx, "check permissions in namespace "+namespace, func(ctx context.Context) (err error) {
		answer, err = a.clientset.AuthorizationV1().SelfSubjectRulesReviews().Create(ctx, &authorizationv1.SelfSubjectRulesReview{
			Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: namespace},
		}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return err
	}
	for _, r := range wanted {
		switch {
		case slices.ContainsFunc(answer.Status.ResourceRules, func(rule authorizationv1.ResourceRule) bool { return gives(rule, r) }):
		case answer.Status.Incomplete:
			if err := a.ask(ctx, r, lacking, mu); err != nil {
				return err
			}
		default:
			mu.Lock()
			lacking[r] = true
			mu.Unlock()
		}
	}
	return nil
}

func (a accessReviews) ask(ctx context.Context, r regions.Right, lacking map[regions.Right]bool, mu *sync.Mutex) error {
	resource, sub, _ := strings.Cut(r.Resource, "/")
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{
			Namespace: r.Namespace, Verb: r.Verb, Group: r.Group, Resource: resource, Subresource: sub, Name: r.Name,
		},
	}}
	err := a.read(ctx, "check permission to "+r.String(), func(ctx context.Context) (err error) {
		review, err = a.clientset.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
		return err
	})
	if err != nil || review.Status.Allowed {
		return err
	}
	mu.Lock()
	lacking[r] = true
	mu.Unlock()
	return nil
}

// gives follows k8s.io/component-helpers, auth/rbac/validation.
func gives(rule authorizationv1.ResourceRule, r regions.Right) bool {
	has := func(list []string, value string) bool {
		return slices.Contains(list, "*") || slices.Contains(list, value)
	}
	_, sub, isSub := strings.Cut(r.Resource, "/")
	resource := has(rule.Resources, r.Resource) || isSub && slices.Contains(rule.Resources, "*/"+sub)
	named := len(rule.ResourceNames) == 0 || r.Name != "" && slices.Contains(rule.ResourceNames, r.Name)
	return has(rule.Verbs, r.Verb) && has(rule.APIGroups, r.Group) && resource && named
}
