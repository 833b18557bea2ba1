package planner

import (
	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
)

// ruling is the result of checking an upgrade path. Its zero value allows the upgrade.
type ruling struct {
	first   string // the version that must run first, from [kustomize.UpgradePath]
	unknown bool   // the rules do not cover both versions, and name no intermediate one
}

// judgeUpdate checks whether a database may be upgraded directly between two versions. It allows any downgrade, whose safety depends on
// the update's progress and not on the versions.
func judgeUpdate(rules *kustomize.UpgradePath, from, to string) ruling {
	switch {
	case rules == nil:
		return ruling{}
	case from == "" || to == "":
		return ruling{unknown: true}
	case semver.Compare(from, to) >= 0:
		return ruling{}
	case semver.MajorMinor(from) != semver.MajorMinor(to) && !covers(rules, from):
		return ruling{unknown: true}
	}
	for _, stop := range rules.Stops {
		if isBefore(from, stop) && semver.Compare(semver.MajorMinor(stop), semver.MajorMinor(to)) < 0 {
			return ruling{first: stop}
		}
	}
	return ruling{unknown: semver.MajorMinor(from) != semver.MajorMinor(to) && !covers(rules, to)}
}

func covers(rules *kustomize.UpgradePath, version string) bool {
	minor := semver.MajorMinor(version)
	return semver.Compare(minor, semver.MajorMinor(rules.Stops[0])) >= 0 && semver.Compare(minor, rules.KnownTo) <= 0
}

// isBefore reports whether a version is older than stop. A version without a patch number, such as v3.6, may be any release of that minor
// version, so it counts as new enough.
func isBefore(version, stop string) bool {
	if version == semver.MajorMinor(stop) {
		return false
	}
	return semver.Compare(version, stop) < 0
}
