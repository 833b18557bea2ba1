package simulator

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// dataVersions models a database whose data takes the minor version of its oldest replica, and never returns to an earlier one.
type dataVersions struct {
	current string // such as v3.6; empty while no image tag has shown a version
	limit   string // if set, the data stays at or below this version
}

// advanceDataVersion records that a replica has started.
func (d *databaseState) advanceDataVersion(p *fakePod) {
	oldest := p.minorVersion
	if d.replicaStatuses[p.id].version = oldest; oldest == d.versions.current {
		return
	}
	for _, other := range d.replicaStatuses {
		if (other.member == nil || !other.member.removed) && semver.Compare(other.version, oldest) < 0 {
			oldest = other.version
		}
	}
	if d.sim.preinstalling || semver.Compare(oldest, d.versions.current) > 0 {
		d.versions.current = oldest
	}
}

// limited returns a minor version as the database prints it, such as 3.6, after applying the limit.
func (v dataVersions) limited(version string) string {
	if v.limit != "" && semver.Compare(v.limit, version) < 0 {
		version = v.limit
	}
	return strings.TrimPrefix(version, "v")
}

// AssumeDataIsReadable makes the data no newer than the desired images. A saved plan has verified that in the real database, where an
// upgrade may be unfinished or a downgrade enabled.
func AssumeDataIsReadable(f *Simulator, desired planner.Input) {
	var versions []string
	for _, objects := range desired.Desired {
		for _, sts := range lists.Filter(objects, func(o map[string]any) bool { return regions.IsKind(o, "StatefulSet") }) {
			spec, _ := sts["spec"].(map[string]any)
			template, _ := spec["template"].(map[string]any)
			versions = append(versions, profiles.ImageVersion(planner.DatabaseImage(template, desired.Topology, desired.Profile)))
		}
	}
	if len(versions) > 0 {
		f.mutateLocked(func() { f.database.versions.limit = semver.MajorMinor(slices.MinFunc(versions, semver.Compare)) })
	}
}
