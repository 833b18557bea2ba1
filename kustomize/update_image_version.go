package kustomize

import (
	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
)

// imageVersionAtLeast returns false for an image without a version tag.
func imageVersionAtLeast(version, image string) bool {
	return semver.Compare(profiles.ImageVersion(image), version) >= 0
}
