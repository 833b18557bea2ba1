package discover

import "quorate.dev/quorate/regions"

func (b *proposalBuilder) writeKubernetesVersion(w *yamlWriter) {
	if b.findCluster(func(f ProposedCluster) bool { return regions.RejectsPreStopSleep(f.Version) }) != nil {
		w.writeComment(2, "A cluster runs this version, which rejects the default preStop hook of quorate's own pods.")
		w.writeLinef("  minKubernetesVersion: %s", regions.OldestKubernetesVersion)
	}
}
