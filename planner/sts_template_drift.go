package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// PodTemplates are pod templates by cluster and pool.
type PodTemplates map[string]map[string]map[string]any

// PlannedTemplates returns the pools' pod templates after the apply, according to server-side dry runs. It omits pools without a dry run.
func PlannedTemplates(in Input) PodTemplates {
	out := PodTemplates{}
	if in.DiscardVolume != (regions.ReplicaID{}) {
		return out // the plan applies no overlay
	}
	for _, o := range in.availableObservations() {
		pools := map[string]map[string]any{}
		for _, object := range o.Objects {
			template := podTemplate(object.After)
			if object.Ref.IsBuiltinKind("StatefulSet") && object.ClientSide == "" && object.Rejected == "" && template != nil {
				pools[object.Ref.Name] = template
			}
		}
		out[o.Cluster] = pools
	}
	return out
}

// TemplateDriftError reports a pod template that was changed after planning. New pods would use it.
type TemplateDriftError struct {
	Cluster, Pool string
	Changes       []FieldChange // from the planned template to the live one, each with its field manager
}

func (f *TemplateDriftError) Error() string {
	const shown = 3
	fields := lists.Map(f.Changes[:min(shown, len(f.Changes))], FieldChange.String)
	if more := len(f.Changes) - shown; more > 0 {
		fields = append(fields, fmt.Sprintf("and %d more fields", more))
	}
	return fmt.Sprintf("the pod template of StatefulSet %s in %s was changed after this run was planned: %s", f.Pool, f.Cluster,
		strings.Join(fields, "; "))
}

// NewestTemplate returns the template of the StatefulSet's update revision, or nil until the controller has observed the latest spec.
func NewestTemplate(sts regions.StatefulSetState) map[string]any {
	if sts.ObservedGeneration < sts.Generation {
		return nil
	}
	for _, r := range sts.Revisions {
		if r.Name == sts.UpdateRevision {
			return normalizeTemplate(r.Template)
		}
	}
	return nil
}

// DetectTemplateDrift compares a StatefulSet's latest template with the planned one. It returns nil if they are equal.
func DetectTemplateDrift(cluster string, sts regions.StatefulSetState, planned map[string]any) *TemplateDriftError {
	now := NewestTemplate(sts)
	if now == nil || planned == nil {
		return nil
	}
	changes := diffObjects(wrapInStatefulSet(normalizeTemplate(planned)), wrapInStatefulSet(now))
	if len(changes) == 0 {
		return nil
	}
	attributeToManagers(changes, sts.TemplateWriters)
	for i := range changes {
		if changes[i].By == "" && len(sts.TemplateWriters) > 0 { // a removed field has no owner
			last := slices.MaxFunc(sts.TemplateWriters, func(a, b regions.FieldConflict) int { return a.Time.Compare(b.Time) })
			changes[i].By = fmt.Sprintf("last modified by %q at %s", last.Manager, formatTimestamp(last.Time))
		}
	}
	return &TemplateDriftError{Cluster: cluster, Pool: sts.Name, Changes: changes}
}

// wrapInStatefulSet nests a pod template under spec.template, so that its fields have their full paths.
func wrapInStatefulSet(template map[string]any) map[string]any {
	return map[string]any{"spec": map[string]any{"template": template}}
}
