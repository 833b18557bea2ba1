package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// The actions of an ObjectChange.
const (
	ActionCreate   = "create"
	ActionUpdate   = "update"
	ActionDelete   = "delete"
	ActionTakeOver = "take-over" // only the field manager changes
)

// compareObjects diffs each cluster's overlay against the live objects, and refuses API server rejections and field manager conflicts.
func compareObjects(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if pic.Offline {
			createAll(d, s)
			continue
		}
		noteRemoved(pic, d, s)
		for _, o := range s.objects {
			if !madeAnew(o) {
				refuseRejected(pic, d, s, o)
			}
			refuseConflicts(pic, d, s, o)
			noteLeft(d, s, o)
			if change := objectChange(s.name, o); change != nil {
				if madeAnew(o) {
					change.Note = "Helm hook: the Job is deleted and runs again"
				}
				if pods := s.state.Adrift(o.Ref.Name); o.Ref.Is("StatefulSet") && len(pods) > 0 {
					change.Note = "recreated; adopts the running pods " + joinIDs(idsOf(pods))
				}
				if o.Ref.Is("StatefulSet") && s.makesOtherVolumes(o.Ref.Name) {
					change.Note = "recreated without deleting its pods"
				}
				if managers := pic.forces(o); len(managers) > 0 {
					change.Note = "overwrites field manager " + strings.Join(managers, ", ")
				}
				d.plan.Objects = append(d.plan.Objects, *change)
			}
		}
	}
	judgeWarnings(pic, d)
}

// createAll is used for offline plans.
func createAll(d *draft, s *site) {
	for _, object := range s.desired {
		d.plan.Objects = append(d.plan.Objects, ObjectChange{
			Cluster: s.name, Object: RefOf(object), Action: ActionCreate,
		})
	}
}

func objectChange(cluster string, o regions.ObjectState) *ObjectChange {
	change := &ObjectChange{Cluster: cluster, Object: o.Ref, Note: o.ClientSide}
	if o.Live == nil {
		change.Action = ActionCreate
		return change
	}
	change.Fields = diffObjects(comparableLive(o), o.After)
	attribute(change.Fields, o.Conflicts)
	switch {
	case len(change.Fields) > 0:
		change.Action = ActionUpdate
	case len(o.Shared) > 0:
		change.Action = ActionTakeOver
	default:
		return nil
	}
	if len(o.Shared) > 0 {
		change.Note = "takes ownership of fields that are also managed by " + strings.Join(o.Shared, ", ") + "; their values do not change"
	}
	return change
}

// ChangesTemplate reports whether applying the object changes its pod template.
func (c ObjectChange) ChangesTemplate() bool {
	return slices.ContainsFunc(c.Fields, func(f FieldChange) bool {
		return strings.HasPrefix(f.Path, "spec.template.") || f.Path == "spec.template"
	})
}

// attribute records which other field manager set the current value of each changed field.
func attribute(fields []FieldChange, conflicts []regions.FieldConflict) {
	for i := range fields {
		for _, same := range []func(a, b string) bool{samePath, sameOutline} {
			at := slices.IndexFunc(conflicts, func(c regions.FieldConflict) bool { return same(c.Field, fields[i].Path) })
			if at >= 0 {
				fields[i].By = fmt.Sprintf("set by %q", conflicts[at].Manager) + since(conflicts, conflicts[at].Manager)
				break
			}
		}
	}
}

// samePath reports whether a manager's field is the changed field or one of its parents. The field is in structured-merge-diff notation,
// such as .spec.containers[name="db"].image.
func samePath(field, path string) bool {
	field, path = plainPath(field), plainPath(path)
	rest, found := strings.CutPrefix(path, field)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// sameOutline ignores list item keys, which differ between the two notations for some lists.
func sameOutline(field, path string) bool {
	items := regexp.MustCompile(`\[[^]]*\]`)
	return samePath(items.ReplaceAllString(plainPath(field), ""), items.ReplaceAllString(plainPath(path), ""))
}

func plainPath(path string) string {
	path = regexp.MustCompile(`\['([^']*)'\]`).ReplaceAllString(strings.TrimPrefix(path, "."), ".$1")
	return regexp.MustCompile(`\[name="([^"]*)"\]`).ReplaceAllString(path, "[$1]")
}
