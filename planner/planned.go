package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Templates are pod templates by cluster and pool.
type Templates map[string]map[string]map[string]any

// PlannedTemplates returns the pod templates that the pools will have once their overlays are applied, as a dry run of the API
// servers told. A pool without a dry run is missing.
func PlannedTemplates(in Input) Templates {
	out := Templates{}
	if in.LoseDisk != (regions.ReplicaID{}) {
		return out // the plan applies none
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

// ForeignTemplate is a pod template that somebody changed after a plan was made. Pods that start now would use it.
type ForeignTemplate struct {
	Cluster, Pool string
	Changes       []FieldChange // from the planned template to the present one, each with who made it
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

// NewestTemplate returns the template from which the controller of a StatefulSet creates new pods. It returns nil until the
// controller has seen the newest spec.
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

// Changed says how the newest template of a StatefulSet differs from the planned one. It returns nil if they are equal.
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
		if changes[i].By == "" && len(set.TemplateWriters) > 0 { // nobody owns a field that was removed
			last := slices.MaxFunc(set.TemplateWriters, func(a, b regions.FieldConflict) int { return a.Time.Compare(b.Time) })
			changes[i].By = fmt.Sprintf("last modified by %q at %s", last.Manager, instant(last.Time))
		}
	}
	return &ForeignTemplate{Cluster: cluster, Pool: set.Name, Changes: changes}
}

// inSet returns a pod template at its place in a StatefulSet, so that its fields have their whole paths.
func inSet(template map[string]any) map[string]any {
	return map[string]any{"spec": map[string]any{"template": template}}
}
