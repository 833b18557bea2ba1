package regions

import "fmt"

// CodeFractionalSize is the code of both the warning and the refusal for a size that is not a whole number of bytes.
const CodeFractionalSize = "fractional-size"

func settingCodes() []CodeDoc {
	return []CodeDoc{
		{codeMissingName, SeverityError, "a required name is missing"},
		{codeInvalidName, SeverityError, "a name is not a DNS label (RFC 1123; RFC 1035 for metadata.name)"},
		{codeReservedName, SeverityError, "a region or cluster name starts with a prefix that is reserved for quorate's own DNS records " +
			"(join-, ns, _)"},
		{codeNameCollision, SeverityError, "a region and a cluster have the same name, so their DNS names would collide"},
		{codeNameTooLong, SeverityError, "a StatefulSet, pod or replica name is longer than Kubernetes or DNS allows"},
		{codeInvalidNamespace, SeverityError, "a namespace name is not a DNS label"},
		{codeReservedNamespace, SeverityError, "a namespace name starts with kube-, which is reserved for Kubernetes system namespaces"},
		{codeMissingImage, SeverityError, "a required image is missing: spec.image, or an image of the in-cluster DNS server"},
		{codeInvalidImage, SeverityError, "a value is not a valid image reference"},
		{codeImageNotPinned, SeverityWarning, "an image has no tag or uses the tag \"latest\", so the version that runs depends on when " +
			"the image is pulled"},
		{codeMissingStorageSize, SeverityError, "storage.size is missing, and the profile requires it"},
		{codeMissingStorageClass, SeverityError, "storage.className is missing; the profile requires it because the default " +
			"StorageClass can change or differ between clusters"},
		{codeInvalidPriorityClass, SeverityError, "priorityClassName is not a valid PriorityClass name"},
		{codeInvalidStorageClass, SeverityError, "storage.className is not a valid StorageClass name"},
		{codeInvalidQuantity, SeverityError, "a value is not a positive Kubernetes quantity, or has an implausible unit, such as 512m " +
			"(half a byte) of memory"},
		{CodeFractionalSize, SeverityWarning, "a volume size or dataQuota is not a whole number of bytes, such as 1.6Ti; a plan that " +
			"introduces it is refused"},
		{codeQuotaOverVolume, SeverityError, "dataQuota is larger than the volume size in at least one cluster"},
		{codeQuotaFillsVolume, SeverityWarning, "when the data reaches dataQuota, the volume has no space left for the database's other " +
			"files"},
		{codeLargeQuota, SeverityWarning, "dataQuota is larger than the maximum that the database vendor recommends"},
		{codeMissingRequests, SeverityWarning, "the database has no cpu request or no memory request, so that resource is not reserved " +
			"for it"},
		{codeRequestsOverLimits, SeverityError, "a resource request is larger than its limit"},
		{codeMissingDNSZone, SeverityError, "dns.zone is required but missing"},
		{codeInvalidDNSZone, SeverityError, "dns.zone is not a lower-case DNS name without a trailing dot, or would shadow the DNS " +
			"names of all Services in a cluster"},
		{codeZoneInClusterNames, SeverityWarning, "dns.zone is inside a cluster domain, for which the cluster's own DNS is authoritative"},
		{codeInvalidTTL, SeverityError, "dns.ttl is not a whole number of seconds from 1s to 1h"},
		{codeInvalidPublisher, SeverityError, "a dns.publish entry does not set exactly one publisher (serve or rfc2136), duplicates " +
			"another entry, or lacks a required field"},
		{codeInvalidKey, SeverityError, "an rfc2136 TSIG key has a missing or invalid name, or its secret is not read from exactly one " +
			"valid file or environment variable"},
		{codeRefusedAlgorithm, SeverityError, "the TSIG algorithm hmac-md5 is insecure and not allowed (RFC 8945 section 6)"},
		{codeWeakAlgorithm, SeverityWarning, "the TSIG algorithm hmac-sha1 is no longer recommended (RFC 8945 section 6)"},
		{codePublisherZone, SeverityError, "rfc2136.zone is neither dns.zone nor one of its parent zones"},
		{codeInvalidReverseZone, SeverityError, "a reverse DNS zone is not under in-addr.arpa or ip6.arpa, is classless, or is listed " +
			"twice"},
		{codeInvalidAddress, SeverityError, "an address is not in host:port format"},
		{codeInvalidIP, SeverityError, "a dnsServers entry is not an IP address"},
		{codeDuplicateDNSEntry, SeverityError, "a dnsServers entry is listed twice"},
		{codeMissingDNSServer, SeverityError, "the in-cluster DNS server is enabled, but a cluster has no dnsServers address for it"},
		{codeSeveralDNSServers, SeverityError, "the in-cluster DNS server is enabled, and a cluster has two dnsServers addresses of the " +
			"same IP family"},
		{codeMissingPodCIDRs, SeverityError, "a cluster has no podCIDRs, which the in-cluster DNS server and networkPolicy require"},
		{codeInvalidCIDR, SeverityError, "a value is not a valid CIDR range, such as 10.1.0.0/16"},
		{codeOverlappingPodCIDRs, SeverityError, "two pod CIDR ranges overlap, which a flat network cannot route"},
		{codeDNSServerInPodCIDR, SeverityError, "a dnsServers address is in the cluster's pod CIDR range, so it cannot be a Service " +
			"ClusterIP"},
		{codeUnknownResource, SeverityError, "a request or limit names a resource that Kubernetes does not define"},
		{codeInvalidAPIServer, SeverityError, "apiServer is not an https URL with only a host and a port"},
	}
}

