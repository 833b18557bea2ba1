package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// refuseRolledBackTemplates keeps a user or a scheduled job from re-applying rolled-back pod templates by accident. With --reapply it
// adds a note, for reviewers of a saved plan.
func refuseRolledBackTemplates(ps *planState, b *planBuilder) {
	votes := regions.NewStateQuorum(ps.Topology, ClustersInRegions(ps.Topology, ps.ExcludedRegions))
	states := ps.reachableStates()
	if runs, _ := votes.RecordedRuns(states, ps.Now); len(runs) == 0 {
		return // saves encoding every StatefulSet for the digest
	}
	run := votes.FindRollbackOf(states, RollbackDigest(ps.Topology, ps.Desired), ps.Now)
	for _, digest := range ps.EarlierDigests {
		run = cmp.Or(run, votes.FindRollbackOf(states, digest, ps.Now))
	}
	switch {
	case run == nil:
	case ps.Reapply:
		b.plan.RolledBackBy = run.ID
		b.addNote(fmt.Sprintf("this plan re-applies pod templates that run %s rolled back (--reapply)", run.ID))
	case run.Unconfirmed != "":
		b.addRefusal(Refusal{
			Code:    "taken-back",
			Message: fmt.Sprintf("cannot determine whether run %s rolled back these pod templates: %s", run.ID, run.Unconfirmed),
			Hint: "if the pod templates were rolled back, fix the cause in the topology (for example the image). To apply them " +
				"unchanged: quorate apply --reapply",
		})
	case run.Outcome != regions.OutcomeDone:
		b.addRefusal(Refusal{
			Code:    "taken-back",
			Message: fmt.Sprintf("run %s started to roll back these pod templates, but did not finish", run.ID),
			Hint:    "to resume the rollback, run `quorate rollback`. To retry the same pod templates, run `quorate apply --reapply`",
		})
	default:
		b.addRefusal(Refusal{
			Code:    "taken-back",
			Message: fmt.Sprintf("this plan would re-apply a change that run %s rolled back", run.ID),
			Hint: "fix the cause in the topology (for example the image). To retry the same change instead, run `quorate " +
				"apply --reapply`",
		})
	}
}

// RollbackDigest identifies what a rollback reverts: the StatefulSets, and any configuration of the database.
func RollbackDigest(t *regions.Topology, desired map[string][]map[string]any) string {
	digest := StatefulSetsDigest(desired)
	if t.Spec.FailoverTimeout != "" || t.Spec.SynchronousStandbys != 0 {
		digest = digestOf([]any{digest, t.Spec.FailoverTimeout, t.Spec.SynchronousStandbys})
	}
	if t.UsesLogicalReplication() {
		digest = digestOf([]any{digest, t.Spec.LogicalReplication})
	}
	if e := t.Spec.Endpoints; e != nil {
		digest = digestOf([]any{digest, e.Image})
		if e.Threads != 0 {
			digest = digestOf([]any{digest, e.Threads})
		}
	}
	if t.Spec.EvictionWebhook != nil {
		digest = digestOf([]any{digest, *t.Spec.EvictionWebhook})
	}
	if a := t.Spec.Archive; a != nil { // runs.json stores the digest, so these bytes are fixed
		return digestOf([]any{digest, fmt.Sprintf("%v %v {%v %s %d %d}", t.Spec.Parameters, t.Spec.ClientAuthentication, a.Repository,
			a.Secret,
			a.RetentionDays, a.Processes)})
	}
	if len(t.Spec.Parameters)+len(t.Spec.ClientAuthentication) == 0 {
		return digest
	}
	return digestOf([]any{digest, fmt.Sprintf("%q %q", t.Spec.Parameters, t.Spec.ClientAuthentication)})
}

// StatefulSetsDigest identifies the StatefulSets of all clusters. It excludes their replica counts, and the trust annotation, which
// depends on cluster state.
func StatefulSetsDigest(desired map[string][]map[string]any) string {
	statefulSets := map[string]any{}
	for cluster, objects := range desired {
		for _, object := range objects {
			if ref := RefOf(object); ref.IsBuiltinKind("StatefulSet") {
				statefulSets[cluster+"/"+ref.Name] = withoutField(withoutField(object, "spec", "template", "metadata", "annotations",
					trustAnnotation),
					"spec", "replicas")
			}
		}
	}
	return digestOf(statefulSets)
}

// withoutField returns a copy of the object without the field at path.
func withoutField(object map[string]any, path ...string) map[string]any {
	out := maps.Clone(object)
	if len(path) == 1 {
		delete(out, path[0])
		return out
	}
	if inner, ok := object[path[0]].(map[string]any); ok {
		if rest := withoutField(inner, path[1:]...); len(rest) > 0 {
			out[path[0]] = rest
		} else {
			delete(out, path[0])
		}
	}
	return out
}

// DataVersionQuery returns the query for the data version if the plan changes the database version, and otherwise nil.
func DataVersionQuery(in Input) *profiles.Hook {
	rules := in.EffectiveProfile().Upgrade
	switch {
	case rules.Finalization == nil && rules.Version == nil, !newPlanState(in).dependsOnDataVersion():
		return nil
	case rules.Finalization == nil:
		return rules.Version
	}
	return &rules.Finalization.Version
}

// dependsOnDataVersion reports whether a replica moves to a version that may be unable to read the data.
func (ps *planState) dependsOnDataVersion() bool {
	rules := ps.Profile.Upgrade
	if _, raises := ps.raisesDataVersion(); raises && rules.Finalization != nil {
		return true
	}
	return (rules.Finalization != nil || rules.Version != nil) && slices.ContainsFunc(ps.imageChanges(), isMinorDowngrade)
}

func dataVersionEvidence(ps *planState, _ *Plan, s Step) []evidence.Kind {
	return onlyIf(!s.Traits().Overlay && !ps.restoring && ps.dependsOnDataVersion(), evidence.DataVersion)
}

func isMinorDowngrade(u imageChange) bool {
	from, to := semver.MajorMinor(profiles.ImageVersion(u.from)), semver.MajorMinor(profiles.ImageVersion(u.to))
	return from != "" && to != "" && semver.Compare(to, from) < 0
}

// refuseDowngradeAfterFinalize refuses a database version that can no longer read the data, because its first replica would not start.
func refuseDowngradeAfterFinalize(ps *planState, b *planBuilder) {
	data := semver.MajorMinor("v" + ps.DataVersion)
	for _, u := range ps.imageChanges() {
		if to := profiles.ImageVersion(u.to); data != "" && isMinorDowngrade(u) && semver.Compare(semver.MajorMinor(to), data) < 0 {
			b.addRefusal(Refusal{
				Code: "finalized",
				Message: fmt.Sprintf("cannot downgrade to %s: the upgrade to %s is finalized, and older versions cannot read the data",
					to, strings.TrimPrefix(data, "v")),
				Hint: "use version " + strings.TrimPrefix(data, "v") + " or later; " + cmp.Or(ps.Profile.Upgrade.DowngradeAdvice,
					"returning to an earlier version requires restoring a backup"),
			})
			return
		}
	}
}
