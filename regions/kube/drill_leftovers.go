package kube

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RemainingFaultObjects returns the objects that EndFault would delete, as Kind/namespace/name. It dry-runs the deletions, so it needs
// exactly the same permissions.
func (s faultInjector) RemainingFaultObjects(ctx context.Context, f Fault) ([]string, error) {
	var remaining []string
	background := metav1.DeletePropagationBackground // avoids the API server's warning about orphaning a Job's pods
	for _, o := range []struct {
		kind   string
		remove func(context.Context, string, metav1.DeleteOptions) error
	}{
		{"Job", s.clientset.BatchV1().Jobs(f.Namespace).Delete},
		{"ResourceQuota", s.clientset.CoreV1().ResourceQuotas(f.Namespace).Delete},
		{"NetworkPolicy", s.clientset.NetworkingV1().NetworkPolicies(f.Namespace).Delete},
	} {
		what := o.kind + "/" + f.Namespace + "/" + f.objectName()
		err := s.doWithRetry(ctx, "dry-run delete "+what, func(ctx context.Context) error {
			return o.remove(ctx, f.objectName(), metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}, PropagationPolicy: &background})
		})
		if err == nil {
			remaining = append(remaining, what)
		} else if !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return remaining, nil
}
