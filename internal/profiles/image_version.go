package profiles

import (
	"regexp"

	"golang.org/x/mod/semver"
)

// versionTagPattern matches MAJOR.MINOR with an optional patch number, pre-release and build suffix.
var versionTagPattern = regexp.MustCompile(`^v?((?:0|[1-9]\d*)\.(?:0|[1-9]\d*)(?:\.(?:0|[1-9]\d*))?)(?:-((?:alpha|beta|rc)[0-9A-Za-z.-]*))?(?:[-_+].*)?$`)

// ImageVersion returns the version in an image tag, such as v25.4.1 or v3.7.0-rc.0, or "" for a digest, latest or a date. Build suffixes
// such as -0 or -fips are dropped.
func ImageVersion(image string) string {
	m := versionTagPattern.FindStringSubmatch(ParseImage(image).Tag)
	if m == nil {
		return ""
	}
	version := "v" + m[1]
	if m[2] != "" {
		version = semver.Canonical(version) + "-" + m[2]
	}
	return version
}
