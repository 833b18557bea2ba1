package load

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/regions"
)

// clusterOverrideValidator checks the per-cluster image, storage and resources.
type clusterOverrideValidator struct{ workloadValidator }

func (c clusterOverrideValidator) validate() {
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if cl.Image != "" || c.isSet(path+".image") {
			c.validateImage(path+".image", cl.Image)
		}
		if !c.t.UsesProfileManifests() {
			c.rejectOverridesWithBase(path)
			return
		}
		c.validateStorageOverride(path+".storage", cl)
		if c.isSet(path + ".resources") {
			c.validateResourcesAt(path+".resources", cl.Resources)
			c.validateMergedResources(path+".resources", cl)
		}
	})
}

// rejectOverridesWithBase rejects settings that the user's own manifests define, because they would be ignored.
func (c clusterOverrideValidator) rejectOverridesWithBase(path string) {
	for _, name := range []string{".storage", ".resources"} {
		if c.isSet(path + name) {
			c.errorf(path+name, codeNotForProfile, "add a patch to this cluster's \"patches\" field instead",
				"%s cannot be used with spec.base: your own manifests define this setting", path+name)
		}
	}
}

func (c clusterOverrideValidator) validateStorageOverride(path string, cl regions.Cluster) {
	if c.isSet(path + ".size") {
		c.validatePositiveQuantity(path+".size", cl.Storage.Size)
	}
	switch {
	case cl.Storage.ClassName != "":
		c.validateStorageClassName(path+".className", cl.Storage.ClassName)
	case c.t.Spec.Storage.ClassName == "" && c.anyClusterSetsStorageClass():
		c.errorf(path+".className", codeMissingStorageClass, "set storage: {className: …} for this cluster, as for the others",
			"cluster %q has no StorageClass, and spec.storage.className is not set", truncateForMessage(cl.Name))
	}
}

func (c workloadValidator) anyClusterSetsStorageClass() bool {
	some := false
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, _ string) { some = some || cl.Storage.ClassName != "" })
	return some
}

// validateMergedResources reports a request above its limit when one is set for the cluster and the other in spec.resources.
func (c clusterOverrideValidator) validateMergedResources(path string, cl regions.Cluster) {
	merged := c.t.ResourcesOf(cl)
	for _, name := range slices.Sorted(maps.Keys(merged.Requests)) {
		_, requested := cl.Resources.Requests[name]
		_, limited := cl.Resources.Limits[name]
		if requested == limited {
			continue // both are set in the same place, and were checked there
		}
		request, err := resource.ParseQuantity(merged.Requests[name])
		limit, limitErr := resource.ParseQuantity(merged.Limits[name])
		if merged.Limits[name] == "" || err != nil || limitErr != nil || request.Cmp(limit) <= 0 {
			continue
		}
		at := path + ".requests"
		if limited {
			at = path + ".limits"
		}
		c.errorf(fieldPath(at, name), codeRequestsOverLimits, "set both the request and the limit for this cluster",
			"in cluster %q, the %s request (%s) exceeds the limit (%s); one of the two is inherited from spec.resources",
			truncateForMessage(cl.Name), truncateForMessage(name), &request, &limit)
	}
}
