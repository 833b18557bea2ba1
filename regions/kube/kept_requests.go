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

func claimObject(namespace, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name}
}

// claim returns nil if the PVC does not exist.
func (k keptDisks) claim(ctx context.Context, namespace, name string) (claim *corev1.PersistentVolumeClaim, err error) {
	err = k.read(ctx, "get "+claimObject(namespace, name).String(), func(ctx context.Context) error {
		found, err := k.clientset.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			claim = found
		}
		return err
	})
	return claim, unlessGone(err)
}

// volume returns nil if the PV does not exist.
func (k keptDisks) volume(ctx context.Context, name string) (volume *corev1.PersistentVolume, err error) {
	if name != "" {
		err = k.read(ctx, "get PersistentVolume/"+name, func(ctx context.Context) error {
			found, err := k.clientset.CoreV1().PersistentVolumes().Get(ctx, name, metav1.GetOptions{})
			if err == nil {
				volume = found
			}
			return err
		})
	}
	return volume, unlessGone(err)
}

func unlessGone(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// fields is part of a JSON merge patch (RFC 7386), in which nil removes a field.
type fields = map[string]any

const reclaimField = "persistentVolumeReclaimPolicy"

// claimRef returns the patch that points a PV at another PVC in the same namespace.
func claimRef(name string, uid any) fields {
	return fields{"name": name, "uid": uid, "resourceVersion": nil}
}

func (k keptDisks) patchVolume(
	ctx context.Context, seen *corev1.PersistentVolume, annotations, spec fields,
) (patched *corev1.PersistentVolume, err error) {
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolume", Name: seen.Name}
	metadata := fields{"resourceVersion": seen.ResourceVersion, "annotations": annotations}
	patch, err := json.Marshal(fields{"metadata": metadata, "spec": spec})
	if err != nil {
		return nil, fmt.Errorf("cluster %s: cannot encode the patch of %s: %w", k.name, ref, err)
	}
	err = k.request(ctx, "patch "+ref.String(), func(ctx context.Context) (err error) {
		patched, err = k.clientset.CoreV1().PersistentVolumes().Patch(ctx, seen.Name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
	return patched, k.conflict(ref, err)
}

func (k keptDisks) deleteClaim(ctx context.Context, seen *corev1.PersistentVolumeClaim) error {
	ref := claimObject(seen.Namespace, seen.Name)
	return k.conflict(ref, unlessGone(k.request(ctx, "delete "+ref.String(), func(ctx context.Context) error {
		return k.clientset.CoreV1().PersistentVolumeClaims(seen.Namespace).Delete(ctx, seen.Name, metav1.DeleteOptions{
			Preconditions: &metav1.Preconditions{UID: &seen.UID, ResourceVersion: &seen.ResourceVersion},
		})
	})))
}

func (k keptDisks) createClaim(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	ref := claimObject(claim.Namespace, claim.Name)
	err := k.request(ctx, "create "+ref.String(), func(ctx context.Context) error {
		_, err := k.clientset.CoreV1().PersistentVolumeClaims(claim.Namespace).Create(ctx, claim,
			metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsAlreadyExists(err) {
		return &Changed{Cluster: k.name, Object: ref, Err: err}
	}
	return err
}
