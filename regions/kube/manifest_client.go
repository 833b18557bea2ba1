package kube

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"quorate.dev/quorate/regions"
)

// ManagerQuorate is the field manager of all overlay fields except those of ManagerRollout.
const ManagerQuorate = "quorate"

// ManagerRollout is the field manager of every StatefulSet's spec.replicas and spec.updateStrategy.rollingUpdate.partition.
const ManagerRollout = "quorate-rollout"

// resolvedObject is an object with the dynamic client for its resource.
type resolvedObject struct {
	ref    regions.ObjectRef
	object *unstructured.Unstructured
	client dynamic.ResourceInterface
}

// objectClient resolves, reads and applies unstructured objects of any kind.
type objectClient struct{ *connection }

// resolveObject uses namespace for a namespaced object that specifies none.
func (o objectClient) resolveObject(ctx context.Context, object map[string]any, namespace string) (resolvedObject, error) {
	copied, err := toUnstructured(object)
	if err != nil {
		return resolvedObject{}, fmt.Errorf("cluster %s: %w", o.name, err)
	}
	if copied.GetNamespace() != "" {
		namespace = copied.GetNamespace()
	}
	t, err := o.resolveRef(ctx, regions.ObjectRef{
		APIVersion: copied.GetAPIVersion(), Kind: copied.GetKind(), Namespace: namespace, Name: copied.GetName(),
	})
	copied.SetNamespace(t.ref.Namespace)
	t.object = copied
	return t, err
}

func (o objectClient) resolveRef(ctx context.Context, ref regions.ObjectRef) (resolvedObject, error) {
	version, err := schema.ParseGroupVersion(ref.APIVersion)
	if err != nil {
		return resolvedObject{ref: ref}, fmt.Errorf("cluster %s: %s: apiVersion: %w", o.name, ref, err)
	}
	mapping, err := o.restMapping(ctx, version.WithKind(ref.Kind))
	if err != nil {
		return resolvedObject{ref: ref}, err
	}
	resource := o.dynamic.Resource(mapping.Resource)
	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		ref.Namespace = ""
		return resolvedObject{ref: ref, client: resource}, nil
	}
	if ref.Namespace == "" {
		return resolvedObject{ref: ref}, fmt.Errorf("cluster %s: %s has no namespace", o.name, ref)
	}
	return resolvedObject{ref: ref, client: resource.Namespace(ref.Namespace)}, nil
}

// restMapping refreshes cached discovery data that lacks the kind, because its CustomResourceDefinition may have been applied since.
func (o objectClient) restMapping(ctx context.Context, kind schema.GroupVersionKind) (*meta.RESTMapping, error) {
	mapping := wellKnownMapping(kind)
	if mapping != nil {
		return mapping, nil
	}
	err := o.doRead(ctx, "discover "+kind.GroupVersion().String()+" "+kind.Kind, func(ctx context.Context) (err error) {
		mapping, err = o.mapper.RESTMappingWithContext(ctx, kind.GroupKind(), kind.Version)
		if meta.IsNoMatchError(err) {
			o.mapper.ResetWithContext(ctx)
			mapping, err = o.mapper.RESTMappingWithContext(ctx, kind.GroupKind(), kind.Version)
		}
		return err
	})
	return mapping, err
}

// toUnstructured copies an object, converting numbers to int64 and float64 as apimachinery requires. Objects parsed from YAML have plain
// ints.
func toUnstructured(object map[string]any) (*unstructured.Unstructured, error) {
	out := &unstructured.Unstructured{}
	if hasOnlyUnstructuredTypes(object) { // as the overlays do
		out.Object = runtime.DeepCopyJSON(object)
	} else if encoded, err := json.Marshal(object); err != nil {
		return nil, fmt.Errorf("cannot encode an object: %w", err)
	} else if err := json.Unmarshal(encoded, &out.Object); err != nil {
		return nil, fmt.Errorf("cannot decode an object: %w", err)
	}
	if out.GetKind() == "" || out.GetName() == "" {
		return nil, fmt.Errorf("an object has no kind or no name (kind %q, name %q)", out.GetKind(), out.GetName())
	}
	unstructured.RemoveNestedField(out.Object, "metadata", "managedFields")
	return out, nil
}

// hasOnlyUnstructuredTypes reports whether encoding and decoding a value as JSON would leave its types unchanged.
func hasOnlyUnstructuredTypes(value any) bool {
	switch v := value.(type) {
	case map[string]any:
		for _, child := range v {
			if !hasOnlyUnstructuredTypes(child) {
				return false
			}
		}
		return v != nil
	case []any:
		return v != nil && !slices.ContainsFunc(v, func(child any) bool { return !hasOnlyUnstructuredTypes(child) })
	case nil, string, bool, int64:
		return true
	}
	return false
}

// ReadObject returns a live object as it is, including the values of a Secret. It returns nil if the object does not exist.
func (o objectClient) ReadObject(ctx context.Context, ref regions.ObjectRef) (map[string]any, error) {
	resolved, err := o.resolveRef(ctx, ref)
	if err != nil {
		return nil, err
	}
	live, err := o.getLiveObject(ctx, resolved)
	if live == nil {
		return nil, err
	}
	return live.Object, nil
}

// getLiveObject returns nil if the object does not exist.
func (o objectClient) getLiveObject(ctx context.Context, t resolvedObject) (*unstructured.Unstructured, error) {
	var live *unstructured.Unstructured
	err := o.doRead(ctx, "get "+t.ref.String(), func(ctx context.Context) error {
		var err error
		live, err = t.client.Get(ctx, t.ref.Name, metav1.GetOptions{})
		return err
	})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return live, nil
}

func (o objectClient) serverSideApply(
	ctx context.Context, t resolvedObject, object *unstructured.Unstructured, opts metav1.ApplyOptions,
) (*unstructured.Unstructured, error) {
	operation := "apply " + t.ref.String()
	if len(opts.DryRun) > 0 {
		operation = "dry-run " + operation
	}
	var after *unstructured.Unstructured
	err := o.doWithRetry(ctx, operation, func(ctx context.Context) error {
		var err error
		after, err = t.client.Apply(ctx, t.ref.Name, object, opts)
		return shortenValidationError(redactSecretValues(object, err))
	})
	if err != nil {
		return nil, err
	}
	return after, nil
}

// withoutServerFields returns a copy without status and server-managed metadata.
func withoutServerFields(object *unstructured.Unstructured) *unstructured.Unstructured {
	kept := maps.Clone(object.Object) // remove before the deep copy, because managedFields is half of an object
	delete(kept, "status")
	if metadata, ok := kept["metadata"].(map[string]any); ok {
		kept["metadata"] = maps.Clone(metadata)
	}
	for _, field := range []string{"managedFields", "resourceVersion", "uid", "generation", "creationTimestamp", "selfLink"} {
		unstructured.RemoveNestedField(kept, "metadata", field)
	}
	return (&unstructured.Unstructured{Object: kept}).DeepCopy()
}

// retryOnLatestVersion calls write with the live object, or nil if it does not exist, and retries on ErrObjectChanged, because controllers
// update the status frequently.
func (o objectClient) retryOnLatestVersion(ctx context.Context, t resolvedObject, write func(live *unstructured.Unstructured) error) error {
	backoff := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 8}
	var last error
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		live, err := o.getLiveObject(ctx, t)
		if err == nil {
			err = write(live)
		}
		last = err
		return !errors.Is(err, ErrObjectChanged), nil
	})
	if last == nil && err != nil {
		return o.classifyError(ctx, "write "+t.ref.String(), err)
	}
	return last
}
