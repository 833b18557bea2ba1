package load

import (
	"fmt"

	"quorate.dev/quorate/regions"
)

// CodeFractionalSize is the code of both the warning and the refusal for a size that is not a whole number of bytes.
const CodeFractionalSize = "fractional-size"

func settingCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeMissingName, regions.SeverityError, "a required name is missing"},
		{codeInvalidName, regions.SeverityError, "a name is not a DNS label (RFC 1123; RFC 1035 for metadata.name)"},
		{
			codeReservedName, regions.SeverityError,
			"a region or cluster name starts with a prefix that is reserved for quorate's own DNS records " +
				"(join-, ns, _)",
		},
		{codeNameCollision, regions.SeverityError, "a region and a cluster have the same name, so their DNS names would collide"},
		{
			codeNameTooLong, regions.SeverityError,
			"a StatefulSet, pod or replica name is longer than Kubernetes or DNS allows, or tls.hostNames " +
				"exceeds 90 KiB",
		},
		{codeInvalidNamespace, regions.SeverityError, "a namespace name is not a DNS label"},
		{
			codeReservedNamespace, regions.SeverityError,
			"a namespace name starts with kube-, which is reserved for Kubernetes system namespaces",
		},
		{codeMissingImage, regions.SeverityError, "spec.image or an image of the in-cluster DNS server is missing"},
		{codeInvalidImage, regions.SeverityError, "a value is not a valid image reference"},
		{
			codeImageNotPinned, regions.SeverityWarning,
			"an image has no tag or uses the tag \"latest\", so the version that runs depends on when " +
				"the image is pulled",
		},
		{codeMissingStorageSize, regions.SeverityError, "storage.size is missing, and the profile requires it"},
		{codeMissingStorageClass, regions.SeverityError, "storage.className is missing. It must be set explicitly, because the default " +
			"StorageClass can change or differ between clusters"},
		{codeInvalidPriorityClass, regions.SeverityError, "priorityClassName is not a valid PriorityClass name"},
		{codeInvalidStorageClass, regions.SeverityError, "storage.className is not a valid StorageClass name"},
		{
			codeInvalidQuantity, regions.SeverityError,
			"a value is not a positive Kubernetes quantity, or has an implausible unit, such as 512m " +
				"(half a byte) of memory",
		},
		{
			CodeFractionalSize, regions.SeverityWarning,
			"a volume size or dataQuota is not a whole number of bytes (for example, 1.6Ti). quorate " +
				"refuses a plan that sets such a value",
		},
		{codeQuotaOverVolume, regions.SeverityError, "dataQuota is larger than the volume size in at least one cluster"},
		{codeQuotaFillsVolume, regions.SeverityWarning, "the volumes are too small to hold both dataQuota and the database's other files"},
		{codeLargeQuota, regions.SeverityWarning, "dataQuota is larger than the maximum that the database vendor recommends"},
		{
			codeMissingRequests, regions.SeverityWarning,
			"the database container has no CPU request or no memory request, so it can be starved on " +
				"a busy node",
		},
		{codeRequestsOverLimits, regions.SeverityError, "a resource request is larger than its limit"},
		{codeMissingDNSZone, regions.SeverityError, "dns.zone is required but missing"},
		{
			codeInvalidDNSZone, regions.SeverityError,
			"dns.zone is invalid. It must be a lower-case DNS name without a trailing dot, and must not " +
				"hide a cluster's Service DNS names",
		},
		{codeDNSZoneInClusterDomain, regions.SeverityWarning, "dns.zone is inside a cluster domain, for which the cluster's own DNS is " +
			"authoritative"},
		{codeInvalidTTL, regions.SeverityError, "dns.ttl is not a whole number of seconds from 1s to 1h"},
		{
			codeInvalidPublisher, regions.SeverityError,
			"a dns.publish entry is incomplete or a duplicate. Each entry must set exactly one of " +
				"\"serve\" and \"rfc2136\"",
		},
		{
			codeInvalidTSIGKey, regions.SeverityError,
			"an rfc2136 TSIG key is misconfigured. It needs a valid name, and either a file or an " +
				"environment variable that holds its secret",
		},
		{codeRefusedTSIGAlgorithm, regions.SeverityError, "the TSIG algorithm hmac-md5 is insecure and not allowed (RFC 8945 section 6)"},
		{codeWeakTSIGAlgorithm, regions.SeverityWarning, "the TSIG algorithm hmac-sha1 is no longer recommended (RFC 8945 section 6)"},
		{codeInvalidPublisherDNSZone, regions.SeverityError, "rfc2136.zone must be the same as dns.zone, or a parent zone of dns.zone"},
		{codeInvalidReverseZone, regions.SeverityError, "a reverse DNS zone is listed twice, is classless (RFC 2317), or does not end in " +
			"in-addr.arpa or ip6.arpa"},
		{codeInvalidAddress, regions.SeverityError, "an address is not in host:port format"},
		{codeInvalidIP, regions.SeverityError, "a dnsServers entry is not an IP address"},
		{codeDuplicateDNSEntry, regions.SeverityError, "a dnsServers entry is listed twice"},
		{codeMissingDNSServer, regions.SeverityError, "a cluster has no dnsServers address, which the in-cluster DNS server requires"},
		{
			codeSeveralDNSServers, regions.SeverityError,
			"a cluster has two dnsServers addresses of the same IP family. The in-cluster DNS server " +
				"can have only one per family",
		},
		{
			codeMissingPodCIDRs, regions.SeverityError,
			"a cluster has no podCIDRs, which the in-cluster DNS server and networkPolicy require",
		},
		{codeInvalidCIDR, regions.SeverityError, "a value is not a valid CIDR range, such as 10.1.0.0/16"},
		{
			codeOverlappingPodCIDRs, regions.SeverityError,
			"two pod CIDR ranges overlap. In a flat network, pod IPs must be unique across all " +
				"clusters",
		},
		{codeInvalidLoadBalancer, regions.SeverityError, "the loadBalancer settings are missing or invalid"},
		{
			codePublicAddresses, regions.SeverityError,
			"the topology could expose the replicas at public addresses without allowing it, or while " +
				"they accept connections without TLS",
		},
		{
			codeMissingNodeCIDRs, regions.SeverityError,
			"a cluster has no nodeCIDRs, which the in-cluster DNS server requires in host-network mode",
		},
		{codeNotForNetworkMode, regions.SeverityError, "a field cannot be used with this network.mode"},
		{
			codeDNSServerInPodCIDR, regions.SeverityError,
			"a dnsServers address is in the cluster's pod CIDR range, so it cannot be a Service " +
				"ClusterIP",
		},
		{codeUnknownResource, regions.SeverityError, "a request or limit names a resource that Kubernetes does not define"},
		{codeInvalidAPIServer, regions.SeverityError, "apiServer is not a URL of the form https://host:port"},
	}
}

func rolloutCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeInvalidDuration, regions.SeverityError, "a value is not a Go duration, or is outside the allowed range"},
		{codeInvalidMaxUnavailable, regions.SeverityError, "rollout.maxUnavailable is less than 1"},
		{codeInvalidCanary, regions.SeverityError, "rollout.canary.replicas is negative or exceeds the total number of replicas"},
		{codeInvalidWindow, regions.SeverityError, "a rollout.windows entry has an invalid time of day or an unknown time zone"},
		{
			codeLocalTimeZone, regions.SeverityWarning,
			"a rollout.windows entry uses the time zone \"Local\", which depends on the machine that " +
				"runs quorate",
		},
		{codeInvalidCommand, regions.SeverityError, "rollout.backupCommand does not specify a program"},
		{codeInvalidLeaderRegion, regions.SeverityError, "preferredLeaderRegions lists a region twice, or one that has no member"},
		{codeOrderUnknownRegion, regions.SeverityError, "rollout.order or rollout.approve lists a region that is not in the topology"},
		{codeOrderRepeatsRegion, regions.SeverityError, "rollout.order lists a region twice"},
		{codeOrderMissesRegion, regions.SeverityError, "rollout.order omits a region"},
	}
}

func layoutCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeNoRegions, regions.SeverityError, "the topology has no regions"},
		{codeNoClusters, regions.SeverityError, "a region has no clusters"},
		{
			codeOnlyTwoRegions, regions.SeverityNote,
			"the topology has only two regions. If either region fails, quorate cannot acquire its lock, " +
				"which needs a majority of regions",
		},
		{codeDuplicateRegion, regions.SeverityError, "two regions have the same name"},
		{codeDuplicateCluster, regions.SeverityError, "two clusters have the same name"},
		{codeSameContextAndNamespace, regions.SeverityError, "two clusters use the same kubeconfig context and namespace"},
		{codeDuplicateContext, regions.SeverityWarning, "two \"clusters\" entries in a region point to the same Kubernetes cluster (in " +
			"different namespaces), so their replicas may share nodes"},
		{
			codeContextInTwoRegions, regions.SeverityError,
			"the same kubeconfig context is used in two regions, so both regions would fail together",
		},
		{codeMissingReplicas, regions.SeverityError, "a cluster has no replica count: neither \"replicas\" nor \"pools\" is set"},
		{codeInvalidReplicas, regions.SeverityError, "a replica count is negative or greater than 1000"},
		{
			codeReplicasAndPools, regions.SeverityError,
			"a cluster sets both \"replicas\" and \"pools\"; only one of these fields is allowed",
		},
		{codeNoReplicas, regions.SeverityError, "the topology has no replicas"},
		{codeTooManyClusters, regions.SeverityError, fmt.Sprintf("the topology has more than %d clusters", maxClusters)},
		{codeTooManyReplicas, regions.SeverityError, fmt.Sprintf("the topology has more than %d replicas in total", maxTotalReplicas)},
		{
			codeInvalidAvailabilityZone, regions.SeverityError,
			"an availability zone name is invalid. It must be a non-empty Kubernetes label " +
				"value, and " +
				"valid in a StatefulSet name if each zone has its own StatefulSet",
		},
		{codeDuplicateAvailabilityZone, regions.SeverityError, "a cluster lists an availability zone twice"},
		{
			codeZoneInTwoRegions, regions.SeverityError,
			"the same availability zone is listed in two regions. A zone whose name includes a region " +
				"can only belong to that region",
		},
		{codeZonesNotDeclared, regions.SeverityWarning, "a cluster lists no availability zones, so its whole region counts as one zone"},
		{
			codeZonesRequired, regions.SeverityError,
			"a cluster lists no availability zones. They are required when locality.zone creates one " +
				"StatefulSet per zone",
		},
	}
}

func survivalCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeModelRequired, regions.SeverityError, "survive.model is missing. quorate needs this quorum model to check the survival goal"},
		{codeModelMismatch, regions.SeverityError, "survive.model conflicts with the quorum model that the profile defines"},
		{
			codeInvalidVoters, regions.SeverityError,
			"survive.voters is invalid. It must be at least 1, and must be odd when survive.model is " +
				"\"ranges\"",
		},
		{codeVotersMismatch, regions.SeverityError, "survive.voters must equal the total number of replicas when survive.model is " +
			"\"quorum-group\", because every replica votes"},
		{codeVotersOverReplicas, regions.SeverityError, "survive.voters exceeds the total number of replicas"},
		{
			codeInvalidNonVotingPool, regions.SeverityError,
			"nonVotingPools names an unknown pool, names a pool twice, or leaves no voting replica",
		},
		{
			codePoolsShareQuorum, regions.SeverityWarning,
			"the replicas of several pools are all counted as voters, because nonVotingPools is not " +
				"set",
		},
		{
			codeEvenVoters, regions.SeverityWarning,
			"the database has an even number of voters, which adds no fault tolerance: 4 voters tolerate " +
				"one failure, as 3 do",
		},
		{codeSurvivalGoalNotMet, regions.SeverityError, "the replicas are too few or too concentrated to tolerate the failure that " +
			"survive.failure " +
			"specifies"},
		{codeUpdateGoalNotMet, regions.SeverityError, "during an update (with one replica down), the database would not " +
			"tolerate the failure that survive.whileUpdating specifies"},
		{
			codeSystemRangesLimitGoal, regions.SeverityWarning,
			"user data meets the survival goal, but the database's system ranges do not, " +
				"because survive.voters does not apply to them. Runs enforce the strongest goal that the layout meets",
		},
		{
			codeUpdatesStopService, regions.SeverityWarning,
			"the database loses quorum when one replica restarts, so every update would be refused",
		},
		{
			codeSurvivalGoalDefaulted, regions.SeverityNote,
			"survive.failure or survive.whileUpdating is not set, so it defaults to the largest " +
				"failure " +
				"that the replica layout tolerates",
		},
		{codeNoSurvivalGoal, regions.SeverityNote, "survive.model is not set, so no survival goal is enforced"},
	}
}
