package regions

import "quorate.dev/quorate/internal/profiles"

//go:generate go run quorate.dev/quorate/cmd/devtools/problemsgen ../docs/reference/problems.md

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
	codeMaxUnavailableQuorum  = "max-unavailable-breaks-quorum"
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
	Severity Severity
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
		{CodeNoDNSServer, SeverityWarning, "no [DNS server](../guides/dns.md) is configured, so plans are refused except in a sandbox"},
	}
}

// CodeDocumentsIgnored is the code of the warning about a component or patch file that kustomize reads only in part.
const CodeDocumentsIgnored = "documents-ignored"

// Codes of the warnings about tls.alsoTrust.
const (
	CodeTrustedNotCA       = "trusted-certificate-not-ca"
	CodeTrustedExpired     = "trusted-certificate-expired"
	CodeTrustedNotYetValid = "trusted-certificate-not-yet-valid"
)

func fileCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeFileTooLarge, SeverityError, "the topology is larger than 1 MiB, or a profile.yaml exceeds its limits"},
		{codeEmptyFile, SeverityError, "the file contains no YAML document"},
		{codeNotYAML, SeverityError, "the file is not valid YAML"},
		{codeSeveralDocuments, SeverityError, "the file contains more than one YAML document"},
		{codeTooManyAliases, SeverityError, "the YAML aliases in the file expand to more than 10,000 values or 2 MiB"},
		{codeMergeKey, SeverityError, "YAML merge keys (<<) are not supported"},
		{codeDuplicateKey, SeverityError, "a key appears twice in the same mapping"},
		{codeUnknownField, SeverityError, "the file has an unknown field"},
		{codeWrongType, SeverityError, "a value has the wrong type for its field"},
		{codeMissingAPIVersion, SeverityError, "apiVersion is missing"},
		{codeUnknownAPIVersion, SeverityError, "this version of quorate does not support the apiVersion"},
		{codeMissingKind, SeverityError, "the field \"kind\" is missing"},
		{codeUnknownKind, SeverityError, "the field \"kind\" is not set to \"Topology\""},
	}
}

func profileCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeUnknownValue, SeverityError, "a value is not one of the field's allowed values"},
		{codeNotSupportedYet, SeverityError, "a field has a value that this version of quorate does not support yet"},
		{codeNotForProfile, SeverityError, "a field is not supported by the selected profile"},
		{codeMissingProfile, SeverityError, "spec.profile is missing"},
		{codeUnknownProfile, SeverityError, "spec.profile is neither a built-in profile nor a directory with a profile.yaml"},
		{codeInvalidProfile, SeverityError, "the directory in spec.profile is absolute, remote, unreadable or outside the git work tree"},
		{codeInvalidProfileValue, SeverityError, "a key of a profile.yaml is missing, has an invalid value, or requires another key"},
		{profiles.CodeCommandFault, SeverityWarning, "a command of a profile.yaml cannot work as written, such as a pipe without a shell"},
		{profiles.CodeColumnFault, SeverityWarning, "a profile.yaml names a column that the command's output cannot have"},
		{codeMissingBase, SeverityError, "the directory in spec.base does not exist, or spec.base is missing. Profile \"generic\" " +
			"requires spec.base"},
		{codeInvalidBase, SeverityError, "spec.base is not a relative path to a local directory"},
		{CodeOverlay, SeverityError, "a kustomize overlay cannot be rendered or built from the profile or from spec.base"},
		{
			codeInvalidComponent, SeverityError, "an entry in \"components\" is listed twice, or is not a kustomize component under the " +
				"topology file's directory",
		},
		{codeInvalidPatch, SeverityError, "an entry in \"patches\" is not a valid kustomize patch, points to a missing file, or changes " +
			"nothing"},
		{CodeNoDataVolume, SeverityWarning, "a StatefulSet in your own manifests has no persistent volume, so a replica loses its data " +
			"when its pod is recreated"},
		{CodeSharedNodes, SeverityWarning, "several replicas of a StatefulSet in your own manifests can be scheduled on the same node " +
			"and fail together"},
		{codeTLSRequired, SeverityError, "tls.mode is missing. It is required when you use your own manifests (spec.base) with a " +
			"database profile"},
		{CodeDocumentsIgnored, SeverityWarning, "a component or patch file is in UTF-16, so only its first YAML document is read"},
		{CodeTrustedNotCA, SeverityWarning, "a certificate in tls.alsoTrust is not a CA certificate"},
		{CodeTrustedExpired, SeverityWarning, "a certificate in tls.alsoTrust has expired"},
		{CodeTrustedNotYetValid, SeverityWarning, "a certificate in tls.alsoTrust is not valid yet"},
		{codeInvalidPeer, SeverityError, "a networkPolicy entry is invalid. It must either select pods (by namespace or labels) or " +
			"specify a CIDR range"},
	}
}
