package kube

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// DeletePod deletes a pod with its own grace period, using uid and resourceVersion as preconditions unless they are empty. It returns
// ErrObjectChanged if the pod has changed or was replaced. A missing pod is not an error.
func (w objectWriter) DeletePod(ctx context.Context, namespace, name, uid, resourceVersion string) error {
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "Pod", Namespace: namespace, Name: name}
	preconditions := &metav1.Preconditions{}
	if uid != "" {
		preconditions.UID = metav1.NewUIDPreconditions(uid).UID
	}
	if resourceVersion != "" {
		preconditions.ResourceVersion = &resourceVersion
	}
	err := w.doRequest(ctx, "delete "+ref.String(), func(ctx context.Context) error {
		return w.clientset.CoreV1().Pods(namespace).Delete(ctx, name, metav1.DeleteOptions{Preconditions: preconditions})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return w.classifyConflict(ref, err)
}
