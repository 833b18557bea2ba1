package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// ForcedObject is an object in which an apply overwrites the values of field managers that the user named.
type ForcedObject struct {
	Object   regions.ObjectRef `json:"object"`
	Managers []string          `json:"managers"` // sorted
}

// refuseFieldConflicts adds a refusal for each field manager that owns conflicting values and is not forced.
func refuseFieldConflicts(ps *planState, b *planBuilder, s *targetCluster, o regions.ObjectState) {
	forced := ps.forcedManagers(o)
	for _, manager := range conflictManagers(o.Conflicts) {
		if slices.Contains(forced, manager) {
			continue
		}
		if ps.ExpectsSync && isGitOpsManager(manager) {
			addNoteOnce(b, "this plan assumes that "+regions.GitOpsToolFromManager(manager)+" applies the overlays first; run it with "+
				"`quorate apply --wait-for-sync`")
			continue
		}
		hint := fmt.Sprintf("to overwrite this field manager's value with the overlay's, run `quorate apply --force-manager %s`. To "+
			"keep the live value, add it to the topology or your manifests. For details: %s", ShellQuote(manager),
			showManagedFieldsCommand(s.spec,
				o.Ref))
		if tool := regions.GitOpsToolFromManager(manager); tool != "" {
			hint = "if " + tool + " syncs the rendered overlays, commit them and run `quorate apply --wait-for-sync`. Otherwise, " + hint
		}
		if ps.restoring {
			hint = strings.Replace(hint, "run `quorate apply --force-manager", "re-run the command with `--force-manager", 1)
		}
		if manager == RolloutManager {
			hint = "quorate manages these fields during a run: remove them from your manifests"
		}
		b.addRefusal(Refusal{
			Code: "conflict", Cluster: s.name,
			Message: fmt.Sprintf("%s: %s: conflict in %s: a different value was set by field manager %q%s", s.name, o.Ref,
				strings.Join(conflictFields(o.Conflicts, manager), ", "), manager, describeWriteTime(o.Conflicts, manager)),
			Hint: hint,
		})
	}
}

func conflictManagers(conflicts []regions.FieldConflict) []string {
	return lists.SortedUnique(lists.Map(conflicts, func(c regions.FieldConflict) string { return c.Manager }))
}

func conflictFields(conflicts []regions.FieldConflict, manager string) []string {
	var out []string
	for _, c := range conflicts {
		if c.Manager == manager {
			out = append(out, c.Field)
		}
	}
	slices.Sort(out)
	return out
}

func showManagedFieldsCommand(c regions.Cluster, ref regions.ObjectRef) string {
	namespace := ""
	if ref.Namespace != "" {
		namespace = " -n " + ref.Namespace
	}
	return fmt.Sprintf("kubectl --context %s%s get %s %s -o yaml --show-managed-fields", ShellQuote(c.Context), namespace,
		strings.ToLower(ref.Kind), ref.Name)
}

// describeWriteTime describes a manager's last write according to managedFields.
func describeWriteTime(conflicts []regions.FieldConflict, manager string) string {
	for _, c := range conflicts {
		if c.Manager == manager && !c.Time.IsZero() {
			return " at " + formatTimestamp(c.Time)
		}
	}
	return ""
}
