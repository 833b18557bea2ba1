package regions

import "golang.org/x/mod/semver"

// MinZoneLabelCopyVersion is the first Kubernetes version that by default copies a node's zone and region labels to a pod when it is bound
// (KEP-4742).
const MinZoneLabelCopyVersion = "v1.35"

// PredatesZoneLabelCopy reports whether a valid server version is older than MinZoneLabelCopyVersion. It compares only major and minor,
// because a provider's suffix (v1.35.0-gke.100) would count as a pre-release.
func PredatesZoneLabelCopy(version string) bool {
	return semver.IsValid(version) && semver.Compare(semver.MajorMinor(version), MinZoneLabelCopyVersion) < 0
}
