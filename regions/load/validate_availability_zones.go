package load

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

// availabilityZoneValidator checks each cluster's availability zones. Zone names are scoped to their region: some clouds have a zone 1 in
// every region.
type availabilityZoneValidator struct{ validator }

func (c availabilityZoneValidator) validate() {
	listedIn := map[string][]string{} // zone → regions
	c.forEachCluster(func(cl regions.Cluster, r regions.Region, _ string) {
		for _, zone := range cl.Zones {
			listedIn[zone] = append(listedIn[zone], r.Name)
		}
	})
	c.forEachCluster(func(cl regions.Cluster, r regions.Region, path string) {
		seen := map[string]bool{}
		for i, zone := range cl.Zones {
			at := indexPath(path+".zones", i)
			switch {
			case zone == "" || len(validation.IsValidLabelValue(zone)) > 0:
				c.errorf(at, codeInvalidAvailabilityZone, "use a value of the node label topology.kubernetes.io/zone",
					"%q is not a valid availability zone", truncateForMessage(zone))
			case seen[zone]:
				c.errorf(at, codeDuplicateAvailabilityZone, "list each zone once", "availability zone %q is listed twice in cluster %q",
					zone,
					truncateForMessage(cl.Name))
			default:
				c.rejectZoneOfOtherRegion(at, zone, r.Name, listedIn[zone])
			}
			seen[zone] = true
		}
	})
}

// rejectZoneOfOtherRegion rejects a zone that another region also lists and is named after, as in most clouds. The zone cannot exist in
// this region, but the survival goals would rely on it.
func (c availabilityZoneValidator) rejectZoneOfOtherRegion(path, zone, region string, listedIn []string) {
	for _, other := range listedIn {
		if other != region && other != "" && strings.HasPrefix(zone, other) && !strings.HasPrefix(zone, region) {
			c.errorf(path, codeZoneInTwoRegions, "list only the availability zones of this region's nodes",
				"availability zone %q is listed in two regions, but belongs to region %q", zone, truncateForMessage(other))
			return
		}
	}
}
