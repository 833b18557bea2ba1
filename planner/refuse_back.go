package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// refuseTakenBack keeps a user or a scheduled job from re-applying rolled-back pod templates by accident. With --reapply it adds a note,
// for reviewers of a saved plan.
func refuseTakenBack(pic *picture, d *draft) {
	votes := regions.VotesOf(pic.Topology, ClustersOf(pic.Topology, pic.Without))
	run := votes.TakenBack(pic.everybody(), SetsDigest(pic.Desired), pic.Now)
	switch {
	case run == nil:
	case pic.Again:
		d.plan.TakenBack = run.ID
		d.note(fmt.Sprintf("this plan re-applies pod templates that run %s rolled back (--reapply)", run.ID))
	case run.Doubt != "":
		d.refuse(Refusal{
			Code:    "taken-back",
			Message: fmt.Sprintf("cannot determine whether run %s rolled back these pod templates: %s", run.ID, run.Doubt),
			Hint: "if the pod templates were rolled back, fix the cause in the topology (for example the image). To apply them " +
				"unchanged: quorate apply --reapply",
		})
	case run.Outcome != regions.OutcomeDone:
		d.refuse(Refusal{
			Code:    "taken-back",
			Message: fmt.Sprintf("run %s started to roll back these pod templates, but did not finish", run.ID),
			Hint:    "to resume the rollback, run `quorate rollback`. To retry the same pod templates, run `quorate apply --reapply`",
		})
	default:
		d.refuse(Refusal{
			Code:    "taken-back",
			Message: fmt.Sprintf("this plan would re-apply pod templates that run %s rolled back", run.ID),
			Hint: "fix the cause in the topology (for example the image). To retry the same pod templates instead, run `quorate " +
				"apply --reapply`",
		})
	}
}

// SetsDigest identifies the StatefulSets of all clusters. It excludes their replica counts, and the trust annotation, which depends on
// cluster state.
func SetsDigest(desired map[string][]map[string]any) string {
	sets := map[string]any{}
	for cluster, objects := range desired {
		for _, object := range objects {
			if ref := RefOf(object); ref.Is("StatefulSet") {
				sets[cluster+"/"+ref.Name] = lacking(lacking(object, "spec", "template", "metadata", "annotations", trustAnnotation),
					"spec", "replicas")
			}
		}
	}
	return digestOf(sets)
}

// lacking returns a copy of the object without the field at path.
func lacking(object map[string]any, path ...string) map[string]any {
	out := maps.Clone(object)
	if len(path) == 1 {
		delete(out, path[0])
		return out
	}
	if inner, ok := object[path[0]].(map[string]any); ok {
		if rest := lacking(inner, path[1:]...); len(rest) > 0 {
			out[path[0]] = rest
		} else {
			delete(out, path[0])
		}
	}
	return out
}

// DowngradeAsks returns the query for the data version if the plan changes the database version, and otherwise nil.
func DowngradeAsks(in Input) *kustomize.Hook {
	rules := in.Commands().Upgrade
	how := rules.Finalization
	if how == nil && rules.Version == nil {
		return nil
	}
	pic := newPicture(in)
	if how == nil {
		if slices.ContainsFunc(pic.imageChanges(), lowers) {
			return rules.Version
		}
		return nil
	}
	if _, raises := pic.raisesDataVersion(); !raises && !slices.ContainsFunc(pic.imageChanges(), lowers) {
		return nil
	}
	return &how.Version
}

func lowers(u upgrade) bool {
	from, to := semver.MajorMinor(kustomize.VersionOf(u.from)), semver.MajorMinor(kustomize.VersionOf(u.to))
	return from != "" && to != "" && semver.Compare(to, from) < 0
}

// refuseFinalized refuses a database version that can no longer read the data, because its first replica would not start.
func refuseFinalized(pic *picture, d *draft) {
	data := semver.MajorMinor("v" + pic.DataVersion)
	for _, u := range pic.imageChanges() {
		if to := kustomize.VersionOf(u.to); data != "" && lowers(u) && semver.Compare(semver.MajorMinor(to), data) < 0 {
			d.refuse(Refusal{
				Code: "finalized",
				Message: fmt.Sprintf("cannot downgrade to %s: the upgrade to %s is finalized, and older versions cannot read the data",
					to, strings.TrimPrefix(data, "v")),
				Hint: "use version " + strings.TrimPrefix(data, "v") + " or later; " + cmp.Or(pic.Profile.Upgrade.Lower,
					"returning to an earlier version requires restoring a backup"),
			})
			return
		}
	}
}