// runCodes are about the order and the pace of runs.
func runCodes() []CodeDoc {
	return []CodeDoc{
		{codeInvalidDuration, SeverityError, "a value is not a Go duration, or is outside the allowed range"},
		{codeInvalidMaxUnavailable, SeverityError, "rollout.maxUnavailable is less than 1"},
		{codeInvalidCanary, SeverityError, "rollout.canary.replicas is negative or exceeds the total number of replicas"},
		{codeInvalidWindow, SeverityError, "a rollout.windows entry has an invalid time of day or an unknown time zone"},
		{codeLocalTimeZone, SeverityWarning, "a rollout.windows entry uses the time zone \"Local\", which depends on the machine that " +
			"runs quorate"},
		{codeInvalidCommand, SeverityError, "rollout.backupCommand does not specify a program"},
		{codeOrderUnknownRegion, SeverityError, "rollout.order or rollout.approve lists a region that is not in the topology"},
		{codeOrderRepeatsRegion, SeverityError, "rollout.order lists a region twice"},
		{codeOrderMissesRegion, SeverityError, "rollout.order omits a region"},
	}
}

func layoutCodes() []CodeDoc {
	return []CodeDoc{
		{codeNoRegions, SeverityError, "the topology has no regions"},
		{codeNoClusters, SeverityError, "a region has no clusters"},
		{codeTwoRegions, SeverityNote, "with two regions, losing either one leaves no majority for the deployment lock"},
		{codeDuplicateRegion, SeverityError, "two regions have the same name"},
		{codeDuplicateCluster, SeverityError, "two clusters have the same name"},
		{codeDuplicateTarget, SeverityError, "two clusters use the same kubeconfig context and namespace"},
		{codeDuplicateContext, SeverityWarning, "two clusters in a region are different namespaces of the same Kubernetes cluster, so " +
			"their replicas may share nodes"},
		{codeContextInTwoRegions, SeverityError, "the same kubeconfig context is used in two regions, so both regions would fail together"},
		{codeMissingReplicas, SeverityError, "a cluster sets neither replicas nor pools"},
		{codeInvalidReplicas, SeverityError, "a replica count is negative or greater than 1000"},
		{codeReplicasAndPools, SeverityError, "a cluster sets both replicas and pools"},
		{codeNoReplicas, SeverityError, "the topology has no replicas"},
		{codeTooManyClusters, SeverityError, fmt.Sprintf("the topology has more than %d clusters", maxClusters)},
		{codeTooManyReplicas, SeverityError, fmt.Sprintf("the topology has more than %d replicas in total", maxTotalReplicas)},
		{codeInvalidZone, SeverityError, "an availability zone is empty, is not a valid Kubernetes label value, or cannot be used in " +
			"the name of its StatefulSet"},
		{codeDuplicateZone, SeverityError, "a cluster lists an availability zone twice"},
		{codeZoneInTwoRegions, SeverityError, "an availability zone is listed in two regions, although its name shows that it belongs " +
			"to only one of them"},
		{codeZonesNotDeclared, SeverityWarning, "a cluster lists no availability zones, so its whole region counts as one zone"},
		{codeZonesRequired, SeverityError, "a cluster lists no availability zones, but locality.zone requires one StatefulSet per zone"},
	}
}

func promiseCodes() []CodeDoc {
	return []CodeDoc{
		{codeModelRequired, SeverityError, "a survival goal is set, but survive.model is not, so fault tolerance cannot be computed"},
		{codeModelMismatch, SeverityError, "survive.model differs from the profile's model"},
		{codeInvalidVoters, SeverityError, "survive.voters is less than 1, or is an even number while survive.model is \"ranges\""},
		{codeVotersMismatch, SeverityError, "survive.voters differs from the number of replicas, although every replica votes when " +
			"survive.model is \"quorum-group\""},
		{codeVotersOverReplicas, SeverityError, "survive.voters exceeds the total number of replicas"},
		{codeEvenVoters, SeverityWarning, "the quorum group has an even number of members, so the last member adds no fault tolerance"},
		{codePromiseNotKept, SeverityError, "the layout does not meet the survival goal in survive.failure"},
		{codeUpdatePromiseNotKept, SeverityError, "the layout does not meet the survival goal in survive.whileUpdating with " +
			"maxUnavailable replicas down"},
		{codeMaxUnavailableQuorum, SeverityError, "the database loses quorum with maxUnavailable replicas down"},
		{codeUpdatesStopService, SeverityWarning, "the database loses quorum when one replica restarts, so every update would be refused"},
		{codePromiseComputed, SeverityNote, "a survival goal is not set, so quorate computed it from the layout"},
		{codeNothingPromised, SeverityNote, "survive.model is not set, so no survival goal is enforced"},
	}
}
