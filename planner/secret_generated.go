package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

func (ps *planState) generatedSecretEvidence() []evidence.Kind {
	return onlyIf(len(ps.Profile.GeneratedSecrets) > 0, evidence.GeneratedSecret)
}

// sharedSecretsIn returns the names of the Secrets with generated values that a cluster may have.
func (ps *planState) sharedSecretsIn(s *targetCluster) []string {
	if !s.state.NamespaceExists {
		return nil
	}
	names := ps.Topology.ConnectionSecretNames()
	if len(ps.Profile.GeneratedSecrets) > 0 {
		names = append(names, regions.GeneratedSecretName(ps.Topology.Metadata.Name))
	}
	return names
}

// repairGeneratedSecret restores the Secret where it is missing or differs, before a pod needs it.
func repairGeneratedSecret(ps *planState, b *planBuilder) {
	addGeneratedSecretStep(ps, b, "secret", func(s *targetCluster) bool {
		return ps.stage.IsInstalled() && len(s.state.StatefulSets) > 0 &&
			(slices.Contains(ps.SecretOutdatedIn, s.name) || ps.Evidence[evidence.GeneratedSecret].Status == evidence.Failed)
	})
}

// createGeneratedSecret gives the Secret to the clusters of a new database, and to those whose StatefulSets this plan creates.
func createGeneratedSecret(ps *planState, b *planBuilder) {
	addGeneratedSecretStep(ps, b, "secret/new", func(s *targetCluster) bool {
		return !ps.stage.IsInstalled() || len(s.state.StatefulSets) == 0
	})
}

func addGeneratedSecretStep(ps *planState, b *planBuilder, id string, needsSecret func(*targetCluster) bool) {
	clusters := lists.Map(lists.Filter(ps.clusters, func(s *targetCluster) bool {
		return !s.isUnavailable() && !s.beingRemoved && needsSecret(s)
	}), func(s *targetCluster) string { return s.name })
	if len(ps.Profile.GeneratedSecrets) == 0 || len(clusters) == 0 {
		return
	}
	b.chainStep(Step{
		ID: id, Kind: KindHook,
		Summary: "Write Secret " + regions.GeneratedSecretName(b.plan.Deployment) + " in " + strings.Join(clusters, ", "),
		Why:     "its values are generated once, and are the same in all clusters", Payload: Payload{Hook: HookSecret, Peers: clusters},
	})
}
