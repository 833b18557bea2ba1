package regions

// Values of topology fields.
const (
	profileGeneric = "generic" // for any database, with the user's own manifests

	networkFlat    = "flat"
	tlsDisabled    = "disabled"
	zoneByPodLabel = "podLabel"
	zoneBySet      = "statefulSetPerZone"
	zoneNone       = "none"

	podDNSConfig     = "dnsConfig"
	podDNSStubDomain = "stubDomain"
)

// The values of spec.dataChecks.
const (
	DataChecksEnabled  = "enabled"
	DataChecksDisabled = "disabled"
)

func dataCheckModes() []string { return []string{DataChecksEnabled, DataChecksDisabled} }

// The values of spec.podSecurity. If it is empty, pods run as the user of their image.
const (
	PodSecurityRestricted = "restricted"
	PodSecurityOpenShift  = "openshift"
)

func podSecurityModes() []string { return []string{PodSecurityRestricted, PodSecurityOpenShift} }

// The values of spec.tls.handOn.
const (
	HandOnEnabled  = "enabled"
	HandOnDisabled = "disabled"
)

func handOnModes() []string { return []string{HandOnEnabled, HandOnDisabled} }

// The values of serve.inCluster.forwarderLimits.
const (
	ForwarderLimitsEnabled  = "enabled"
	ForwarderLimitsDisabled = "disabled"
)

func forwarderLimits() []string { return []string{ForwarderLimitsEnabled, ForwarderLimitsDisabled} }

func networkModes() []string {
	return []string{networkFlat, "hostNetwork", "loadBalancer", "mcs", "cilium", "istio"}
}
func tlsModes() []string { return []string{TLSBuiltin, "cert-manager", "secret", tlsDisabled} }
func certificateNeeds() []string {
	return []string{CertificatesRequired, CertificatesOptional}
}
func podDNSModes() []string { return []string{podDNSConfig, podDNSStubDomain} }
func zoneSources() []string { return []string{zoneByPodLabel, zoneBySet, zoneNone} }

func failureValues() []string {
	return []string{string(FailureNone), string(FailureNode), string(FailureZone), string(FailureRegion)}
}

func modelValues() []string {
	return []string{string(ModelNone), string(ModelQuorumGroup), string(ModelRanges)}
}
