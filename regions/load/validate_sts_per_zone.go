package load

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

// statefulSetPerZoneValidator checks the requirements of locality.zone statefulSetPerZone.
type statefulSetPerZoneValidator struct{ validator }

func (c statefulSetPerZoneValidator) validate() {
	if c.t.Spec.Locality.Zone != regions.LocalityStatefulSetPerZone {
		return
	}
	if facts := c.t.ProfileFacts(); c.t.NeedsUserManifests() && (!facts.HasBuiltinManifests() || facts.Topology.UserBase) {
		whose := "spec.base"
		if !facts.HasBuiltinManifests() {
			whose = "profile \"" + c.t.Spec.Profile + "\""
		}
		c.errorf("spec.locality.zone", codeNotSupportedYet, "set locality.zone: none. To control placement, pin each StatefulSet in "+
			"spec.base to an availability zone. Then list the StatefulSets in the cluster's \"pools\" field",
			"%s uses your own StatefulSets, which quorate cannot split by availability zone", whose)
		return
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if len(cl.Zones) == 0 && !c.isUndecodable(path+".zones") {
			c.errorf(path+".zones", codeZonesRequired, "set \"zones\" to the values of the node label topology.kubernetes.io/zone",
				"cluster %q lists no availability zones. They are required with `locality.zone: %s`, which creates one StatefulSet per "+
					"zone", truncateForMessage(cl.Name), regions.LocalityStatefulSetPerZone)
		}
		for i, zone := range cl.Zones {
			c.validateZoneStatefulSetName(indexPath(path+".zones", i), zone)
		}
	})
}

func (c statefulSetPerZoneValidator) validateZoneStatefulSetName(path, zone string) {
	if zone == "" || len(validation.IsValidLabelValue(zone)) > 0 {
		return // already reported as an invalid zone
	}
	name := c.t.ZonePoolName(zone)
	switch {
	case len(validation.IsDNS1123Label(zone)) > 0:
		c.errorf(path, codeInvalidAvailabilityZone, "use only lower-case letters, digits and hyphens (RFC 1123). If you cannot rename "+
			"the zone, set "+
			"locality.zone to \"podLabel\" (Kubernetes 1.35 or newer) or \"none\"",
			"availability zone %q cannot be used in a StatefulSet name. With `locality.zone: %s`, each StatefulSet is named after its "+
				"zone", truncateForMessage(zone), regions.LocalityStatefulSetPerZone)
	case len(name) > maxStatefulSetName:
		c.errorf(path, codeNameTooLong, fmt.Sprintf("shorten metadata.name to at most %d characters", maxStatefulSetName-len(zone)-1),
			"the StatefulSet for availability zone %q would be named %q, which has %d characters; at most %d are allowed", zone,
			truncateForMessage(name), len(name), maxStatefulSetName)
	}
}
