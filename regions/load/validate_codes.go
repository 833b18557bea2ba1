package load

import (
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

//go:generate go run quorate.dev/quorate/cmd/devtools/problemsgen ../../docs/reference/problems.md

// Problem codes. They are stable, because scripts match them. ProblemCodes documents each.
const (
	codeFileTooLarge     = "too-large"
	codeEmptyFile        = "empty-file"
	codeNotYAML          = "not-yaml"
	codeSeveralDocuments = "several-documents"
	codeTooManyAliases   = "too-many-aliases"
	codeMergeKey         = "merge-key"
	codeDuplicateKey     = "duplicate-key"
	codeUnknownField     = "unknown-field"
	codeWrongType        = "wrong-type"

	codeMissingAPIVersion = "missing-api-version"
	codeUnknownAPIVersion = "unknown-api-version"
	codeMissingKind       = "missing-kind"
	codeUnknownKind       = "unknown-kind"

	codeUnknownValue        = "unknown-value"
	codeNotSupportedYet     = "not-supported-yet"
	codeNotForProfile       = "not-for-profile"
	codeMissingProfile      = "missing-profile"
	codeInvalidProfile      = "invalid-profile"
	codeInvalidProfileValue = "invalid-profile-value"
	codeUnknownProfile      = "unknown-profile"
	codeMissingBase         = CodeMissingBase
	codeInvalidBase         = CodeInvalidBase
	codeTLSRequired         = "tls-required"

	codeMissingName       = "missing-name"
	codeInvalidName       = "invalid-name"
	codeReservedName      = "reserved-name"
	codeNameCollision     = "name-collision"
	codeNameTooLong       = "name-too-long"
	codeInvalidNamespace  = "invalid-namespace"
	codeReservedNamespace = "reserved-namespace"

	codeMissingImage         = "missing-image"
	codeInvalidImage         = "invalid-image"
	codeImageNotPinned       = "image-not-pinned"
	codeMissingStorageSize   = "missing-storage-size"
	codeMissingStorageClass  = "missing-storage-class"
	codeInvalidStorageClass  = "invalid-storage-class"
	codeInvalidPriorityClass = "invalid-priority-class"
	codeInvalidQuantity      = "invalid-quantity"
	codeQuotaOverVolume      = "quota-over-volume"
	codeQuotaFillsVolume     = "quota-fills-volume"
	codeLargeQuota           = "large-quota"
	codeMissingRequests      = "missing-requests"
	codeRequestsOverLimits   = "requests-over-limits"
	codeInvalidComponent     = CodeInvalidComponent
	codeInvalidPatch         = CodeInvalidPatch

	codeMissingDNSZone          = "missing-dns-zone"
	codeInvalidDNSZone          = "invalid-dns-zone"
	codeDNSZoneInClusterDomain  = "zone-in-cluster-domain"
	codeInvalidTTL              = "invalid-ttl"
	codeInvalidPublisher        = "invalid-publisher"
	codeInvalidTSIGKey          = "invalid-tsig-key"
	codeRefusedTSIGAlgorithm    = "refused-tsig-algorithm"
	codeWeakTSIGAlgorithm       = "weak-tsig-algorithm"
	codeInvalidPublisherDNSZone = "publisher-zone"
	codeInvalidReverseZone      = "invalid-reverse-zone"
	codeInvalidAddress          = "invalid-address"
	codeInvalidIP               = "invalid-ip"

	codeMissingDNSServer    = "missing-dns-server"
	codeSeveralDNSServers   = "several-dns-servers"
	codeMissingPodCIDRs     = "missing-pod-cidrs"
	codeInvalidCIDR         = "invalid-cidr"
	codeOverlappingPodCIDRs = "overlapping-pod-cidrs"
	codeDNSServerInPodCIDR  = "dns-server-in-pod-cidrs"
	codeUnknownResource     = "unknown-resource"
	codeInvalidAPIServer    = "invalid-api-server"
	codeInvalidPeer         = "invalid-peer"

	codeInvalidLoadBalancer = "invalid-load-balancer"
	codePublicAddresses     = "public-addresses"
	codeMissingNodeCIDRs    = "missing-node-cidrs"
	codeNotForNetworkMode   = "not-for-network-mode"

	codeInvalidDuration       = "invalid-duration"
	codeInvalidMaxUnavailable = "invalid-max-unavailable"
	codeInvalidCanary         = "invalid-canary"
	codeInvalidWindow         = "invalid-window"
	codeLocalTimeZone         = "local-time-zone"
	codeInvalidCommand        = "invalid-command"
	codeInvalidLeaderRegion   = "invalid-leader-region"
	codeOrderUnknownRegion    = "order-unknown-region"
	codeOrderRepeatsRegion    = "order-repeats-region"
	codeOrderMissesRegion     = "order-misses-region"

	codeNoRegions                 = "no-regions"
	codeNoClusters                = "no-clusters"
	codeOnlyTwoRegions            = "two-regions"
	codeDuplicateRegion           = "duplicate-region"
	codeDuplicateCluster          = "duplicate-cluster"
	codeSameContextAndNamespace   = "duplicate-target"
	codeDuplicateContext          = "duplicate-context"
	codeContextInTwoRegions       = "context-in-two-regions"
	codeMissingReplicas           = "missing-replicas"
	codeInvalidReplicas           = "invalid-replicas"
	codeReplicasAndPools          = "replicas-and-pools"
	codeNoReplicas                = "no-replicas"
	codeTooManyReplicas           = "too-many-replicas"
	codeTooManyClusters           = "too-many-clusters"
	codeInvalidAvailabilityZone   = "invalid-zone"
	codeDuplicateAvailabilityZone = "duplicate-zone"
	codeZoneInTwoRegions          = "zone-in-two-regions"
	codeZonesNotDeclared          = "zones-not-declared"
	codeZonesRequired             = "zones-required"
	codeDuplicateDNSEntry         = "duplicate-dns-server"

	codeModelRequired         = "model-required"
	codeModelMismatch         = "model-mismatch"
	codeInvalidVoters         = "invalid-voters"
	codeVotersMismatch        = "voters-mismatch"
	codeVotersOverReplicas    = "voters-exceed-replicas"
	codeInvalidNonVotingPool  = "invalid-non-voting-pool"
	codePoolsShareQuorum      = "pools-share-quorum"
	codeEvenVoters            = "even-voters"
	codeSurvivalGoalNotMet    = "promise-not-kept"
	codeUpdateGoalNotMet      = "update-promise-not-kept"
	codeSystemRangesLimitGoal = "system-ranges-limit-goal"
	codeUpdatesStopService    = "updates-stop-service"
	codeSurvivalGoalDefaulted = "promise-computed"
	codeNoSurvivalGoal        = "nothing-promised"
)

// Codes of problems that are found while rendering the overlays. Parse cannot find them, because it reads no files.
const (
	CodeMissingBase      = "missing-base"
	CodeInvalidBase      = "invalid-base"
	CodeOverlay          = "overlay"
	CodeInvalidComponent = "invalid-component"
	CodeInvalidPatch     = "invalid-patch"
	CodeNoDataVolume     = "no-data-volume"
	CodeSharedNodes      = "replicas-may-share-nodes"
)

// CodeDoc documents one problem code.
type CodeDoc struct {
	Code     string
	Severity regions.Severity
	Meaning  string // one line
}

// ProblemCodes lists all problem codes, grouped in the order of the documentation.
func ProblemCodes() []CodeDoc {
	var all []CodeDoc
	all = append(all, fileCodeDocs()...)
	all = append(all, profileCodeDocs()...)
	all = append(all, manifestCodeDocs()...)
	all = append(all, crossClusterCodeDocs()...)
	all = append(all, hostNetworkCodeDocs()...)
	all = append(all, connectivityCodeDocs()...)
	all = append(all, settingCodeDocs()...)
	all = append(all, identityCodeDocs()...)
	all = append(all, databaseCodeDocs()...)
	all = append(all, rolloutCodeDocs()...)
	all = append(all, layoutCodeDocs()...)
	all = append(all, survivalCodeDocs()...)
	return append(all, adviceCodeDocs()...)
}

// CodeNoDNSServer is the code of a warning that only `quorate validate` gives, and of the plan's refusal.
const CodeNoDNSServer = "no-authority"

func adviceCodeDocs() []CodeDoc {
	return []CodeDoc{
		{
			CodeNoDNSServer, regions.SeverityWarning,
			"no [DNS server](../guides/dns.md) is configured, so plans are refused except in a sandbox",
		},
	}
}

// CodeDocumentsIgnored is the code of the warning about a component or patch file that kustomize reads only in part.
const CodeDocumentsIgnored = "documents-ignored"

func fileCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeFileTooLarge, regions.SeverityError, "the topology is larger than 1 MiB, or a profile.yaml exceeds its limits"},
		{codeEmptyFile, regions.SeverityError, "the file contains no YAML document"},
		{codeNotYAML, regions.SeverityError, "the file is not valid YAML"},
		{codeSeveralDocuments, regions.SeverityError, "the file contains more than one YAML document"},
		{codeTooManyAliases, regions.SeverityError, "the YAML aliases in the file expand to more than 10,000 values or 2 MiB"},
		{codeMergeKey, regions.SeverityError, "YAML merge keys (<<) are not supported"},
		{codeDuplicateKey, regions.SeverityError, "a key appears twice in the same mapping"},
		{codeUnknownField, regions.SeverityError, "the file has an unknown field"},
		{codeWrongType, regions.SeverityError, "a value has the wrong type for its field"},
		{codeMissingAPIVersion, regions.SeverityError, "apiVersion is missing"},
		{codeUnknownAPIVersion, regions.SeverityError, "this version of quorate does not support the apiVersion"},
		{codeMissingKind, regions.SeverityError, "the field \"kind\" is missing"},
		{codeUnknownKind, regions.SeverityError, "the field \"kind\" is not set to \"Topology\""},
	}
}

func profileCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeUnknownValue, regions.SeverityError, "a value is not one of the field's allowed values"},
		{codeNotSupportedYet, regions.SeverityError, "a field has a value that this version of quorate does not support yet"},
		{codeNotForProfile, regions.SeverityError, "a field is not supported by the selected profile"},
		{codeMissingProfile, regions.SeverityError, "spec.profile is missing"},
		{codeUnknownProfile, regions.SeverityError, "spec.profile is neither a built-in profile nor a directory with a profile.yaml"},
		{
			codeInvalidProfile, regions.SeverityError,
			"the directory in spec.profile is absolute, remote, unreadable or outside the git work tree",
		},
		{
			codeInvalidProfileValue, regions.SeverityError,
			"a key of a profile.yaml is missing, has an invalid value, or requires another key",
		},
		{
			profiles.CodeCommandFault, regions.SeverityWarning,
			"a command of a profile.yaml cannot work as written, such as a pipe without a shell",
		},
		{profiles.CodeColumnFault, regions.SeverityWarning, "a profile.yaml names a column that the command's output cannot have"},
		{
			codeMissingBase, regions.SeverityError,
			"the directory in spec.base does not exist, or spec.base is missing. Profile \"generic\" " +
				"requires spec.base",
		},
		{codeInvalidBase, regions.SeverityError, "spec.base is not a relative path to a local directory"},
		{CodeOverlay, regions.SeverityError, "a kustomize overlay cannot be rendered or built from the profile or from spec.base"},
		{
			codeInvalidComponent, regions.SeverityError,
			"an entry in \"components\" is listed twice, or is not a kustomize component in the " +
				"topology's Git work tree",
		},
		{
			codeInvalidPatch, regions.SeverityError,
			"an entry in \"patches\" is not a valid kustomize patch, points to a missing file, or changes " +
				"nothing",
		},
		{
			CodeNoDataVolume, regions.SeverityWarning,
			"a StatefulSet in your own manifests has no persistent volume, so a replica loses its data " +
				"when its pod is recreated",
		},
		{
			CodeSharedNodes, regions.SeverityWarning,
			"several replicas of a StatefulSet in your own manifests can be scheduled on the same node " +
				"and fail together",
		},
		{codeTLSRequired, regions.SeverityError, "tls.mode is missing. It is required when you use your own manifests (spec.base) with a " +
			"database profile"},
		{CodeDocumentsIgnored, regions.SeverityWarning, "a component or patch file is in UTF-16, so only its first YAML document is read"},
		{regions.CodeTrustedNotCA, regions.SeverityWarning, "a certificate in tls.alsoTrust is not a CA certificate"},
		{regions.CodeTrustedExpired, regions.SeverityWarning, "a certificate in tls.alsoTrust has expired"},
		{regions.CodeTrustedNotYetValid, regions.SeverityWarning, "a certificate in tls.alsoTrust is not valid yet"},
		{
			codeInvalidPeer, regions.SeverityError,
			"a networkPolicy entry is invalid. It must either select pods (by namespace or labels) or " +
				"specify a CIDR range",
		},
	}
}
