package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// madeAnew reports whether the object is a Helm hook Job with a changed immutable field, which is deleted and recreated. Helm does the
// same before it runs the hook (helm.sh, "Chart Hooks": before-hook-creation is the default hook-delete-policy).
func madeAnew(o regions.ObjectState) bool {
	if o.Rejected == "" || o.Live == nil || !o.Ref.Is("Job") || len(immutableFields(o)) == 0 {
		return false
	}
	metadata, _ := o.After["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	hook, _ := annotations["helm.sh/hook"].(string)
	policy, _ := annotations["helm.sh/hook-delete-policy"].(string)
	return hook != "" && (policy == "" || strings.Contains(policy, "before-hook-creation"))
}

func anew(s *site) []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, o := range s.objects {
		if madeAnew(o) {
			out = append(out, o.Ref)
		}
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return out
}
