package planner

import (
	"cmp"
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// upgrade is a change of the database's image that at least one replica needs.
type upgrade struct{ from, to string }

// checkUpgrade refuses an update that skips a required intermediate version, because its first replica would not start or could not read
// the others' data. It also adds the profile's note on minor upgrades, once.
func checkUpgrade(pic *picture, d *draft) {
	rules, told := pic.Profile.Upgrade, false
	title := cmp.Or(pic.Profile.Running.Title, pic.Profile.Name)
	for _, u := range pic.imageChanges() {
		from, to := kustomize.VersionOf(u.from), kustomize.VersionOf(u.to)
		switch v := judgeUpdate(rules.Path, from, to); {
		case v.first != "":
			d.refuse(Refusal{
				Code:    "skipped-version",
				Message: fmt.Sprintf("%s cannot be upgraded directly from %s to %s", title, from, to),
				Hint:    fmt.Sprintf("upgrade all replicas to %s first", releaseOf(v.first)),
			})
			continue
		case v.unknown:
			d.note(fmt.Sprintf("quorate does not know whether %s can be upgraded directly from %s to %s: check the database's "+
				"documentation first", title, imageTag(u.from), imageTag(u.to)))
		}
		before, after := semver.MajorMinor(from), semver.MajorMinor(to)
		if rules.Minor != "" && !told && before != "" && semver.Compare(before, after) < 0 {
			d.note(fmt.Sprintf("%s %s → %s: %s", pic.Profile.Name, before, after, rules.Minor))
			told = true
		}
	}
}

func releaseOf(stop string) string {
	if minor := semver.MajorMinor(stop); minor != stop {
		return fmt.Sprintf("the latest %s release (%s or later)", minor, stop)
	}
	return "the latest " + stop + " release"
}

// imageChanges returns the plan's distinct image changes. They are based on what each replica runs, not on the StatefulSet, so the
// replicas that an interrupted update left behind count.
func (pic *picture) imageChanges() []upgrade {
	var out []upgrade
	for _, p := range pic.pools() {
		to := DatabaseImage(p.template, pic.Topology, pic.Profile)
		for _, ordinal := range p.outdated() {
			from := DatabaseImage(p.runs(ordinal), pic.Topology, pic.Profile)
			if u := (upgrade{from, to}); from != "" && to != "" && from != to && !slices.Contains(out, u) {
				out = append(out, u)
			}
		}
	}
	return out
}

// runs returns the pod template that a replica runs, or would be recreated from. It returns nil if that revision is gone.
func (p *pool) runs(ordinal int) map[string]any {
	name := p.live.CurrentRevision
	if pod := p.pod(ordinal); pod != nil && !pod.Terminating {
		name = pod.Revision
	}
	for _, r := range p.live.Revisions {
		if r.Name == name {
			return r.Template
		}
	}
	return nil
}

// DatabaseImage returns the image of the database container in a pod template: the container that the topology or the profile names, or
// else the first one, as in [regions.PodState].
func DatabaseImage(template map[string]any, t *regions.Topology, p kustomize.Profile) string {
	image, _ := databaseContainer(template, t, p)["image"].(string)
	return image
}

func databaseContainer(template map[string]any, t *regions.Topology, p kustomize.Profile) map[string]any {
	spec, _ := template["spec"].(map[string]any)
	containers, _ := spec["containers"].([]any)
	var found map[string]any
	for i, c := range containers {
		if c, _ := c.(map[string]any); i == 0 || c["name"] == cmp.Or(t.Spec.Container, p.Container) {
			found = c
		}
	}
	return found
}
