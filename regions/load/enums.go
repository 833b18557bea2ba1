package load

import (
	"maps"
	"slices"
	_ "time/tzdata"

	"quorate.dev/quorate/regions"
)

func identityModes() []string { return []string{regions.IdentityEnabled, regions.IdentityDisabled} }

func loadBalancerPresetNames() []string {
	return slices.Sorted(maps.Keys(regions.LoadBalancerPresets()))
}

func membershipModes() []string { return []string{regions.MembershipStatic, regions.MembershipDynamic} }

func scaleInProtectionModes() []string {
	return []string{regions.ScaleInProtectionEnabled, regions.ScaleInProtectionDisabled}
}

func regionExpansionModes() []string {
	return []string{regions.RegionExpansionEnabled, regions.RegionExpansionDisabled}
}

func dataCheckModes() []string {
	return []string{regions.DataChecksEnabled, regions.DataChecksDisabled}
}

func logicalReplicationModes() []string {
	return []string{regions.LogicalEnabled, regions.LogicalDisabled}
}

func podSecurityModes() []string {
	return []string{regions.PodSecurityRestricted, regions.PodSecurityOpenShift}
}

func certDistributionModes() []string {
	return []string{regions.CertDistributionEnabled, regions.CertDistributionDisabled}
}

func forwarderLimitModes() []string {
	return []string{regions.ForwarderLimitsEnabled, regions.ForwarderLimitsDisabled}
}

func tlsModes() []string {
	return []string{regions.TLSBuiltin, "cert-manager", "secret", regions.TLSDisabled}
}

func certificateRequirements() []string {
	return []string{regions.CertificatesRequired, regions.CertificatesOptional}
}

func podDNSModes() []string { return []string{regions.PodDNSConfig, regions.PodDNSStubDomain} }

func localityZoneModes() []string {
	return []string{regions.LocalityPodLabel, regions.LocalityStatefulSetPerZone, regions.LocalityNoZone}
}

func failureValues() []string {
	return []string{string(regions.FailureNone), string(regions.FailureNode), string(regions.FailureZone), string(regions.FailureRegion)}
}

func quorumModelValues() []string {
	return []string{string(regions.ModelNone), string(regions.ModelQuorumGroup), string(regions.ModelRanges)}
}

func webhookFailurePolicies() []string { return []string{"Ignore", "Fail"} }

func networkModes() []string {
	return []string{regions.NetworkFlat, regions.NetworkLoadBalancer, regions.NetworkHost}
}

func publicAddressModes() []string {
	return []string{regions.PublicAddressesRefused, regions.PublicAddressesAllowed}
}

func nodePortModes() []string { return []string{regions.NodePortsEnabled, regions.NodePortsDisabled} }

func onFailureModes() []string { return []string{regions.OnFailureStop, regions.OnFailureRollback} }
