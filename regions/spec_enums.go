package regions

// Values of topology fields.
const (
	tlsDisabled                = "disabled"
	localityPodLabel           = "podLabel"
	localityStatefulSetPerZone = "statefulSetPerZone"
	localityNoZone             = "none"

	podDNSConfig     = "dnsConfig"
	podDNSStubDomain = "stubDomain"
)

// The values of spec.dataChecks.
const (
	DataChecksEnabled  = "enabled"
	DataChecksDisabled = "disabled"
)

func dataCheckModes() []string { return []string{DataChecksEnabled, DataChecksDisabled} }

// The values of spec.logicalReplication.
const logicalEnabled, logicalDisabled = "enabled", "disabled"

func logicalReplicationModes() []string { return []string{logicalEnabled, logicalDisabled} }

// UsesLogicalReplication reports whether spec.logicalReplication is enabled.
func (t *Topology) UsesLogicalReplication() bool { return t.Spec.LogicalReplication == logicalEnabled }

// The values of spec.podSecurity. If it is empty, pods run as the user of their image.
const (
	PodSecurityRestricted = "restricted"
	PodSecurityOpenShift  = "openshift"
)

func podSecurityModes() []string { return []string{PodSecurityRestricted, PodSecurityOpenShift} }

// The values of spec.tls.handOn.
const (
	CertDistributionEnabled  = "enabled"
	CertDistributionDisabled = "disabled"
)

func certDistributionModes() []string {
	return []string{CertDistributionEnabled, CertDistributionDisabled}
}

// The values of serve.inCluster.forwarderLimits.
const (
	ForwarderLimitsEnabled  = "enabled"
	ForwarderLimitsDisabled = "disabled"
)

func forwarderLimitModes() []string { return []string{ForwarderLimitsEnabled, ForwarderLimitsDisabled} }

func tlsModes() []string { return []string{TLSBuiltin, "cert-manager", "secret", tlsDisabled} }
func certificateRequirements() []string {
	return []string{CertificatesRequired, CertificatesOptional}
}
func podDNSModes() []string { return []string{podDNSConfig, podDNSStubDomain} }
func localityZoneModes() []string {
	return []string{localityPodLabel, localityStatefulSetPerZone, localityNoZone}
}

func failureValues() []string {
	return []string{string(FailureNone), string(FailureNode), string(FailureZone), string(FailureRegion)}
}

func quorumModelValues() []string {
	return []string{string(ModelNone), string(ModelQuorumGroup), string(ModelRanges)}
}
