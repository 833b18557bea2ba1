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
func compareObjects(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if ps.Offline {
			listAllAsCreated(b, s)
			continue
		}
		noteDeletedObjects(ps, b, s)
		for _, o := range s.objects {
			if ps.leavesScriptsAlone(o) {
				continue
			}
			if !isRecreatedHookJob(o) {
				refuseRejectedObject(ps, b, s, o)
			}
			if !refuseRollbackOfSyncedFields(ps, b, s, o) {
				refuseFieldConflicts(ps, b, s, o)
			}
			noteUnappliedFields(b, s, o)
			if change := objectChange(s.name, o); change != nil {
				if isRecreatedHookJob(o) {
					change.Note = "Helm hook: the Job is deleted and runs again"
				}
				if pods := s.state.OrphanedPods(o.Ref.Name); o.Ref.IsBuiltinKind("StatefulSet") && len(pods) > 0 {
					change.Note = "recreated; adopts the running pods " + joinIDs(podReplicaIDs(pods))
				}
				if o.Ref.IsBuiltinKind("StatefulSet") && s.pvcTemplatesDifferFor(o.Ref.Name) {
					change.Note = "recreated without deleting its pods"
				}
				if managers := ps.forcedManagers(o); len(managers) > 0 {
					change.Note = "overwrites field manager " + strings.Join(managers, ", ")
				}
				noteUnchangedPVCMetadata(b, s, o)
				b.plan.Objects = append(b.plan.Objects, *change)
			}
		}
	}
	checkAPIWarnings(ps, b)
}

func (ps *planState) leavesScriptsAlone(o regions.ObjectState) bool {
	if !ps.KeepsScripts || o.Live == nil {
		return false
	}
	if ps.isProxyConfigMap(o.Ref) {
		changes := diffObjects(comparableLiveObject(o), o.After)
		return len(changes) > 0 && len(slices.DeleteFunc(changes, isShellScriptField)) == 0
	}
	return ps.isScriptsObject(o.Ref) && ps.stage.IsInstalled()
}

// isProxyConfigMap reports whether the object has the proxies' configuration, and the built-in script that loads it.
func (in Input) isProxyConfigMap(ref regions.ObjectRef) bool {
	return ref.IsBuiltinKind("ConfigMap") && ref.Name == regions.ProxyName(in.Topology.Metadata.Name)
}

func isShellScriptField(f FieldChange) bool {
	return strings.HasSuffix(strings.TrimRight(f.Path, "']"), ".sh")
}

// listAllAsCreated is used for offline plans.
func listAllAsCreated(b *planBuilder, s *targetCluster) {
	for _, object := range s.desired {
		b.plan.Objects = append(b.plan.Objects, ObjectChange{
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
	// Equal values that a GitOps controller owns are not drift, and its next sync would take them back.
	o.Shared = slices.DeleteFunc(slices.Clone(o.Shared), isGitOpsManager)
	change.Fields = diffObjects(comparableLiveObject(o), o.After)
	attributeToManagers(change.Fields, o.Conflicts)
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

// attributeToManagers records which other field manager set the current value of each changed field.
func attributeToManagers(fields []FieldChange, conflicts []regions.FieldConflict) {
	for i := range fields {
		for _, same := range []func(a, b string) bool{isPathPrefix, isPathPrefixIgnoringItems} {
			at := slices.IndexFunc(conflicts, func(c regions.FieldConflict) bool { return same(c.Field, fields[i].Path) })
			if at >= 0 {
				fields[i].By = fmt.Sprintf("set by %q", conflicts[at].Manager) + describeWriteTime(conflicts, conflicts[at].Manager)
				break
			}
		}
	}
}

// isPathPrefix reports whether a manager's field is the changed field or one of its parents. The field is in structured-merge-diff
// notation, such as .spec.containers[name="db"].image.
func isPathPrefix(field, path string) bool {
	field, path = normalizeFieldPath(field), normalizeFieldPath(path)
	rest, found := strings.CutPrefix(path, field)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// isPathPrefixIgnoringItems ignores list item keys, which differ between the two notations for some lists.
func isPathPrefixIgnoringItems(field, path string) bool {
	items := regexp.MustCompile(`\[[^]]*\]`)
	return isPathPrefix(items.ReplaceAllString(normalizeFieldPath(field), ""), items.ReplaceAllString(normalizeFieldPath(path), ""))
}

func normalizeFieldPath(path string) string {
	path = regexp.MustCompile(`\['([^']*)'\]`).ReplaceAllString(strings.TrimPrefix(path, "."), ".$1")
	return regexp.MustCompile(`\[name="([^"]*)"\]`).ReplaceAllString(path, "[$1]")
}
