package kustomize

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// checkAutoscalers reports autoscalers that target a pool. It detects them by their target reference, so that unknown kinds are covered.
func checkAutoscalers(pools []regions.PoolSize, objects []map[string]any) []error {
	var errs []error
	isPool := func(ref any) (string, bool) {
		target, _ := ref.(map[string]any)
		name, _ := target["name"].(string)
		return name, regions.IsKind(target, "StatefulSet") && slices.ContainsFunc(pools, func(p regions.PoolSize) bool {
			return p.Name == name
		})
	}
	for _, o := range objects {
		sts, scaled := isPool(nestedField(o, "spec", "scaleTargetRef"))
		if !scaled {
			sts, scaled = isPool(nestedField(o, "spec", "targetRef"))
			scaled = scaled && isActiveAutoscaler(o)
		}
		switch {
		case !scaled:
		case o["kind"] == kindVerticalPodAutoscaler:
			errs = append(errs, fmt.Errorf("%s %s would restart pods of StatefulSet %s to resize them, in several clusters at once and "+
				"without checking the quorum. Set updatePolicy: {updateMode: \"Off\"} to get recommendations only, or remove the "+
				"autoscaler from spec.base", o["kind"], objectName(o), sts))
		default:
			errs = append(errs, fmt.Errorf("%s %s scales StatefulSet %s and could remove replicas without checking the quorum. Remove "+
				"the autoscaler from spec.base, and set the replica count in the topology", o["kind"], objectName(o), sts))
		}
	}
	return errs
}

const kindVerticalPodAutoscaler = "VerticalPodAutoscaler"

// isActiveAutoscaler excludes recommendation-only autoscalers and other kinds with a targetRef, such as policies.
func isActiveAutoscaler(object map[string]any) bool {
	kind, _ := object["kind"].(string)
	mode := nestedField(object, "spec", "updatePolicy", "updateMode")
	return strings.HasSuffix(kind, "Autoscaler") && mode != "Off" && mode != "Initial"
}
