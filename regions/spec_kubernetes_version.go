package regions

import (
	"regexp"
	"strings"

	"golang.org/x/mod/semver"
)

// OldestKubernetesVersion is the oldest supported minor version, and the only one that rejects preStop.sleep by default (KEP-3960).
const OldestKubernetesVersion = "v1.29"

// MinKubernetesVersionPattern accepts a version as clusters print it, such as 1.31.5-gke.1023000.
const MinKubernetesVersionPattern = `^v?1\.(29|[3-9][0-9])([.+-][A-Za-z0-9.+-]*)?$`

// KubernetesMinorVersion returns a version such as v1.31, or "" for other text.
func KubernetesMinorVersion(version string) string {
	return semver.MajorMinor("v" + strings.TrimPrefix(regexp.MustCompile(`^v?\d+\.\d+`).FindString(version), "v"))
}

// RejectsPreStopSleep reports whether a server version is OldestKubernetesVersion.
func RejectsPreStopSleep(version string) bool {
	return KubernetesMinorVersion(version) == OldestKubernetesVersion
}
