package kustomize

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"quorate.dev/quorate/regions"
)

// checkPodDNSRequirements checks what replicas need to get DNS records: ordinals that start at 0, and a governing Service whose
// EndpointSlices list the pods.
func checkPodDNSRequirements(sts map[string]any, objects []map[string]any) []error {
	name := objectName(sts)
	var errs []error
	if start, _ := nestedField(sts, "spec", "ordinals", "start").(int64); start != 0 {
		errs = append(errs, fmt.Errorf("the ordinals of StatefulSet %s start at %d (spec.ordinals.start), but quorate requires them to "+
			"start at 0: remove this field from spec.base", name, start))
	}
	if err := checkGoverningService(sts, objects); err != nil {
		errs = append(errs, err)
	}
	return errs
}

func checkGoverningService(sts map[string]any, objects []map[string]any) error {
	name := objectName(sts)
	service, _ := nestedField(sts, "spec", "serviceName").(string)
	if service == "" {
		return fmt.Errorf("StatefulSet %s has no governing Service (spec.serviceName), which quorate needs to discover pod addresses: "+
			"add a headless Service to spec.base and set spec.serviceName to its name", name)
	}
	i := slices.IndexFunc(objects, func(o map[string]any) bool { return regions.IsKind(o, "Service") && objectName(o) == service })
	if i < 0 {
		return fmt.Errorf("the governing Service %s (spec.serviceName) of StatefulSet %s is not in spec.base: add it, because quorate "+
			"discovers pod addresses from its endpoints", service, name)
	}
	selector, _ := nestedField(objects[i], "spec", "selector").(map[string]any)
	if len(selector) == 0 {
		return fmt.Errorf("governing Service %s has no selector, so it matches no pods of StatefulSet %s: %s", service, name,
			serviceSelectorHint)
	}
	labels, _ := nestedField(sts, "spec", "template", "metadata", "labels").(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(selector)) {
		if have, ok := labels[key]; !ok || !reflect.DeepEqual(have, selector[key]) {
			return fmt.Errorf("governing Service %s selects pods with %s=%v, but the pods of StatefulSet %s have %s. quorate cannot "+
				"discover the pod addresses: %s", service, key, selector[key], name, describeLabel(key, have, ok), serviceSelectorHint)
		}
	}
	return nil
}

// serviceSelectorHint is the advice for a Service that does not select all pods. That may be intentional: Patroni has a leader-only
// Service.
const serviceSelectorHint = "fix the selector. If the Service intentionally selects only the leader, set spec.serviceName to a headless " +
	"Service that selects all pods"

func describeLabel(key string, value any, has bool) string {
	if !has {
		return "no label " + key
	}
	return fmt.Sprintf("%s=%v", key, value)
}

// checkJobTTL reports Jobs that every apply would recreate. The plan must be empty after an apply.
func checkJobTTL(objects []map[string]any) []error {
	var errs []error
	for _, o := range objects {
		if regions.IsKind(o, "Job") && nestedField(o, "spec", "ttlSecondsAfterFinished") != nil {
			errs = append(errs, fmt.Errorf("the Job %s is deleted after it finishes (spec.ttlSecondsAfterFinished), so every apply would "+
				"run it again: remove this field, or remove the Job from spec.base", objectName(o)))
		}
	}
	return errs
}

func objectName(object map[string]any) string {
	name, _ := nestedField(object, "metadata", "name").(string)
	return name
}
