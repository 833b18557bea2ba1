//go:build linux

package containers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
)

const fieldManager = "quorate-sandbox"

func decodeYAMLObjects(documents []byte) ([]*unstructured.Unstructured, error) {
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(documents), 4096)
	var objects []*unstructured.Unstructured
	for {
		object := &unstructured.Unstructured{}
		err := decoder.Decode(object)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the objects of a cluster: %w", err)
		}
		if len(object.Object) > 0 {
			objects = append(objects, object)
		}
	}
}

// createIfAbsent leaves an existing object unchanged, because it may have been edited deliberately. It gets the object first, because
// creating an existing Service fails on its fixed cluster IP, not with AlreadyExists.
func createIfAbsent(ctx context.Context, client rest.Interface, object *unstructured.Unstructured) error {
	err := client.Get().AbsPath(resourceCollectionPath(object), object.GetName()).Do(ctx).Error()
	if err == nil {
		return nil
	}
	if !apierrors.IsNotFound(err) {
		return fmt.Errorf("get %s %s: %w", object.GetKind(), object.GetName(), err)
	}
	body, err := object.MarshalJSON()
	if err != nil {
		return fmt.Errorf("encode %s %s: %w", object.GetKind(), object.GetName(), err)
	}
	err = client.Post().AbsPath(resourceCollectionPath(object)).Param("fieldManager", fieldManager).
		SetHeader("Content-Type", "application/json").Body(body).Do(ctx).Error()
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create %s %s: %w", object.GetKind(), object.GetName(), err)
	}
	return nil
}

// setMissingPodCIDRs patches the Nodes that their kubelet registered before `up` could create them.
func setMissingPodCIDRs(ctx context.Context, client kubernetes.Interface, plan addresses.Plan, nodes []hosts.Host) error {
	for _, host := range nodes {
		node, err := client.CoreV1().Nodes().Get(ctx, host.Name, metav1.GetOptions{})
		if err == nil && node.Spec.PodCIDR == "" {
			var patch []byte
			patch, err = json.Marshal(map[string]any{"spec": map[string]any{"podCIDR": host.Pods, "podCIDRs": plan.Networks(host.Pods)}})
			if err != nil {
				return fmt.Errorf("encode the pod CIDR of node %s: %w", host.Name, err)
			}
			_, err = client.CoreV1().Nodes().Patch(ctx, host.Name, types.StrategicMergePatchType, patch,
				metav1.PatchOptions{FieldManager: fieldManager})
		}
		if err != nil {
			return fmt.Errorf("set the pod CIDR of node %s: %w", host.Name, err)
		}
	}
	return nil
}

// resourceCollectionPath returns the API path to which the object is posted
// (https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-uris).
func resourceCollectionPath(object *unstructured.Unstructured) string {
	plural, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	base := path.Join("/apis", plural.Group, plural.Version)
	if plural.Group == "" {
		base = path.Join("/api", plural.Version)
	}
	if object.GetNamespace() != "" {
		base = path.Join(base, "namespaces", object.GetNamespace())
	}
	return path.Join(base, plural.Resource)
}
