package kube

import (
	"context"
	"fmt"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"quorate.dev/quorate/regions"
)

// CompareAssumingSync is like Compare, but a pod template in After also lacks the fields that Argo CD or Flux will remove when it syncs
// the overlay. It changes nothing.
func (c objectComparer) CompareAssumingSync(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.ObjectState, error) {
	states, err := c.Compare(ctx, scope, objects)
	if err != nil {
		return nil, err
	}
	ctx, _ = withWarningCollector(ctx) // Compare has collected the warnings
	for i, state := range states {
		isWorkload := state.Ref.IsBuiltinKind("StatefulSet") || state.Ref.IsBuiltinKind("Deployment")
		if !isWorkload || state.AppliedBy == "" || state.ClientSide != "" || state.Rejected != "" {
			continue
		}
		t, err := c.resolveObject(ctx, objects[i], scope.Namespace)
		if err != nil {
			return nil, err
		}
		result, err := c.dryRunSyncedTemplate(ctx, t)
		if err == nil && result.after != nil {
			err = unstructured.SetNestedField(state.After, podTemplateField(result.after.Object), "spec", "template")
		}
		if err != nil {
			return nil, err
		}
		states[i].ClientSide, states[i].Rejected = result.skipReason, result.rejected
	}
	return states, nil
}

// dryRunSyncedTemplate predicts a workload's pod template once both quorate and the controller have applied the overlay. Neither dry run
// alone removes a field that they co-own, and dry runs cannot be chained. The controller's apply is therefore simulated on the result of
// quorate's, and a last dry run adds the server's defaults.
func (o objectClient) dryRunSyncedTemplate(ctx context.Context, t resolvedObject) (dryRunResult, error) {
	live, err := o.getLiveObject(ctx, t)
	if err != nil || live == nil {
		return dryRunResult{}, err
	}
	overlay, dryRun := fieldsToApply(withVolumeTemplatesFrom(t.object, live), live), []string{metav1.DryRunAll}
	after, err := o.serverSideApply(ctx, t, overlay, metav1.ApplyOptions{FieldManager: ManagerQuorate, Force: true, DryRun: dryRun})
	if err != nil {
		return classifyDryRun(t.ref, nil, err)
	}
	template, err := simulateSyncedTemplate(overlay, after)
	if err != nil {
		return dryRunResult{}, fmt.Errorf("cluster %s: cannot predict the sync of %s: %w", o.name, t.ref, err)
	}
	if reflect.DeepEqual(template, podTemplateField(after.Object)) {
		return dryRunResult{after: after}, nil
	}
	patch, err := json.Marshal([]map[string]any{{"op": "replace", "path": "/spec/template", "value": template}})
	if err != nil {
		return dryRunResult{}, err
	}
	err = o.doWithRetry(ctx, "dry-run the sync of "+t.ref.String(), func(ctx context.Context) (err error) {
		after, err = t.client.Patch(ctx, t.ref.Name, types.JSONPatchType, patch,
			metav1.PatchOptions{FieldManager: managerSyncCheck, DryRun: dryRun})
		return err
	})
	return classifyDryRun(t.ref, after, err)
}

// simulateSyncedTemplate returns the pod template of current after the controller has applied the overlay. It may lack defaults.
func simulateSyncedTemplate(overlay, current *unstructured.Unstructured) (map[string]any, error) {
	if lastApplied := lastAppliedByGitOps(current); lastApplied != nil {
		return mergeTemplateClientSide(lastApplied, overlay.Object, current.Object)
	}
	after, err := applyWithFieldManager(overlay, current, serverSideGitOpsManager(current))
	return podTemplateField(after), err
}

// mergeTemplateClientSide does the three-way merge of `kubectl apply` on the pod templates of three versions of a workload.
func mergeTemplateClientSide(lastApplied, overlay, current map[string]any) (template map[string]any, err error) {
	var encoded [3][]byte
	for i, object := range []map[string]any{lastApplied, overlay, current} {
		if encoded[i], err = json.Marshal(podTemplateField(object)); err != nil {
			return nil, err
		}
	}
	schema := strategicpatch.PatchMetaFromStruct{T: reflect.TypeFor[corev1.PodTemplateSpec]()}
	patch, err := strategicpatch.CreateThreeWayMergePatch(encoded[0], encoded[1], encoded[2], schema, true)
	if err != nil {
		return nil, err
	}
	merged, err := strategicpatch.StrategicMergePatchUsingLookupPatchMeta(encoded[2], patch, schema)
	if err == nil {
		err = json.Unmarshal(merged, &template)
	}
	return template, err
}

// podTemplateField returns spec.template without copying it, or nil.
func podTemplateField(workload map[string]any) map[string]any {
	field, _, _ := unstructured.NestedFieldNoCopy(workload, "spec", "template")
	template, _ := field.(map[string]any)
	return template
}
