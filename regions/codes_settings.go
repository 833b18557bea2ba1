package regions

import "fmt"

// CodeFractionalSize is the code of both the warning and the refusal for a size that is not a whole number of bytes.
const CodeFractionalSize = "fractional-size"

func settingCodes() []CodeDoc {
	return []CodeDoc{
		{codeMissingName, SeverityError, "a name is not written"},
		{codeInvalidName, SeverityError, "a name is not a DNS label (RFC 1123; RFC 1035 for the deployment)"},
		{codeReservedName, SeverityError, "a region or cluster name begins like one of the zone's own records (join-, ns, _)"},
		{codeNameCollision, SeverityError, "a region and a cluster share a name, and so a DNS name"},
		{codeNameTooLong, SeverityError, "a StatefulSet, pod or replica name is longer than Kubernetes or DNS allows"},
		{codeInvalidNamespace, SeverityError, "a namespace is not a DNS label"},
		{codeReservedNamespace, SeverityError, "a namespace begins with kube-, which Kubernetes reserves for itself"},
		{codeMissingImage, SeverityError, "an image is missing: spec.image, or one of the images of the name server in the clusters"},
		{codeInvalidImage, SeverityError, "a value is not an image reference"},
		{codeImageNotPinned, SeverityWarning, "an image has no tag, or the tag latest: which version runs would depend on when it was " +
			"pulled"},
		{codeMissingStorageSize, SeverityError, "the profile needs storage.size"},
		{codeMissingStorageClass, SeverityError, "the profile needs storage.className: a cluster's default class may change or differ"},
		{codeInvalidPriorityClass, SeverityError, "priorityClassName is not a DNS name"},
		{codeInvalidStorageClass, SeverityError, "storage.className is not a DNS name"},
		{codeInvalidQuantity, SeverityError, "a value is not a Kubernetes quantity above zero, or its unit cannot be meant, such as " +
			"512m (half a byte) of memory"},
		{CodeFractionalSize, SeverityWarning, "a volume size or dataQuota is not a whole number of bytes, such as 1.6Ti; a plan that " +
			"introduces it is refused"},
		{codeQuotaOverVolume, SeverityError, "dataQuota is larger than the volumes of some cluster"},
		{codeQuotaFillsVolume, SeverityWarning, "with as much data as dataQuota allows, a volume has no room for the database's other " +
			"files"},
		{codeLargeQuota, SeverityWarning, "dataQuota is larger than the database's vendor suggests"},
		{codeMissingRequests, SeverityWarning, "the database requests no cpu or no memory, so nothing is reserved for it"},
		{codeRequestsOverLimits, SeverityError, "a request is larger than its limit"},
		{codeMissingDNSZone, SeverityError, "dns.zone is needed and not written"},
		{codeInvalidDNSZone, SeverityError, "dns.zone is not a DNS name in lower case without a final dot, or would hide the names of " +
			"all Services of a cluster"},
		{codeZoneInClusterNames, SeverityWarning, "dns.zone is in the domain of a cluster, which answers for that itself"},
		{codeInvalidTTL, SeverityError, "dns.ttl is not a duration of whole seconds from 1s to 1h"},
		{codeInvalidPublisher, SeverityError, "an entry of dns.publish has no publisher, several, or one twice, or lacks a field that " +
			"it needs"},
		{codeInvalidKey, SeverityError, "a TSIG key of rfc2136 has no name, no source or two of them, or one that is not valid"},
		{codeRefusedAlgorithm, SeverityError, "hmac-md5 no longer protects anything (RFC 8945 section 6)"},
		{codeWeakAlgorithm, SeverityWarning, "hmac-sha1 is no longer recommended (RFC 8945 section 6)"},
		{codePublisherZone, SeverityError, "rfc2136.zone is not dns.zone or a parent of it"},
		{codeInvalidReverseZone, SeverityError, "a reverse zone is not in in-addr.arpa or ip6.arpa, is a classless one, or is listed " +
			"twice"},
		{codeInvalidAddress, SeverityError, "an address is not host:port"},
		{codeInvalidIP, SeverityError, "a DNS server is not an IP address"},
		{codeDuplicateDNSEntry, SeverityError, "a DNS server is listed twice"},
		{codeMissingDNSServer, SeverityError, "the name server runs in the clusters, and a cluster gives no address for it"},
		{codeSeveralDNSServers, SeverityError, "the name server runs in the clusters, and a cluster gives it two addresses of " +
			"one IP family"},
		{codeMissingPodCIDRs, SeverityError, "the name server runs in the clusters, and a cluster does not say which addresses its " +
			"pods have"},
		{codeInvalidCIDR, SeverityError, "a range of addresses is not valid; the form is 10.1.0.0/16"},
		{codeOverlappingPodCIDRs, SeverityError, "two ranges of pods' addresses overlap, which a flat network cannot route"},
		{codeDNSServerInPodCIDR, SeverityError, "a cluster's DNS server has an address from the range of its pods, which a Service " +
			"never has"},
		{codeUnknownResource, SeverityError, "a request or limit of something that Kubernetes does not have"},
		{codeInvalidAPIServer, SeverityError, "apiServer is not an https URL with only a host and a port"},
	}
}

