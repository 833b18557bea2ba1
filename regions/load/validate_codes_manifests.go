package load

import "quorate.dev/quorate/regions"

// The codes of faults in built manifests. They are warnings offline; a plan that introduces one of them is refused with the same code.
const (
	CodeDataNotOnPVC         = "data-not-on-pvc"
	CodeDestructiveFlag      = "destructive-flag"
	CodeUnsafeFlag           = "unsafe-flag"
	CodeFlagAndVariable      = "flag-and-variable"
	CodeInvalidArgument      = "invalid-argument"
	CodeStorageOverridden    = "storage-overridden"
	CodePlacementWeakened    = "placement-weakened"
	CodeUnknownManifestField = "unknown-manifest-field"
	CodeDuplicateEntry       = "duplicate-entry"
	CodeInvalidEnum          = "invalid-enum-value"
	CodeScriptEncoding       = "script-encoding"
	CodeHostNetworkForbidden = "host-network-forbidden"
)

// The codes of likely mistakes in built manifests, for which no plan is refused.
const (
	CodePatchTargetsSidecar = "patch-targets-sidecar"
	CodePatchIndexShifted   = "patch-index-shifted"
	CodeUndefinedVariable   = "undefined-variable"
	CodeUnknownFlag         = "unknown-flag"
	CodeObjectTooLarge      = "object-too-large"
	CodePullSecretMissing   = "pull-secret-missing"
)

// The codes of warnings about your own manifests that work in one cluster, but not in several. They are heuristics, so no plan is refused.
const (
	CodeNoDNSZone             = "no-dns-zone"
	CodeClusterLocalPeers     = "cluster-local-peers"
	CodeUnknownPeer           = "unknown-peer"
	CodePeerNamespaceMismatch = "peer-namespace-mismatch"
	CodeAPIDiscovery          = "kubernetes-api-discovery"
	CodeIDFromOrdinal         = "id-from-ordinal"
	CodePolicyBlocksPeers     = "network-policy-blocks-peers"
	CodePDBBlocksDrains       = "pdb-blocks-drains"
)

// CodeDrainsLoseQuorum is the code of the note about evictions that the PodDisruptionBudgets allow, but that lose the quorum.
const CodeDrainsLoseQuorum = "drains-lose-quorum"

func crossClusterCodeDocs() []CodeDoc {
	return []CodeDoc{
		{CodeNoDNSZone, regions.SeverityWarning, "dns.zone is not set, so replicas in several clusters have no cross-cluster DNS names"},
		{
			CodeClusterLocalPeers, regions.SeverityWarning,
			"replicas find or advertise peers by a DNS name that resolves only within one cluster",
		},
		{CodeUnknownPeer, regions.SeverityWarning, "the manifests name a peer that is not a replica of the topology"},
		{
			CodePeerNamespaceMismatch, regions.SeverityWarning,
			"the manifests name a peer in a namespace in which the deployment does not run",
		},
		{
			CodeAPIDiscovery, regions.SeverityWarning,
			"replicas discover peers through the Kubernetes API, which lists only the pods of one cluster",
		},
		{
			CodeIDFromOrdinal, regions.SeverityWarning,
			"a member's ID, name or role is derived from the pod's ordinal or name, which repeats in " +
				"every cluster",
		},
		{CodePolicyBlocksPeers, regions.SeverityWarning, "a NetworkPolicy blocks traffic between the replicas of different clusters"},
		{
			CodePDBBlocksDrains, regions.SeverityWarning,
			"a PodDisruptionBudget requires all of a cluster's replicas, so it blocks every node drain",
		},
		{CodeDrainsBlocked, regions.SeverityNote, "with `spec.evictionWebhook`, a PodDisruptionBudget lacks " +
			"`unhealthyPodEvictionPolicy: AlwaysAllow`"},
		{
			CodeDrainsLoseQuorum, regions.SeverityNote,
			"the evictions that the clusters' PodDisruptionBudgets allow at the same time can lose " +
				"quorum; see [node upgrades](../guides/node-upgrades.md)",
		},
	}
}

func manifestCodeDocs() []CodeDoc {
	return []CodeDoc{
		{CodeDataNotOnPVC, regions.SeverityWarning, "a data, WAL or store directory of the database is not on a PVC"},
		{CodeDestructiveFlag, regions.SeverityWarning, "the database is started with a one-off flag that destroys data or membership"},
		{
			CodeUnsafeFlag, regions.SeverityWarning,
			"the database's command line has a flag that can cause data loss, or an argument that might " +
				"turn into such a flag",
		},
		{
			CodeFlagAndVariable, regions.SeverityWarning,
			"a setting is given both as a flag and as an environment variable, which makes the " +
				"database exit at startup",
		},
		{
			CodeInvalidArgument, regions.SeverityWarning,
			"the image's version of the database rejects a flag, a value or a combination of flags",
		},
		{CodeUnknownFlag, regions.SeverityWarning, "the profile does not know a flag, or the image's version ignores a setting"},
		{
			CodePullSecretMissing, regions.SeverityWarning,
			"some pods have no imagePullSecrets, although others in their cluster pull from the " +
				"same registry with a Secret; see [pull images](../guides/customizing.md#place-pods-and-pull-images)",
		},
		{CodeScriptEncoding, regions.SeverityWarning, "a script has Windows line endings or a byte order mark, or is encoded as UTF-16"},
		{CodeHostNetworkForbidden, regions.SeverityWarning, "a pod in the host network has a setting that Kubernetes rejects there"},
		{CodeStorageOverridden, regions.SeverityWarning, "a patch or component overrides storage.size or storage.className"},
		{
			CodePlacementWeakened, regions.SeverityWarning,
			"a patch or component removes pod anti-affinity or zone spread, or excludes a zone",
		},
		{CodeUnknownManifestField, regions.SeverityWarning, "a manifest has an unknown or misplaced field"},
		{CodeDuplicateEntry, regions.SeverityWarning, "a manifest lists an environment variable, volume, mount or port twice"},
		{CodeObjectTooLarge, regions.SeverityWarning, "an object is too large for client-side `kubectl apply`, or for the API server"},
		{CodeInvalidEnum, regions.SeverityWarning, "a field of a manifest has a value that Kubernetes does not define"},
		{
			CodePatchTargetsSidecar, regions.SeverityWarning,
			"a JSON patch selects a container by index, and that index is a sidecar instead of " +
				"the database container",
		},
		{
			CodePatchIndexShifted, regions.SeverityWarning,
			"a JSON patch selects a flag or variable by an index that depends on spec.membership, which the topology omits",
		},
		{
			CodeUndefinedVariable, regions.SeverityWarning,
			"a $(VAR) reference uses an environment variable that is undefined, or is only defined " +
				"later in the list",
		},
	}
}

// CodeDrainsBlocked is the code of the note that a PodDisruptionBudget can reject an eviction that the webhook has admitted.
const CodeDrainsBlocked = "drains-blocked"
