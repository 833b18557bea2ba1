package regions

// Values of topology fields.
const (
	TLSDisabled                = "disabled"
	LocalityPodLabel           = "podLabel"
	LocalityStatefulSetPerZone = "statefulSetPerZone"
	LocalityNoZone             = "none"

	PodDNSConfig     = "dnsConfig"
	podDNSStubDomain = "stubDomain"
)

// The values of spec.dataChecks.
const (
	DataChecksEnabled  = "enabled"
	DataChecksDisabled = "disabled"
)

func DataCheckModes() []string { return []string{DataChecksEnabled, DataChecksDisabled} }

// The values of spec.logicalReplication.
const logicalEnabled, LogicalDisabled = "enabled", "disabled"

func LogicalReplicationModes() []string { return []string{logicalEnabled, LogicalDisabled} }

// UsesLogicalReplication reports whether spec.logicalReplication is enabled.
func (t *Topology) UsesLogicalReplication() bool { return t.Spec.LogicalReplication == logicalEnabled }

// The values of spec.podSecurity. If it is empty, pods run as the user of their image.
const (
	PodSecurityRestricted = "restricted"
	PodSecurityOpenShift  = "openshift"
)

func PodSecurityModes() []string { return []string{PodSecurityRestricted, PodSecurityOpenShift} }

// The values of spec.tls.handOn.
const (
	CertDistributionEnabled  = "enabled"
	CertDistributionDisabled = "disabled"
)

func CertDistributionModes() []string {
	return []string{CertDistributionEnabled, CertDistributionDisabled}
}

// The values of serve.inCluster.forwarderLimits.
const (
	ForwarderLimitsEnabled  = "enabled"
	ForwarderLimitsDisabled = "disabled"
)

func ForwarderLimitModes() []string { return []string{ForwarderLimitsEnabled, ForwarderLimitsDisabled} }

func TLSModes() []string { return []string{TLSBuiltin, "cert-manager", "secret", TLSDisabled} }
func CertificateRequirements() []string {
	return []string{CertificatesRequired, CertificatesOptional}
}
func PodDNSModes() []string { return []string{PodDNSConfig, podDNSStubDomain} }
func LocalityZoneModes() []string {
	return []string{LocalityPodLabel, LocalityStatefulSetPerZone, LocalityNoZone}
}

func FailureValues() []string {
	return []string{string(FailureNone), string(FailureNode), string(FailureZone), string(FailureRegion)}
}

func QuorumModelValues() []string {
	return []string{string(ModelNone), string(ModelQuorumGroup), string(ModelRanges)}
}
