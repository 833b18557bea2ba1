package regions

import (
	"regexp"
	"strings"

	"golang.org/x/mod/semver"
)

// OldestKubernetesVersion is the oldest supported minor version, and the only one that rejects preStop.sleep by default (KEP-3960).
const OldestKubernetesVersion = "v1.29"

const minKubernetesVersionPattern = `^v?1\.(29|[3-9][0-9])$`

// RejectsPreStopSleep reports whether a server version is OldestKubernetesVersion.
func RejectsPreStopSleep(version string) bool {
	return semver.MajorMinor("v"+strings.TrimPrefix(version, "v")) == OldestKubernetesVersion
}

func (c profileValidator) validateMinKubernetesVersion() {
	if version := c.t.Spec.MinKubernetesVersion; version != "" && !regexp.MustCompile(minKubernetesVersionPattern).MatchString(version) {
		c.errorf("spec.minKubernetesVersion", codeUnknownValue, "use a minor version from "+OldestKubernetesVersion+" on",
			"spec.minKubernetesVersion cannot be %q", truncateForMessage(version))
	}
}
