package discover

import (
	"cmp"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/regions"
)

func (b *proposalBuilder) versionTasks() []string {
	oldest := cmp.Or(b.profile.Topology.MinKubernetesVersion, regions.OldestKubernetesVersion)
	names := b.clusterNamesWhere(func(f ProposedCluster) bool {
		own := regions.KubernetesMinorVersion(f.Version)
		return own != "" && semver.Compare(own, oldest) < 0
	})
	if names == "" {
		return nil
	}
	return []string{"upgrade " + names + " to Kubernetes " + oldest + " or newer, which this profile needs"}
}

func (b *proposalBuilder) writeKubernetesVersion(w *yamlWriter) {
	if b.findCluster(func(f ProposedCluster) bool { return regions.RejectsPreStopSleep(f.Version) }) != nil {
		w.writeComment(2, "A cluster runs this version, which rejects the default preStop hook of quorate's own pods.")
		w.writeLinef("  minKubernetesVersion: %s", regions.OldestKubernetesVersion)
	}
}
