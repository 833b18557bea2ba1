package planner

import (
	"cmp"
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// imageChange is a change of the database's image that at least one replica needs.
type imageChange struct{ from, to string }

// checkUpgradePath refuses an update that skips a required intermediate version, because its first replica would not start or could not
// read the others' data. It also adds the profile's note on minor upgrades, once.
func checkUpgradePath(ps *planState, b *planBuilder) {
	rules, noted := ps.Profile.Upgrade, false
	title := cmp.Or(ps.Profile.CommandLine.Title, ps.Profile.Name)
	noteUnknownTemplates(ps, b)
	for _, u := range ps.imageChanges() {
		if from, to := rules.ImageCheck.VersionOf(u.from), rules.ImageCheck.VersionOf(u.to); ps.TrustsImageTags && from != to &&
			from != "" && to != "" {
			b.addRefusal(Refusal{
				Code: "major-version-change",
				Message: fmt.Sprintf("according to the image tags, %s changes from major version %s to %s, and their data formats "+
					"are incompatible",
					title, from, to),
				Hint: "create a new deployment with the new version, and import the data into it. If the tags are not " +
					"versions, a real run accepts the change, because it tests the image itself",
			})
		}
		from, to := profiles.ImageVersion(u.from), profiles.ImageVersion(u.to)
		switch v := evaluateUpgradePath(rules.Path, from, to); {
		case v.intermediate != "":
			b.addRefusal(Refusal{
				Code:    "skipped-version",
				Message: fmt.Sprintf("%s cannot be upgraded directly from %s to %s", title, from, to),
				Hint:    fmt.Sprintf("upgrade all replicas to %s first", describeIntermediateRelease(v.intermediate)),
			})
			continue
		case v.unknown:
			b.addNote(fmt.Sprintf("quorate does not know whether %s can be upgraded directly from %s to %s: check the database's "+
				"documentation first", title, profiles.ShortImage(u.from), profiles.ShortImage(u.to)))
		}
		before, after := semver.MajorMinor(from), semver.MajorMinor(to)
		if rules.MinorUpgradeAdvice != "" && !noted && before != "" && semver.Compare(before, after) < 0 {
			b.addNote(fmt.Sprintf("%s %s → %s: %s", ps.Profile.Name, before, after, rules.MinorUpgradeAdvice))
			noted = true
		}
	}
}

func describeIntermediateRelease(stop string) string {
	if minor := semver.MajorMinor(stop); minor != stop {
		return fmt.Sprintf("the latest %s release (%s or later)", minor, stop)
	}
	return "the latest " + stop + " release"
}

// imageChanges returns the plan's distinct image changes. They are based on what each replica runs, not on the StatefulSet, so the
// replicas that an interrupted update left behind count.
func (ps *planState) imageChanges() []imageChange {
	var out []imageChange
	for _, p := range ps.allPools() {
		to := DatabaseImage(p.template, ps.Topology, ps.Profile)
		for _, ordinal := range p.outdatedOrdinals() {
			from := DatabaseImage(p.templateOfReplica(ordinal), ps.Topology, ps.Profile)
			if u := (imageChange{from, to}); from != "" && to != "" && from != to && !slices.Contains(out, u) {
				out = append(out, u)
			}
		}
	}
	return out
}

// templateOfReplica returns the pod template that a replica runs, or would be recreated from. It returns nil if that revision is gone.
func (p *pool) templateOfReplica(ordinal int) map[string]any {
	name := p.revisionOf(ordinal)
	for _, r := range p.live.Revisions {
		if r.Name == name {
			return r.Template
		}
	}
	return nil
}

// DatabaseImage returns the image of the database container in a pod template: the container that the topology or the profile names, or
// else the first one, as in [regions.PodState].
func DatabaseImage(template map[string]any, t *regions.Topology, p profiles.Profile) string {
	image, _ := databaseContainer(template, t, p)["image"].(string)
	return image
}

func databaseContainer(template map[string]any, t *regions.Topology, p profiles.Profile) map[string]any {
	containers, _ := specOf(template)["containers"].([]any)
	var found map[string]any
	for i, c := range containers {
		if c, _ := c.(map[string]any); i == 0 || c["name"] == cmp.Or(t.Spec.Container, p.Container) {
			found = c
		}
	}
	return found
}

// noteUnknownTemplates warns if a pod's ControllerRevision has been deleted. No retry can bring it back, so it defers nothing.
func noteUnknownTemplates(ps *planState, b *planBuilder) {
	for _, p := range ps.allPools() {
		for _, ordinal := range p.outdatedOrdinals() {
			if len(p.live.Revisions) > 0 && p.replicaRevision(ordinal) != "" && p.templateOfReplica(ordinal) == nil {
				b.addNote("the ControllerRevision of " + p.replicaID(ordinal).String() + " no longer exists, so its upgrade path " +
					"and data directories were not checked. Compare the pod's image and volumes with the topology before you approve")
				break
			}
		}
	}
}
