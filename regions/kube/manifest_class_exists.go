package kube

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// HasClass reports whether a PriorityClass, RuntimeClass or VolumeAttributesClass exists. The error is Unreachable or Forbidden.
func HasClass(ctx context.Context, c *Cluster, kind, name string) (bool, error) {
	groups := map[string]string{
		"PriorityClass": "scheduling.k8s.io", "RuntimeClass": "node.k8s.io", "VolumeAttributesClass": "storage.k8s.io",
	}
	resource := schema.GroupVersionResource{Group: groups[kind], Version: "v1", Resource: strings.ToLower(kind) + "es"}
	err := c.clusterInspector.doRead(ctx, "get "+kind+" "+name, func(ctx context.Context) error {
		_, err := c.clusterInspector.dynamic.Resource(resource).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}
