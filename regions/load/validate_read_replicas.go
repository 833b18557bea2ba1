package load

import (
	"fmt"

	"quorate.dev/quorate/regions"
)

// validateReadReplicas leaves the counts to layoutValidator.
func (c databaseValidator) validateReadReplicas() {
	const resources = "spec.readReplicaResources"
	pool, profile := c.t.ReadPool(), truncateForMessage(c.t.Spec.Profile)
	if c.isSet(resources) && !c.t.ProfileFacts().HasReadReplicas() {
		c.errorf(resources, codeNotForProfile, "remove the field", "the manifests of profile %q have no read replicas", profile)
		return
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		switch path += ".readReplicas"; {
		case cl.ReadReplicas <= 0:
		case !c.t.ProfileFacts().HasReadReplicas():
			c.errorf(path, codeNotForProfile, "remove the field. With your own manifests, use pools and "+nonVotingPoolsPath,
				"the manifests of profile %q have no read replicas", profile)
		case pool == "":
			c.errorf(path, codeInvalidName, "remove the field", "spec.base or the availability zone \"read\" rules out read replicas")
		case len(pool) > maxStatefulSetName:
			c.errorf(path, codeNameTooLong, fmt.Sprintf("read replicas need a metadata.name of at most %d characters",
				maxStatefulSetName-len(pool)+len(c.t.Metadata.Name)), "StatefulSet %s could not create pods", truncateForMessage(pool))
		}
	})
	if c.isSet(resources) { // the limit of one cluster may be below the read replicas' request
		clusters := c.t.OrderedClusters()
		for i := 0; i < len(clusters) && !c.hasCode(codeInvalidQuantity, codeUnknownResource, codeRequestsOverLimits); i++ {
			workloadValidator(c).validateResourcesAt(resources, c.t.ReadReplicaResourcesOf(clusters[i]))
		}
	}
}
