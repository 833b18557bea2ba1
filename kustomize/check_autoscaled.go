package kustomize

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// checkAutoscaled reports everything that scales a pool by itself. There are many kinds of autoscalers, and new ones appear;
// all of them have a field that names what they scale.
func checkAutoscaled(pools []regions.PoolSize, objects []map[string]any) []error {
	var errs []error
	isPool := func(ref any) (string, bool) {
		target, _ := ref.(map[string]any)
		name, _ := target["name"].(string)
		return name, regions.IsKind(target, "StatefulSet") && slices.ContainsFunc(pools, func(p regions.PoolSize) bool {
			return p.Name == name
		})
	}
	for _, o := range objects {
		set, scaled := isPool(field(o, "spec", "scaleTargetRef"))
		if !scaled {
			set, scaled = isPool(field(o, "spec", "targetRef"))
			scaled = scaled && changesPods(o)
		}
		switch {
		case !scaled:
		case o["kind"] == verticalAutoscaler:
			errs = append(errs, fmt.Errorf("%s %s would restart pods of StatefulSet %s to resize them, in several clusters at once and "+
				"without checking the quorum. Set updatePolicy: {updateMode: \"Off\"} to get recommendations only, or remove the "+
				"autoscaler from spec.base", o["kind"], nameOf(o), set))
		default:
			errs = append(errs, fmt.Errorf("%s %s scales StatefulSet %s and could remove replicas without checking the quorum. Remove "+
				"the autoscaler from spec.base, and set the replica count in the topology", o["kind"], nameOf(o), set))
		}
	}
	return errs
}

const verticalAutoscaler = "VerticalPodAutoscaler"

// changesPods reports whether an object is an active autoscaler: not one that only gives advice, and not of another kind with a
// targetRef, such as a policy.
func changesPods(object map[string]any) bool {
	kind, _ := object["kind"].(string)
	mode := field(object, "spec", "updatePolicy", "updateMode")
	return strings.HasSuffix(kind, "Autoscaler") && mode != "Off" && mode != "Initial"
}
