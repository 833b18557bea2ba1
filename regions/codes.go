package regions

//go:generate go run quorate.dev/quorate/cmd/internal/problemsgen ../docs/reference/problems.md

// The codes of problems. They are stable, since scripts match them. Codes explains each.
const (
	codeTooLarge         = "too-large"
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

	codeUnknownValue    = "unknown-value"
	codeNotSupportedYet = "not-supported-yet"
	codeNotForProfile   = "not-for-profile"
	codeMissingProfile  = "missing-profile"
	codeUnknownProfile  = "unknown-profile"
	codeMissingBase     = CodeMissingBase
	codeInvalidBase     = CodeInvalidBase
	codeTLSRequired     = "tls-required"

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

	codeMissingDNSZone     = "missing-dns-zone"
	codeInvalidDNSZone     = "invalid-dns-zone"
	codeZoneInClusterNames = "zone-in-cluster-domain"
	codeInvalidTTL         = "invalid-ttl"
	codeInvalidPublisher   = "invalid-publisher"
	codeInvalidKey         = "invalid-tsig-key"
	codeRefusedAlgorithm   = "refused-tsig-algorithm"
	codeWeakAlgorithm      = "weak-tsig-algorithm"
	codePublisherZone      = "publisher-zone"
	codeInvalidReverseZone = "invalid-reverse-zone"
	codeInvalidAddress     = "invalid-address"
	codeInvalidIP          = "invalid-ip"

	codeMissingDNSServer    = "missing-dns-server"
	codeSeveralDNSServers   = "several-dns-servers"
	codeMissingPodCIDRs     = "missing-pod-cidrs"
	codeInvalidCIDR         = "invalid-cidr"
	codeOverlappingPodCIDRs = "overlapping-pod-cidrs"
	codeDNSServerInPodCIDR  = "dns-server-in-pod-cidrs"
	codeUnknownResource     = "unknown-resource"
	codeInvalidAPIServer    = "invalid-api-server"
	codeInvalidPeer         = "invalid-peer"

	codeInvalidDuration       = "invalid-duration"
	codeInvalidMaxUnavailable = "invalid-max-unavailable"
	codeInvalidCanary         = "invalid-canary"
	codeInvalidWindow         = "invalid-window"
	codeLocalTimeZone         = "local-time-zone"
	codeInvalidCommand        = "invalid-command"
	codeOrderUnknownRegion    = "order-unknown-region"
	codeOrderRepeatsRegion    = "order-repeats-region"
	codeOrderMissesRegion     = "order-misses-region"

	codeNoRegions           = "no-regions"
	codeNoClusters          = "no-clusters"
	codeTwoRegions          = "two-regions"
	codeDuplicateRegion     = "duplicate-region"
	codeDuplicateCluster    = "duplicate-cluster"
	codeDuplicateTarget     = "duplicate-target"
	codeDuplicateContext    = "duplicate-context"
	codeContextInTwoRegions = "context-in-two-regions"
	codeMissingReplicas     = "missing-replicas"
	codeInvalidReplicas     = "invalid-replicas"
	codeReplicasAndPools    = "replicas-and-pools"
	codeNoReplicas          = "no-replicas"
	codeTooManyReplicas     = "too-many-replicas"
	codeTooManyClusters     = "too-many-clusters"
	codeInvalidZone         = "invalid-zone"
	codeDuplicateZone       = "duplicate-zone"
	codeZoneInTwoRegions    = "zone-in-two-regions"
	codeZonesNotDeclared    = "zones-not-declared"
	codeZonesRequired       = "zones-required"
	codeDuplicateDNSEntry   = "duplicate-dns-server"

	codeModelRequired        = "model-required"
	codeModelMismatch        = "model-mismatch"
	codeInvalidVoters        = "invalid-voters"
	codeVotersMismatch       = "voters-mismatch"
	codeVotersOverReplicas   = "voters-exceed-replicas"
	codeEvenVoters           = "even-voters"
	codePromiseNotKept       = "promise-not-kept"
	codeUpdatePromiseNotKept = "update-promise-not-kept"
	codeMaxUnavailableQuorum = "max-unavailable-breaks-quorum"
	codeUpdatesStopService   = "updates-stop-service"
	codePromiseComputed      = "promise-computed"
	codeNothingPromised      = "nothing-promised"
)

