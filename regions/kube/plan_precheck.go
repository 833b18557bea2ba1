package kube

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

// Precheck sends each write as a server-side dry run, and lists the namespace's ResourceQuotas. Each dry run sees the current objects,
// not the effect of earlier writes, so the caller has to add up the quota usage.
func (r objectRemover) Precheck(ctx context.Context, scope Scope, writes []regions.PlannedWrite) regions.Precheck {
	var quotas corev1.ResourceQuotaList
	var hidden string
	tasks := []func() error{func() error {
		return listIfPermitted(ctx, r.connection, resourceNameQuotas, &hidden, &quotas,
			r.clientset.CoreV1().ResourceQuotas(scope.Namespace).List)
	}}
	results := make([]error, len(writes))
	for i, write := range writes {
		tasks = append(tasks, func() error { results[i] = r.dryRunWrite(ctx, scope, write); return nil })
	}
	if err := runConcurrently(tasks...); err != nil {
		return regions.Precheck{Problem: WithoutClusterName(err).Error()}
	}
	out := regions.Precheck{
		Denied: map[regions.WriteKey]string{}, OverQuota: map[regions.WriteKey]string{}, Unchecked: map[regions.WriteKey]string{},
		Quotas: toQuotas(quotas.Items), QuotasHidden: hidden != "",
	}
	for i, err := range results {
		switch key := writes[i].WriteKey; {
		// The API server runs admission before it finds that the name is taken.
		case err == nil, apierrors.IsNotFound(err), apierrors.IsAlreadyExists(err):
		case isRBACDenial(err), strings.Contains(err.Error(), "does not support dry run"):
			out.Unchecked[key] = apiErrorMessage(err)
		case apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota: "):
			out.OverQuota[key] = apiErrorMessage(err)
		case httpStatusCode(err) != 0 && !isServerUnavailable(err): // includes a webhook that is down and fails closed
			out.Denied[key] = apiErrorMessage(err)
		default:
			return regions.Precheck{Problem: WithoutClusterName(err).Error()}
		}
	}
	return out
}

func (r objectRemover) dryRunWrite(ctx context.Context, scope Scope, write regions.PlannedWrite) error {
	if write.Action == regions.WriteRetainedPVC {
		return r.dryRunRetainedPVC(ctx, scope, write)
	}
	if write.Action == regions.WriteReplacementPod {
		return r.dryRunReplacementPod(ctx, scope, write)
	}
	t, known, err := r.resolveInAnyVersion(ctx, write.Object)
	if err != nil || !known {
		return err
	}
	if write.Action == regions.WriteDelete {
		return r.dryRunDelete(ctx, t.ref)
	}
	dryRun := []string{metav1.DryRunAll}
	patch := func(ctx context.Context, spec string) error {
		_, err := t.client.Patch(ctx, t.ref.Name, types.MergePatchType, []byte(`{"spec":{`+spec+`}}`),
			metav1.PatchOptions{FieldManager: ManagerQuorate, DryRun: dryRun})
		return err
	}
	return r.doWithRetry(ctx, fmt.Sprintf("dry-run %s %s", write.Action, t.ref), func(ctx context.Context) error {
		switch write.Action {
		case regions.WriteScale:
			return patch(ctx, fmt.Sprintf(`"replicas":%d`, write.Replicas))
		case regions.WriteReclaimPolicy:
			return patch(ctx, fmt.Sprintf(`%q:%q`, reclaimPolicyField, write.ReclaimPolicy))
		default:
			_, err := t.client.Create(ctx, &unstructured.Unstructured{Object: write.Body},
				metav1.CreateOptions{FieldManager: ManagerQuorate, DryRun: dryRun})
			return err
		}
	})
}

// dryRunDelete sends dryRun in the URL as well as in the body, where client-go puts it. An audit log at the Metadata level records only
// the URL, and would otherwise show that a plan deleted the object.
func (r objectRemover) dryRunDelete(ctx context.Context, ref regions.ObjectRef) error {
	mapping, err := r.restMapping(ctx, schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind))
	if err != nil {
		return err
	}
	prefix := "/apis"
	if mapping.Resource.Group == "" {
		prefix = "/api"
	}
	return r.doWithRetry(ctx, "dry-run deleting "+ref.String(), func(ctx context.Context) error {
		return r.clientset.CoreV1().RESTClient().Delete().AbsPath(prefix, ref.APIVersion).
			NamespaceIfScoped(ref.Namespace, ref.Namespace != "").Resource(mapping.Resource.Resource).Name(ref.Name).
			Param("dryRun", metav1.DryRunAll).SetHeader("Content-Type",
			"application/json").Body([]byte(`{"dryRun":["All"]}`)).Do(ctx).Error()
	})
}

func (r objectRemover) dryRunRetainedPVC(ctx context.Context, scope Scope, write regions.PlannedWrite) error {
	volume, err := volumeRetainer{r.connection}.getPV(ctx, write.Volume)
	if err != nil || volume == nil {
		return err
	}
	return r.doWithRetry(ctx, "dry-run creating "+write.Object.String(), func(ctx context.Context) error {
		_, err := r.clientset.CoreV1().PersistentVolumeClaims(scope.Namespace).Create(ctx, newRetainedPVC(scope, write.Object.Name, volume),
			metav1.CreateOptions{FieldManager: ManagerQuorate, DryRun: []string{metav1.DryRunAll}})
		return err
	})
}

// dryRunReplacementPod creates a pod as the StatefulSet controller would. It has an owner, because policies often deny bare pods.
func (r objectRemover) dryRunReplacementPod(ctx context.Context, scope Scope, write regions.PlannedWrite) error {
	t, err := r.resolveObject(ctx, write.Body, scope.Namespace)
	if err != nil {
		return err
	}
	pod := podFromWorkload(t)
	if pod == nil {
		return nil // the API server would have rejected this StatefulSet
	}
	pod.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: t.ref.APIVersion, Kind: t.ref.Kind, Name: t.ref.Name, UID: types.UID(write.OwnerUID), Controller: new(true)},
	}
	_, err = objectComparer{objectClient: r.objectClient}.dryRunPod(ctx, scope.Namespace, pod)
	return err
}
