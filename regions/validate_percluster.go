package regions

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"
)

// clusterWorkloadCheck checks the per-cluster image, storage and resources.
type clusterWorkloadCheck struct{ workloadCheck }

func (c clusterWorkloadCheck) check() {
	c.eachCluster(func(cl Cluster, _ Region, path string) {
		if cl.Image != "" || c.written(path+".image") {
			c.image(path+".image", cl.Image)
		}
		if !c.t.bringsManifests() {
			c.ownManifests(path)
			return
		}
		c.ownStorage(path+".storage", cl)
		if c.written(path + ".resources") {
			c.resourcesAt(path+".resources", cl.Resources)
			c.mergedResources(path+".resources", cl)
		}
	})
}

// ownManifests rejects settings that the user's own manifests define, because they would be ignored.
func (c clusterWorkloadCheck) ownManifests(path string) {
	for _, name := range []string{".storage", ".resources"} {
		if c.written(path + name) {
			c.errorf(path+name, codeNotForProfile, "add a patch to this cluster's \"patches\" field instead",
				"%s cannot be used with spec.base: your own manifests define this setting", path+name)
		}
	}
}

func (c clusterWorkloadCheck) ownStorage(path string, cl Cluster) {
	if c.written(path + ".size") {
		c.quantity(path+".size", cl.Storage.Size)
	}
	switch {
	case cl.Storage.ClassName != "":
		c.storageClass(path+".className", cl.Storage.ClassName)
	case c.t.Spec.Storage.ClassName == "" && c.someClusterHasClass():
		c.errorf(path+".className", codeMissingStorageClass, "set storage: {className: …} for this cluster, as for the others",
			"cluster %q has no StorageClass, and spec.storage.className is not set", shorten(cl.Name))
	}
}

func (c workloadCheck) someClusterHasClass() bool {
	some := false
	c.eachCluster(func(cl Cluster, _ Region, _ string) { some = some || cl.Storage.ClassName != "" })
	return some
}

// mergedResources reports a request above its limit when one is set for the cluster and the other in spec.resources.
func (c clusterWorkloadCheck) mergedResources(path string, cl Cluster) {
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
		c.errorf(field(at, name), codeRequestsOverLimits, "set both the request and the limit for this cluster",
			"in cluster %q, the %s request (%s) exceeds the limit (%s); one of the two is inherited from spec.resources",
			shorten(cl.Name), shorten(name), &request, &limit)
	}
}