// runCodes are about the order and the pace of runs.
func runCodes() []CodeDoc {
	return []CodeDoc{
		{codeInvalidDuration, SeverityError, "a value is not a Go duration in its range"},
		{codeInvalidMaxUnavailable, SeverityError, "rollout.maxUnavailable is below one"},
		{codeInvalidCanary, SeverityError, "rollout.canary.replicas is negative or more than there are replicas"},
		{codeInvalidWindow, SeverityError, "an entry of rollout.windows has a time of day or a time zone that does not exist"},
		{codeLocalTimeZone, SeverityWarning, "an entry of rollout.windows has time zone Local, which depends on the machine"},
		{codeInvalidCommand, SeverityError, "rollout.backupCommand names no program"},
		{codeOrderUnknownRegion, SeverityError, "rollout.order or rollout.approve names a region that is not declared"},
		{codeOrderRepeatsRegion, SeverityError, "rollout.order names a region twice"},
		{codeOrderMissesRegion, SeverityError, "rollout.order leaves a region out"},
	}
}

func layoutCodes() []CodeDoc {
	return []CodeDoc{
		{codeNoRegions, SeverityError, "the topology has no regions"},
		{codeNoClusters, SeverityError, "a region has no clusters"},
		{codeTwoRegions, SeverityNote, "with two regions the loss of one leaves no majority for the lock of runs"},
		{codeDuplicateRegion, SeverityError, "two regions have one name"},
		{codeDuplicateCluster, SeverityError, "two clusters have one name"},
		{codeDuplicateTarget, SeverityError, "two clusters share a kubeconfig context and a namespace"},
		{codeDuplicateContext, SeverityWarning, "two clusters of one region are the same Kubernetes cluster, in two namespaces: their " +
			"replicas may share nodes"},
		{codeContextInTwoRegions, SeverityError, "a kubeconfig context is used in two regions, so both would be lost together"},
		{codeMissingReplicas, SeverityError, "a cluster has neither replicas nor pools"},
		{codeInvalidReplicas, SeverityError, "a number of replicas is negative or more than 1000"},
		{codeReplicasAndPools, SeverityError, "a cluster has both replicas and pools"},
		{codeNoReplicas, SeverityError, "the whole topology has no replica"},
		{codeTooManyClusters, SeverityError, fmt.Sprintf("the topology has more than %d clusters", maxClusters)},
		{codeTooManyReplicas, SeverityError, fmt.Sprintf("the whole topology has more than %d replicas", maxTotalReplicas)},
		{codeInvalidZone, SeverityError, "a zone is empty or not a valid Kubernetes label value, or cannot be part of a StatefulSet's " +
			"name that needs it"},
		{codeDuplicateZone, SeverityError, "a cluster lists a zone twice"},
		{codeZoneInTwoRegions, SeverityError, "a zone is listed in two regions, and is named after the other one"},
		{codeZonesNotDeclared, SeverityWarning, "a cluster lists no zones, so its region counts as one zone"},
		{codeZonesRequired, SeverityError, "a cluster lists no zones, but each zone needs a StatefulSet of its own"},
	}
}

func promiseCodes() []CodeDoc {
	return []CodeDoc{
		{codeModelRequired, SeverityError, "survive.failure promises something, but survive.model does not say how the database survives"},
		{codeModelMismatch, SeverityError, "survive.model is not the model of the profile"},
		{codeInvalidVoters, SeverityError, "survive.voters is below one, or is even with model ranges"},
		{codeVotersMismatch, SeverityError, "survive.voters is not the number of replicas, though every replica votes in the quorum group"},
		{codeVotersOverReplicas, SeverityError, "a range has more voters than there are replicas"},
		{codeEvenVoters, SeverityWarning, "a quorum group of an even size survives no more losses than one with a member fewer"},
		{codePromiseNotKept, SeverityError, "the layout cannot keep survive.failure"},
		{codeUpdatePromiseNotKept, SeverityError, "the layout cannot keep survive.whileUpdating with maxUnavailable replicas down"},
		{codeMaxUnavailableQuorum, SeverityError, "with maxUnavailable replicas down the quorum is already lost"},
		{codeUpdatesStopService, SeverityWarning, "the quorum is lost while one replica restarts, so every update would be refused"},
		{codePromiseComputed, SeverityNote, "a promise that was not written; quorate has computed it from the layout"},
		{codeNothingPromised, SeverityNote, "no model is set, so no failure is promised"},
	}
}
