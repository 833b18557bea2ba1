package regions

import "fmt"

// CodeFractionalSize is the code of both the warning and the refusal for a size that is not a whole number of bytes.
const CodeFractionalSize = "fractional-size"

func settingCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeMissingName, SeverityError, "a required name is missing"},
		{codeInvalidName, SeverityError, "a name is not a DNS label (RFC 1123; RFC 1035 for metadata.name)"},
		{codeReservedName, SeverityError, "a region or cluster name starts with a prefix that is reserved for quorate's own DNS records " +
			"(join-, ns, _)"},
		{codeNameCollision, SeverityError, "a region and a cluster have the same name, so their DNS names would collide"},
		{codeNameTooLong, SeverityError, "a StatefulSet, pod or replica name is longer than Kubernetes or DNS allows, or tls.hostNames " +
			"exceeds 90 KiB"},
		{codeInvalidNamespace, SeverityError, "a namespace name is not a DNS label"},
		{codeReservedNamespace, SeverityError, "a namespace name starts with kube-, which is reserved for Kubernetes system namespaces"},
		{codeMissingImage, SeverityError, "spec.image or an image of the in-cluster DNS server is missing"},
		{codeInvalidImage, SeverityError, "a value is not a valid image reference"},
		{codeImageNotPinned, SeverityWarning, "an image has no tag or uses the tag \"latest\", so the version that runs depends on when " +
			"the image is pulled"},
		{codeMissingStorageSize, SeverityError, "storage.size is missing, and the profile requires it"},
		{codeMissingStorageClass, SeverityError, "storage.className is missing. It must be set explicitly, because the default " +
			"StorageClass can change or differ between clusters"},
		{codeInvalidPriorityClass, SeverityError, "priorityClassName is not a valid PriorityClass name"},
		{codeInvalidStorageClass, SeverityError, "storage.className is not a valid StorageClass name"},
		{codeInvalidQuantity, SeverityError, "a value is not a positive Kubernetes quantity, or has an implausible unit, such as 512m " +
			"(half a byte) of memory"},
		{CodeFractionalSize, SeverityWarning, "a volume size or dataQuota is not a whole number of bytes (for example, 1.6Ti). quorate " +
			"refuses a plan that sets such a value"},
		{codeQuotaOverVolume, SeverityError, "dataQuota is larger than the volume size in at least one cluster"},
		{codeQuotaFillsVolume, SeverityWarning, "the volumes are too small to hold both dataQuota and the database's other files"},
		{codeLargeQuota, SeverityWarning, "dataQuota is larger than the maximum that the database vendor recommends"},
		{codeMissingRequests, SeverityWarning, "the database container has no CPU request or no memory request, so it can be starved on " +
			"a busy node"},
		{codeRequestsOverLimits, SeverityError, "a resource request is larger than its limit"},
		{codeMissingDNSZone, SeverityError, "dns.zone is required but missing"},
		{codeInvalidDNSZone, SeverityError, "dns.zone is invalid. It must be a lower-case DNS name without a trailing dot, and must not " +
			"hide a cluster's Service DNS names"},
		{codeDNSZoneInClusterDomain, SeverityWarning, "dns.zone is inside a cluster domain, for which the cluster's own DNS is " +
			"authoritative"},
		{codeInvalidTTL, SeverityError, "dns.ttl is not a whole number of seconds from 1s to 1h"},
		{codeInvalidPublisher, SeverityError, "a dns.publish entry is incomplete or a duplicate. Each entry must set exactly one of " +
			"\"serve\" and \"rfc2136\""},
		{codeInvalidTSIGKey, SeverityError, "an rfc2136 TSIG key is misconfigured. It needs a valid name, and either a file or an " +
			"environment variable that holds its secret"},
		{codeRefusedTSIGAlgorithm, SeverityError, "the TSIG algorithm hmac-md5 is insecure and not allowed (RFC 8945 section 6)"},
		{codeWeakTSIGAlgorithm, SeverityWarning, "the TSIG algorithm hmac-sha1 is no longer recommended (RFC 8945 section 6)"},
		{codeInvalidPublisherDNSZone, SeverityError, "rfc2136.zone must be the same as dns.zone, or a parent zone of dns.zone"},
		{codeInvalidReverseZone, SeverityError, "a reverse DNS zone is listed twice, is classless (RFC 2317), or does not end in " +
			"in-addr.arpa or ip6.arpa"},
		{codeInvalidAddress, SeverityError, "an address is not in host:port format"},
		{codeInvalidIP, SeverityError, "a dnsServers entry is not an IP address"},
		{codeDuplicateDNSEntry, SeverityError, "a dnsServers entry is listed twice"},
		{codeMissingDNSServer, SeverityError, "a cluster has no dnsServers address, which the in-cluster DNS server requires"},
		{codeSeveralDNSServers, SeverityError, "a cluster has two dnsServers addresses of the same IP family. The in-cluster DNS server " +
			"can have only one per family"},
		{codeMissingPodCIDRs, SeverityError, "a cluster has no podCIDRs, which the in-cluster DNS server and networkPolicy require"},
		{codeInvalidCIDR, SeverityError, "a value is not a valid CIDR range, such as 10.1.0.0/16"},
		{codeOverlappingPodCIDRs, SeverityError, "two pod CIDR ranges overlap. In a flat network, pod IPs must be unique across all " +
			"clusters"},
		{codeInvalidLoadBalancer, SeverityError, "the loadBalancer settings are missing or invalid"},
		{codePublicAddresses, SeverityError, "the topology could expose the replicas at public addresses without allowing it, or while " +
			"they accept connections without TLS"},
		{codeMissingNodeCIDRs, SeverityError, "a cluster has no nodeCIDRs, which the in-cluster DNS server requires in host-network mode"},
		{codeNotForNetworkMode, SeverityError, "a field cannot be used with this network.mode"},
		{codeDNSServerInPodCIDR, SeverityError, "a dnsServers address is in the cluster's pod CIDR range, so it cannot be a Service " +
			"ClusterIP"},
		{codeUnknownResource, SeverityError, "a request or limit names a resource that Kubernetes does not define"},
		{codeInvalidAPIServer, SeverityError, "apiServer is not a URL of the form https://host:port"},
	}
}

func rolloutCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeInvalidDuration, SeverityError, "a value is not a Go duration, or is outside the allowed range"},
		{codeInvalidMaxUnavailable, SeverityError, "rollout.maxUnavailable is less than 1"},
		{codeInvalidCanary, SeverityError, "rollout.canary.replicas is negative or exceeds the total number of replicas"},
		{codeInvalidWindow, SeverityError, "a rollout.windows entry has an invalid time of day or an unknown time zone"},
		{codeLocalTimeZone, SeverityWarning, "a rollout.windows entry uses the time zone \"Local\", which depends on the machine that " +
			"runs quorate"},
		{codeInvalidCommand, SeverityError, "rollout.backupCommand does not specify a program"},
		{codeInvalidLeaderRegion, SeverityError, "preferredLeaderRegions lists a region twice, or one that has no member"},
		{codeOrderUnknownRegion, SeverityError, "rollout.order or rollout.approve lists a region that is not in the topology"},
		{codeOrderRepeatsRegion, SeverityError, "rollout.order lists a region twice"},
		{codeOrderMissesRegion, SeverityError, "rollout.order omits a region"},
	}
}

func layoutCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeNoRegions, SeverityError, "the topology has no regions"},
		{codeNoClusters, SeverityError, "a region has no clusters"},
		{codeOnlyTwoRegions, SeverityNote, "the topology has only two regions. If either region fails, quorate cannot acquire its lock, " +
			"which needs a majority of regions"},
		{codeDuplicateRegion, SeverityError, "two regions have the same name"},
		{codeDuplicateCluster, SeverityError, "two clusters have the same name"},
		{codeSameContextAndNamespace, SeverityError, "two clusters use the same kubeconfig context and namespace"},
		{codeDuplicateContext, SeverityWarning, "two \"clusters\" entries in a region point to the same Kubernetes cluster (in " +
			"different namespaces), so their replicas may share nodes"},
		{codeContextInTwoRegions, SeverityError, "the same kubeconfig context is used in two regions, so both regions would fail together"},
		{codeMissingReplicas, SeverityError, "a cluster has no replica count: neither \"replicas\" nor \"pools\" is set"},
		{codeInvalidReplicas, SeverityError, "a replica count is negative or greater than 1000"},
		{codeReplicasAndPools, SeverityError, "a cluster sets both \"replicas\" and \"pools\"; only one of these fields is allowed"},
		{codeNoReplicas, SeverityError, "the topology has no replicas"},
		{codeTooManyClusters, SeverityError, fmt.Sprintf("the topology has more than %d clusters", maxClusters)},
		{codeTooManyReplicas, SeverityError, fmt.Sprintf("the topology has more than %d replicas in total", maxTotalReplicas)},
		{codeInvalidAvailabilityZone, SeverityError, "an availability zone name is invalid. It must be a non-empty Kubernetes label " +
			"value, and " +
			"valid in a StatefulSet name if each zone has its own StatefulSet"},
		{codeDuplicateAvailabilityZone, SeverityError, "a cluster lists an availability zone twice"},
		{codeZoneInTwoRegions, SeverityError, "the same availability zone is listed in two regions. A zone whose name includes a region " +
			"can only belong to that region"},
		{codeZonesNotDeclared, SeverityWarning, "a cluster lists no availability zones, so its whole region counts as one zone"},
		{codeZonesRequired, SeverityError, "a cluster lists no availability zones. They are required when locality.zone creates one " +
			"StatefulSet per zone"},
	}
}

func survivalCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeModelRequired, SeverityError, "survive.model is missing. quorate needs this quorum model to check the survival goal"},
		{codeModelMismatch, SeverityError, "survive.model conflicts with the quorum model that the profile defines"},
		{codeInvalidVoters, SeverityError, "survive.voters is invalid. It must be at least 1, and must be odd when survive.model is " +
			"\"ranges\""},
		{codeVotersMismatch, SeverityError, "survive.voters must equal the total number of replicas when survive.model is " +
			"\"quorum-group\", because every replica votes"},
		{codeVotersOverReplicas, SeverityError, "survive.voters exceeds the total number of replicas"},
		{codeInvalidNonVotingPool, SeverityError, "nonVotingPools names an unknown pool, names a pool twice, or leaves no voting replica"},
		{codePoolsShareQuorum, SeverityWarning, "the replicas of several pools are all counted as voters, because nonVotingPools is not " +
			"set"},
		{codeEvenVoters, SeverityWarning, "the database has an even number of voters, which adds no fault tolerance: 4 voters tolerate " +
			"one failure, as 3 do"},
		{codeSurvivalGoalNotMet, SeverityError, "the replicas are too few or too concentrated to tolerate the failure that " +
			"survive.failure " +
			"specifies"},
		{codeUpdateGoalNotMet, SeverityError, "during an update (with maxUnavailable replicas down), the database would not " +
			"tolerate the failure that survive.whileUpdating specifies"},
		{codeSystemRangesLimitGoal, SeverityWarning, "user data meets the survival goal, but the database's system ranges do not, " +
			"because survive.voters does not apply to them. Runs enforce the strongest goal that the layout meets"},
		{codeMaxUnavailableQuorum, SeverityError, "rollout.maxUnavailable is too high: the database loses quorum with that many " +
			"replicas down"},
		{codeUpdatesStopService, SeverityWarning, "the database loses quorum when one replica restarts, so every update would be refused"},
		{codeSurvivalGoalDefaulted, SeverityNote, "survive.failure or survive.whileUpdating is not set, so it defaults to the largest " +
			"failure " +
			"that the replica layout tolerates"},
		{codeNoSurvivalGoal, SeverityNote, "survive.model is not set, so no survival goal is enforced"},
	}
}
