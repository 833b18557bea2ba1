package discover

import "quorate.dev/quorate/regions"

// largePoolIDSpacing separates the replica ID bases of clusters that have too many replicas for the variable QUORATE_REPLICA_ID.
const largePoolIDSpacing = 1000

// usesIdentity reports whether the user provides the manifests, which then need spec.identity to find their peers in other clusters.
func (b *proposalBuilder) usesIdentity() bool {
	return b.profile.Name != "" && !b.profile.HasBuiltinManifests()
}

// defaultDNSZoneForIdentity chooses a DNS zone if the user named none, because spec.identity requires one.
func (b *proposalBuilder) defaultDNSZoneForIdentity() {
	if b.usesIdentity() && b.choices.Zone == "" {
		b.choices.Zone = b.choices.Name + ".db.internal" // .internal is reserved for private use
	}
}

func (b *proposalBuilder) writeIdentity(w *yamlWriter) {
	if !b.usesIdentity() {
		return
	}
	w.writeComment(2, "Every container gets variables such as QUORATE_HOST and QUORATE_SEEDS. Use them in your manifests, so that the "+
		"replicas find each other across clusters. A replica's numeric ID is its cluster's replicaIDBase plus its ordinal; the bases "+
		"cannot be changed after installation.")
	w.writeLinef("  identity: %s", regions.IdentityEnabled)
	if b.largestReplicaCount() > regions.ReplicaIDBlockSize {
		w.writeComment(2, "With more than 10 replicas in a cluster, the ID is only available in the file /etc/quorate/replica-id.")
		w.writeLinef("  replicaIDVariable: %s", regions.IdentityDisabled)
	}
}

// writeReplicaIDBase writes the base of the cluster at an index of the file.
func (b *proposalBuilder) writeReplicaIDBase(w *yamlWriter, index int) {
	spacing := regions.ReplicaIDBlockSize
	if b.largestReplicaCount() > spacing {
		spacing = largePoolIDSpacing
	}
	if b.usesIdentity() {
		w.writeLinef("          replicaIDBase: %d", (index+1)*spacing)
	}
}
