package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Templates are pod templates by cluster and pool.
type Templates map[string]map[string]map[string]any

// PlannedTemplates returns the pools' pod templates after the apply, according to server-side dry runs. It omits pools without a dry run.
func PlannedTemplates(in Input) Templates {
	out := Templates{}
	if in.LoseDisk != (regions.ReplicaID{}) {
		return out // the plan applies no overlay
	}
	for _, o := range in.present() {
		pools := map[string]map[string]any{}
		for _, object := range o.Objects {
			template := podTemplate(object.After)
			if object.Ref.Is("StatefulSet") && object.ClientSide == "" && object.Rejected == "" && template != nil {
				pools[object.Ref.Name] = template
			}
		}
		out[o.Cluster] = pools
	}
	return out
}

// ForeignTemplate reports a pod template that was changed after planning. New pods would use it.
type ForeignTemplate struct {
	Cluster, Pool string
	Changes       []FieldChange // from the planned template to the live one, each with its field manager
}

func (f *ForeignTemplate) Error() string {
	const shown = 3
	var fields []string
	for _, c := range f.Changes[:min(shown, len(f.Changes))] {
		fields = append(fields, c.String())
	}
	if more := len(f.Changes) - shown; more > 0 {
		fields = append(fields, fmt.Sprintf("and %d more fields", more))
	}
	return fmt.Sprintf("the pod template of StatefulSet %s in %s was changed after this run was planned: %s", f.Pool, f.Cluster,
		strings.Join(fields, "; "))
}

// NewestTemplate returns the template of the StatefulSet's update revision, or nil until the controller has observed the latest spec.
func NewestTemplate(set regions.StatefulSetState) map[string]any {
	if set.ObservedGeneration < set.Generation {
		return nil
	}
	for _, r := range set.Revisions {
		if r.Name == set.UpdateRevision {
			return plainTemplate(r.Template)
		}
	}
	return nil
}

// Changed compares a StatefulSet's latest template with the planned one. It returns nil if they are equal.
func Changed(cluster string, set regions.StatefulSetState, planned map[string]any) *ForeignTemplate {
	now := NewestTemplate(set)
	if now == nil || planned == nil {
		return nil
	}
	changes := diffObjects(inSet(plainTemplate(planned)), inSet(now))
	if len(changes) == 0 {
		return nil
	}
	attribute(changes, set.TemplateWriters)
	for i := range changes {
		if changes[i].By == "" && len(set.TemplateWriters) > 0 { // a removed field has no owner
			last := slices.MaxFunc(set.TemplateWriters, func(a, b regions.FieldConflict) int { return a.Time.Compare(b.Time) })
			changes[i].By = fmt.Sprintf("last modified by %q at %s", last.Manager, instant(last.Time))
		}
	}
	return &ForeignTemplate{Cluster: cluster, Pool: set.Name, Changes: changes}
}

// inSet nests a pod template under spec.template, so that its fields have their full paths.
func inSet(template map[string]any) map[string]any {
	return map[string]any{"spec": map[string]any{"template": template}}
}
