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

// resizes expands PVCs, and checks beforehand whether that is possible.
type resizes struct{ *connection }

// GrowClaim changes only the requested size of a PVC. It returns ErrChanged if the PVC was deleted or recreated.
func (r resizes) GrowClaim(ctx context.Context, namespace string, seen regions.ClaimState, size string) error {
	err := r.askFor(ctx, namespace, seen, size, nil)
	if apierrors.IsNotFound(err) || otherUID(err) {
		return &Changed{Cluster: r.name, Object: claimObject(namespace, seen.Name), Err: err}
	}
	return r.conflict(claimObject(namespace, seen.Name), err)
}

// askFor includes the immutable UID in the patch, so that it fails for another PVC of the same name.
func (r resizes) askFor(ctx context.Context, namespace string, seen regions.ClaimState, size string, dryRun []string) error {
	ref := claimObject(namespace, seen.Name)
	patch, err := json.Marshal(fields{
		"metadata": fields{"uid": seen.UID}, "spec": fields{"resources": fields{"requests": fields{"storage": size}}},
	})
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode the patch of %s: %w", r.name, ref, err)
	}
	return r.repeated(ctx, "patch "+ref.String(), func(ctx context.Context) error {
		_, err := r.clientset.CoreV1().PersistentVolumeClaims(namespace).Patch(ctx, seen.Name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: ManagerQuorate, DryRun: dryRun})
		return err
	})
}

func otherUID(err error) bool {
	cause, found := apierrors.StatusCause(err, metav1.CauseTypeFieldValueInvalid)
	return found && cause.Field == "metadata.uid"
}

// StorageOffer dry-runs the expansion of each PVC, and lists the ResourceQuotas and StorageClasses concurrently. Each dry run is checked
// against the quota separately, so the caller has to add up the total.
func (r resizes) StorageOffer(ctx context.Context, namespace string, volumes []regions.Volume) regions.StorageOffer {
	var quotas corev1.ResourceQuotaList
	var classes storagev1.StorageClassList
	var noQuotas, noClasses string
	tasks := []func() error{
		func() error {
			return look(ctx, r.connection, unseenQuotas, &noQuotas, &quotas, r.clientset.CoreV1().ResourceQuotas(namespace).List)
		},
		func() error {
			return look(ctx, r.connection, unseenClasses, &noClasses, &classes, r.clientset.StorageV1().StorageClasses().List)
		},
	}
	results := make([]dryRunResult, len(volumes))
	for i, v := range volumes {
		tasks = append(tasks, func() (err error) {
			err = r.askFor(ctx, namespace, v.Claim, v.Want.Size, []string{metav1.DryRunAll})
			results[i], err = judge(claimObject(namespace, v.Claim.Name), nil, err)
			return err
		})
	}
	if err := together(tasks...); err != nil {
		return regions.StorageOffer{Problem: Unnamed(err).Error()}
	}
	offer := regions.StorageOffer{Quotas: quotasOf(quotas.Items), Refused: map[string]string{}}
	for i, result := range results {
		offer.Denied = offer.Denied || result.clientSide != ""
		if result.rejected != "" {
			offer.Refused[volumes[i].Claim.Name] = result.rejected
		}
	}
	if noClasses == "" {
		offer.Classes = []string{}
		for _, class := range classes.Items {
			offer.Classes = append(offer.Classes, class.Name)
		}
		slices.Sort(offer.Classes)
	}
	return offer
}