// The codes of problems that Parse cannot see, since it reads no disk. They come from code that renders the overlays.
const (
	CodeMissingBase      = "missing-base"
	CodeInvalidBase      = "invalid-base"
	CodeOverlay          = "overlay"
	CodeInvalidComponent = "invalid-component"
	CodeInvalidPatch     = "invalid-patch"
	CodeNoDataVolume     = "no-data-volume"
	CodeSharedNodes      = "replicas-may-share-nodes"
)

// CodeDoc explains one code of a Problem.
type CodeDoc struct {
	Code     string
	Severity Severity
	Meaning  string // one line
}

// Codes lists every code of the problems of a topology, by group, in the order of the documentation.
func Codes() []CodeDoc {
	var all []CodeDoc
	all = append(all, fileCodes()...)
	all = append(all, profileCodes()...)
	all = append(all, manifestCodes()...)
	all = append(all, settingCodes()...)
	all = append(all, runCodes()...)
	all = append(all, layoutCodes()...)
	return append(all, promiseCodes()...)
}

// CodeDocumentsIgnored is the code of the warning about a component or patch file that kustomize reads only in part.
const CodeDocumentsIgnored = "documents-ignored"

// Codes of the warnings about tls.alsoTrust.
const (
	CodeTrustedNotCA       = "trusted-certificate-not-ca"
	CodeTrustedExpired     = "trusted-certificate-expired"
	CodeTrustedNotYetValid = "trusted-certificate-not-yet-valid"
)

func fileCodes() []CodeDoc {
	return []CodeDoc{
		{codeTooLarge, SeverityError, "the file is larger than 1 MiB"},
		{codeEmptyFile, SeverityError, "the file contains no document"},
		{codeNotYAML, SeverityError, "the file is not YAML"},
		{codeSeveralDocuments, SeverityError, "the file contains more than one YAML document"},
		{codeTooManyAliases, SeverityError, "the file's aliases expand to more than a topology can need"},
		{codeMergeKey, SeverityError, "YAML merge keys (<<) are not read"},
		{codeDuplicateKey, SeverityError, "a key is written twice in one mapping"},
		{codeUnknownField, SeverityError, "a field that a topology does not have"},
		{codeWrongType, SeverityError, "a value of another type than the field's"},
		{codeMissingAPIVersion, SeverityError, "apiVersion is not written"},
		{codeUnknownAPIVersion, SeverityError, "this version of quorate cannot read this apiVersion"},
		{codeMissingKind, SeverityError, "kind is not written"},
		{codeUnknownKind, SeverityError, "kind is not Topology"},
	}
}

func profileCodes() []CodeDoc {
	return []CodeDoc{
		{codeUnknownValue, SeverityError, "the field does not know this value"},
		{codeNotSupportedYet, SeverityError, "a valid value that quorate does not support yet; it is refused, never ignored"},
		{codeNotForProfile, SeverityError, "a field that the chosen profile does not use"},
		{codeMissingProfile, SeverityError, "spec.profile is not written"},
		{codeUnknownProfile, SeverityError, "no built-in profile has this name"},
		{codeMissingBase, SeverityError, "profile generic needs spec.base, or spec.base names a directory that does not exist"},
		{codeInvalidBase, SeverityError, "spec.base is not a relative path to a local directory"},
		{CodeOverlay, SeverityError, "an overlay cannot be made or built from the profile or from the base"},
		{
			codeInvalidComponent, SeverityError, "an entry of components is not a kustomize component below the topology file's " +
				"directory, or is listed twice",
		},
		{codeInvalidPatch, SeverityError, "an entry of patches is not a patch that kustomize takes, has no such file, or changes nothing"},
		{CodeNoDataVolume, SeverityWarning, "a StatefulSet of your own manifests has no volume that outlives its pods, so a replica that " +
			"is replaced has lost its data"},
		{CodeSharedNodes, SeverityWarning, "replicas of a StatefulSet of your own manifests may run on one node, and be lost with it"},
		{codeTLSRequired, SeverityError, "with a base of your own, a profile that knows its database needs tls.mode to be written"},
		{CodeDocumentsIgnored, SeverityWarning, "a component or patch file is in UTF-16, so only its first YAML document is read"},
		{CodeTrustedNotCA, SeverityWarning, "a certificate in tls.alsoTrust is not a CA certificate"},
		{CodeTrustedExpired, SeverityWarning, "a certificate in tls.alsoTrust has expired"},
		{CodeTrustedNotYetValid, SeverityWarning, "a certificate in tls.alsoTrust is not valid yet"},
		{codeInvalidPeer, SeverityError, "an entry of networkPolicy is neither pods of the same cluster nor a range of addresses"},
	}
}
