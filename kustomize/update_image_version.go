package kustomize

import (
	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
)

// VersionOf returns the version in an image tag, such as v25.4.1 or v3.7.0-rc.0, or "" for a digest, latest or a date. Build suffixes
// such as -0 or -fips are dropped.
func VersionOf(image string) string { return profiles.ImageVersion(image) }

// imageVersionAtLeast returns false for an image without a version tag.
func imageVersionAtLeast(version, image string) bool {
	return semver.Compare(VersionOf(image), version) >= 0
}
