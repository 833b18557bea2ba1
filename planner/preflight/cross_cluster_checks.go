package preflight

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

// checkVersionSkew warns if clusters are more than one minor version apart, because the same plan may behave differently in them.
func (ch *checker) checkVersionSkew(clusters []TargetCluster) {
	const check = "version-skew"
	var versions []string
	for _, s := range clusters {
		if semver.IsValid(s.Resources.ServerVersion) {
			versions = append(versions, semver.MajorMinor(s.Resources.ServerVersion))
		}
	}
	slices.SortFunc(versions, semver.Compare)
	versions = slices.Compact(versions)
	if len(versions) < 2 {
		ch.addFinding(OK, check, "all reachable clusters run the same Kubernetes minor version", "")
		return
	}
	if lowest, highest := versions[0], versions[len(versions)-1]; minorVersion(highest)-minorVersion(lowest) > 1 {
		ch.addFinding(Warning, check, fmt.Sprintf("the clusters' Kubernetes versions are more than one minor version apart: %s",
			strings.Join(versions, ", ")),
			"keep the clusters within one minor version; the oldest may lack features that the newest has")
		return
	}
	ch.addFinding(OK, check, "the clusters are within one minor version: "+strings.Join(versions, ", "), "")
}

func minorVersion(version string) int {
	var major, number int
	if _, err := fmt.Sscanf(version, "v%d.%d", &major, &number); err != nil {
		return 0
	}
	return number
}

// maxClockSkew is what databases commonly tolerate between their nodes (CockroachDB's --max-offset is 500 ms by default).
const maxClockSkew = 500 * time.Millisecond

// checkClockSkew warns if the API servers' clocks certainly differ by more than maxClockSkew. That applies to the nodes only if they are
// synchronised in the same way.
func (ch *checker) checkClockSkew(clusters []TargetCluster) {
	const check = "clocks"
	clean, widest := true, time.Duration(0)
	for i, a := range clusters {
		for _, b := range clusters[i+1:] {
			skew := (a.Resources.Clock - b.Resources.Clock).Abs()
			uncertainty := a.Resources.ClockError + b.Resources.ClockError
			widest = max(widest, uncertainty)
			if skew-uncertainty > maxClockSkew {
				clean = false
				ch.addFinding(Warning, check, fmt.Sprintf("the clocks of the API servers in %s and %s differ by %s ± %s", a.Cluster,
					b.Cluster,
					skew.Round(10*time.Millisecond), uncertainty.Round(10*time.Millisecond)),
					"check that all nodes synchronise their clocks with the same time source (NTP)")
			}
		}
	}
	if clean {
		ch.addFinding(OK, check, fmt.Sprintf("the API servers' clocks are in sync (± %s)", widest.Round(10*time.Millisecond)), "")
	}
}
