package discover

import "quorate.dev/quorate/regions"

const webhookExposure = "Each cluster stores a token for every other one, so anyone who can read Secrets or create pods in the " +
	"database's namespace of one cluster can exec into the replicas of all clusters, and hold the deployment lock"

// canUseWebhook reports whether quorate's image is known, and the webhook could ever admit an eviction.
func (b *proposalBuilder) canUseWebhook(draft *regions.Topology) bool {
	return b.usesInClusterDNS() && draft != nil && draft.Spec.Survive.Model != regions.ModelNone && draft.Spec.Survive.Failure != "" &&
		regions.DeclaredLayout(draft).WorstFaultTolerance(1).HasQuorum()
}

func (b *proposalBuilder) writeEvictionWebhook(w *yamlWriter) {
	if b.hasWebhook {
		image, _ := b.dnsServerImages()
		w.writeComment(2, "Coordinates node drains across the clusters, so that they keep quorum.", webhookExposure,
			"(SECURITY.md#the-eviction-webhook). Without this field, upgrade the nodes of one cluster at a time.")
		w.writeLinef("  evictionWebhook:\n    image: %s", yamlScalar(image))
	}
}

func (b *proposalBuilder) webhookTasks() []string {
	if !b.hasWebhook {
		return nil
	}
	return []string{"review spec.evictionWebhook, which keeps node drains from losing quorum. " + webhookExposure +
		". Each API server must reach its cluster's pods on TCP port 10250. The tokens of spec.monitor and spec.schedules " +
		"give similar access from their own namespace"}
}
