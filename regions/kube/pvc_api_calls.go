package kube

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

func pvcObjectRef(namespace, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name}
}

// getPVC returns nil if the PVC does not exist.
func (k volumeRetainer) getPVC(ctx context.Context, namespace, name string) (pvc *corev1.PersistentVolumeClaim, err error) {
	err = k.doRead(ctx, "get "+pvcObjectRef(namespace, name).String(), func(ctx context.Context) error {
		found, err := k.clientset.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			pvc = found
		}
		return err
	})
	return pvc, ignoreNotFound(err)
}

// getPV returns nil if the PV does not exist.
func (k volumeRetainer) getPV(ctx context.Context, name string) (volume *corev1.PersistentVolume, err error) {
	if name != "" {
		err = k.doRead(ctx, "get PersistentVolume/"+name, func(ctx context.Context) error {
			found, err := k.clientset.CoreV1().PersistentVolumes().Get(ctx, name, metav1.GetOptions{})
			if err == nil {
				volume = found
			}
			return err
		})
	}
	return volume, ignoreNotFound(err)
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// mergePatch is part of a JSON merge patch (RFC 7386), in which nil removes a field.
type mergePatch = map[string]any

const reclaimPolicyField = "persistentVolumeReclaimPolicy"

// claimRef returns the patch that points a PV at another PVC in the same namespace.
func claimRef(name string, uid any) mergePatch {
	return mergePatch{"name": name, "uid": uid, "resourceVersion": nil}
}

func (k volumeRetainer) patchPVIfUnchanged(
	ctx context.Context, observed *corev1.PersistentVolume, annotations, spec mergePatch,
) (patched *corev1.PersistentVolume, err error) {
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolume", Name: observed.Name}
	metadata := mergePatch{"resourceVersion": observed.ResourceVersion, "annotations": annotations}
	patch, err := json.Marshal(mergePatch{"metadata": metadata, "spec": spec})
	if err != nil {
		return nil, fmt.Errorf("cluster %s: cannot encode the patch of %s: %w", k.name, ref, err)
	}
	err = k.doRequest(ctx, "patch "+ref.String(), func(ctx context.Context) (err error) {
		patched, err = k.clientset.CoreV1().PersistentVolumes().Patch(ctx, observed.Name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
	return patched, k.classifyConflict(ref, err)
}

func (k volumeRetainer) deletePVCIfUnchanged(ctx context.Context, observed *corev1.PersistentVolumeClaim) error {
	ref := pvcObjectRef(observed.Namespace, observed.Name)
	return k.classifyConflict(ref, ignoreNotFound(k.doRequest(ctx, "delete "+ref.String(), func(ctx context.Context) error {
		return k.clientset.CoreV1().PersistentVolumeClaims(observed.Namespace).Delete(ctx, observed.Name, metav1.DeleteOptions{
			Preconditions: &metav1.Preconditions{UID: &observed.UID, ResourceVersion: &observed.ResourceVersion},
		})
	})))
}

func (k volumeRetainer) createPVC(ctx context.Context, pvc *corev1.PersistentVolumeClaim) error {
	ref := pvcObjectRef(pvc.Namespace, pvc.Name)
	err := k.doRequest(ctx, "create "+ref.String(), func(ctx context.Context) error {
		_, err := k.clientset.CoreV1().PersistentVolumeClaims(pvc.Namespace).Create(ctx, pvc,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsAlreadyExists(err) {
		return &ObjectChangedError{Cluster: k.name, Object: ref, Err: err}
	}
	return err
}
