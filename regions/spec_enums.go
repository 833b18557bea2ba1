package regions

// Values of topology fields.
const (
	TLSDisabled                = "disabled"
	LocalityPodLabel           = "podLabel"
	LocalityStatefulSetPerZone = "statefulSetPerZone"
	LocalityNoZone             = "none"

	PodDNSConfig     = "dnsConfig"
	PodDNSStubDomain = "stubDomain"
)

// The values of spec.dataChecks.
const (
	DataChecksEnabled  = "enabled"
	DataChecksDisabled = "disabled"
)

// The values of spec.logicalReplication.
const (
	LogicalEnabled  = "enabled"
	LogicalDisabled = "disabled"
)

// UsesLogicalReplication reports whether spec.logicalReplication is enabled.
func (t *Topology) UsesLogicalReplication() bool { return t.Spec.LogicalReplication == LogicalEnabled }

// The values of spec.podSecurity. If it is empty, pods run as the user of their image.
const (
	PodSecurityRestricted = "restricted"
	PodSecurityOpenShift  = "openshift"
)

// The values of spec.tls.handOn.
const (
	CertDistributionEnabled  = "enabled"
	CertDistributionDisabled = "disabled"
)

// The values of serve.inCluster.forwarderLimits.
const (
	ForwarderLimitsEnabled  = "enabled"
	ForwarderLimitsDisabled = "disabled"
)
