package kube

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// scalerGroups pairs API groups with the node autoscaler that they indicate. EKS Auto Mode and AKS node auto-provisioning also serve
// Karpenter's.
func scalerGroups() [][2]string {
	return [][2]string{{"karpenter.sh", "Karpenter"}, {"auto.gke.io", "GKE Autopilot"}}
}

// scalerStatus is in kube-system, including on GKE and AKS.
const scalerStatus = "cluster-autoscaler-status"

// scaler returns the name of the cluster's node autoscaler, or "" if none is visible.
func (s inspector) scaler(ctx context.Context) (string, error) {
	var groups metav1.APIGroupList
	var runs bool
	err := together(
		func() error {
			return s.ifAllowed(ctx, "list API groups", func(ctx context.Context) error {
				return s.clientset.Discovery().RESTClient().Get().AbsPath("/apis").SetHeader("Accept",
					"application/json").Do(ctx).Into(&groups)
			})
		},
		func() error {
			return s.ifAllowed(ctx, "get ConfigMap/"+scalerStatus, func(ctx context.Context) error {
				status, err := s.clientset.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, scalerStatus, metav1.GetOptions{})
				runs = err == nil && scales(status.Data["status"])
				return err
			})
		},
	)
	for _, known := range scalerGroups() {
		if slices.ContainsFunc(groups.Groups, func(g metav1.APIGroup) bool { return g.Name == known[0] }) {
			return known[1], err
		}
	}
	if runs {
		return "the Cluster Autoscaler", err
	}
	return "", err
}

// scales reports whether the Cluster Autoscaler's status lists a node group; on GKE it runs even without one. The status is plain text up
// to version 1.29, and YAML after that.
func scales(status string) bool {
	_, groups, _ := strings.Cut(strings.ToLower(status), "nodegroups:")
	return strings.Contains(groups, "name:")
}

// ifAllowed ignores NotFound and Forbidden.
func (s inspector) ifAllowed(ctx context.Context, attempt string, read func(context.Context) error) error {
	err := s.read(ctx, attempt, read)
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil
	}
	return err
}
