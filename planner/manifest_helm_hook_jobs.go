package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// isRecreatedHookJob reports whether the object is a Helm hook Job with a changed immutable field, which is deleted and recreated. Helm
// does the same before it runs the hook (helm.sh, "Chart Hooks": before-hook-creation is the default hook-delete-policy).
func isRecreatedHookJob(o regions.ObjectState) bool {
	if o.Rejected == "" || o.Live == nil || !o.Ref.IsBuiltinKind("Job") || len(changedImmutableFields(o)) == 0 {
		return false
	}
	metadata, _ := o.After["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	hook, _ := annotations["helm.sh/hook"].(string)
	policy, _ := annotations["helm.sh/hook-delete-policy"].(string)
	return hook != "" && (policy == "" || strings.Contains(policy, "before-hook-creation"))
}

func hookJobsToRecreate(s *targetCluster) []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, o := range s.objects {
		if isRecreatedHookJob(o) {
			out = append(out, o.Ref)
		}
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return out
}
