package planner

import (
	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
)

// upgradeVerdict is the result of checking an upgrade path. Its zero value allows the upgrade.
type upgradeVerdict struct {
	intermediate string // the version that must run first, from [profiles.UpgradePath]
	unknown      bool   // the rules do not cover both versions, and name no intermediate one
}

// evaluateUpgradePath checks whether a database may be upgraded directly between two versions. It allows any downgrade, whose safety
// depends on the update's progress and not on the versions.
func evaluateUpgradePath(rules *profiles.UpgradePath, from, to string) upgradeVerdict {
	switch {
	case rules == nil:
		return upgradeVerdict{}
	case from == "" || to == "":
		return upgradeVerdict{unknown: true}
	case semver.Compare(from, to) >= 0:
		return upgradeVerdict{}
	case semver.MajorMinor(from) != semver.MajorMinor(to) && !upgradePathCovers(rules, from):
		return upgradeVerdict{unknown: true}
	}
	for _, stop := range rules.Stops {
		if isOlderVersion(from, stop) && semver.Compare(semver.MajorMinor(stop), semver.MajorMinor(to)) < 0 {
			return upgradeVerdict{intermediate: stop}
		}
	}
	return upgradeVerdict{unknown: semver.MajorMinor(from) != semver.MajorMinor(to) && !upgradePathCovers(rules, to)}
}

func upgradePathCovers(rules *profiles.UpgradePath, version string) bool {
	minor := semver.MajorMinor(version)
	return semver.Compare(minor, semver.MajorMinor(rules.Stops[0])) >= 0 && semver.Compare(minor, rules.KnownTo) <= 0
}

// isOlderVersion reports whether a version is older than stop. A version without a patch number, such as v3.6, may be any release of that
// minor version, so it counts as new enough.
func isOlderVersion(version, stop string) bool {
	if version == semver.MajorMinor(stop) {
		return false
	}
	return semver.Compare(version, stop) < 0
}
