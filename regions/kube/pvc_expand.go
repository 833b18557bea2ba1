package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

// pvcResizer expands PVCs, and checks beforehand whether that is possible.
type pvcResizer struct{ *connection }

// ExpandPVC changes only the requested size of a PVC. It returns ErrObjectChanged if the PVC was deleted or recreated.
func (r pvcResizer) ExpandPVC(ctx context.Context, namespace string, observed regions.PVCState, size string) error {
	err := r.patchRequestedSize(ctx, namespace, observed, size, nil)
	if apierrors.IsNotFound(err) || isUIDMismatch(err) {
		return &ObjectChangedError{Cluster: r.name, Object: pvcObjectRef(namespace, observed.Name), Err: err}
	}
	return r.classifyConflict(pvcObjectRef(namespace, observed.Name), err)
}

// patchRequestedSize includes the immutable UID in the patch, so that it fails for another PVC of the same name.
func (r pvcResizer) patchRequestedSize(ctx context.Context, ns string, observed regions.PVCState, size string, dryRun []string) error {
	ref := pvcObjectRef(ns, observed.Name)
	patch, err := json.Marshal(mergePatch{
		"metadata": mergePatch{"uid": observed.UID}, "spec": mergePatch{"resources": mergePatch{"requests": mergePatch{"storage": size}}},
	})
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode the patch of %s: %w", r.name, ref, err)
	}
	return r.doWithRetry(ctx, "patch "+ref.String(), func(ctx context.Context) error {
		_, err := r.clientset.CoreV1().PersistentVolumeClaims(ns).Patch(ctx, observed.Name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: ManagerQuorate, DryRun: dryRun})
		return err
	})
}

func isUIDMismatch(err error) bool {
	cause, found := apierrors.StatusCause(err, metav1.CauseTypeFieldValueInvalid)
	return found && cause.Field == "metadata.uid"
}

// DryRunPVCExpansion dry-runs the expansion of each PVC, and lists the ResourceQuotas and StorageClasses concurrently. Each dry run is
// checked against the quota separately, so the caller has to add up the total.
func (r pvcResizer) DryRunPVCExpansion(ctx context.Context, namespace string, volumes []regions.Volume) regions.ExpansionPrecheck {
	var quotas corev1.ResourceQuotaList
	var classes storagev1.StorageClassList
	var quotasForbidden, classesForbidden string
	tasks := []func() error{
		func() error {
			return listIfPermitted(ctx, r.connection, resourceNameQuotas, &quotasForbidden, &quotas,
				r.clientset.CoreV1().ResourceQuotas(namespace).List)
		},
		func() error {
			return listIfPermitted(ctx, r.connection, resourceNameStorageClasses, &classesForbidden, &classes,
				r.clientset.StorageV1().StorageClasses().List)
		},
	}
	results := make([]dryRunResult, len(volumes))
	for i, v := range volumes {
		tasks = append(tasks, func() (err error) {
			err = r.patchRequestedSize(ctx, namespace, v.PVC, v.Want.Size, []string{metav1.DryRunAll})
			results[i], err = classifyDryRun(pvcObjectRef(namespace, v.PVC.Name), nil, err)
			return err
		})
	}
	if err := runConcurrently(tasks...); err != nil {
		return regions.ExpansionPrecheck{Problem: WithoutClusterName(err).Error()}
	}
	offer := regions.ExpansionPrecheck{Quotas: toQuotas(quotas.Items), Refused: map[string]string{}}
	for i, result := range results {
		offer.Denied = offer.Denied || result.skipReason != ""
		if result.rejected != "" {
			offer.Refused[volumes[i].PVC.Name] = result.rejected
		}
	}
	if classesForbidden == "" {
		offer.Classes = []string{}
		for _, class := range classes.Items {
			offer.Classes = append(offer.Classes, class.Name)
		}
		slices.Sort(offer.Classes)
	}
	return offer
}
