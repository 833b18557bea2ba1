package discover

import (
	"quorate.dev/quorate/internal/recommended"
	"quorate.dev/quorate/regions"
)

func (b *proposalBuilder) kubernetesVersionSettings() []recommended.Setting {
	oldest := b.findCluster(func(f ProposedCluster) bool { return regions.RejectsPreStopSleep(f.Version) })
	if oldest == nil {
		return nil
	}
	return []recommended.Setting{{
		Parent: "spec", Field: "minKubernetesVersion", Value: regions.OldestKubernetesVersion,
		Reason: "A cluster runs this version, which rejects the default preStop hook of quorate's own pods.",
	}}
}
