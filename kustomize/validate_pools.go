package kustomize

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// CheckPools validates a cluster's built objects (from build.Objects) against its pools. Each pool needs a StatefulSet with its name,
// replica count and image, RollingUpdate with no partition but 0, ordinals from 0, and a governing Service that selects its pods. Any other
// StatefulSet is an error, because quorate would not coordinate its rollout. Autoscalers of a pool, Jobs with a TTL, and invalid or
// implausible values are also errors. The error lists every problem with its cluster.
func CheckPools(t *regions.Topology, p profiles.Profile, c regions.Cluster, objects []map[string]any) error {
	if errs := checkAPIVersions(objects); len(errs) > 0 {
		return asError(prefixWithCluster(c, errs)) // the other checks would report follow-on errors
	}
	statefulSets := map[string]map[string]any{}
	for _, o := range objects {
		if regions.IsKind(o, "StatefulSet") {
			statefulSets[objectName(o)] = o
		}
	}
	names := slices.Sorted(maps.Keys(statefulSets))
	var errs []error
	for _, pool := range t.Pools(c) {
		sts, ok := statefulSets[pool.Name]
		if !ok {
			errs = append(errs, missingStatefulSetError(c, pool, names))
			continue
		}
		delete(statefulSets, pool.Name)
		errs = append(errs, checkStatefulSet(sts, pool, expectedImageFor(t, p, c))...)
		if !t.IsReadPool(pool.Name) { // they have no sidecars
			errs = append(errs, checkCommandContainers(p, sts)...)
		}
		errs = append(errs, checkPodDNSRequirements(sts, objects)...)
	}
	for _, name := range slices.Sorted(maps.Keys(statefulSets)) {
		errs = append(errs, fmt.Errorf("StatefulSet %s is not listed in the cluster's \"pools\" field in the topology. Add it to "+
			"\"pools\" (with 0 replicas if it should not run in this cluster), or remove it from spec.base", name))
	}
	errs = append(errs, checkJobTTL(objects)...)
	errs = append(errs, checkNamespaces(t, c, objects)...)
	errs = append(errs, checkAutoscalers(t.Pools(c), objects)...)
	errs = append(errs, checkWatchedServices(t, objects)...)
	errs = append(errs, checkFieldTypes(objects)...)
	errs = append(errs, checkWorkloads(objects)...)
	errs = append(errs, checkResourceUnits(objects)...)
	return asError(prefixWithCluster(c, errs))
}

func prefixWithCluster(c regions.Cluster, errs []error) *multierror.Error {
	var all *multierror.Error
	for _, err := range errs {
		all = multierror.Append(all, fmt.Errorf("cluster %s: %w", c.Name, err))
	}
	return all
}

// asError returns the collected problems as one error in quorate's own format; nil if there are none.
func asError(all *multierror.Error) error {
	if all != nil {
		all.ErrorFormat = regions.FormatErrors
	}
	return all.ErrorOrNil()
}

// expectedImage is the image that a pool's StatefulSet must run. An empty image accepts any.
type expectedImage struct{ container, image string }

func expectedImageFor(t *regions.Topology, p profiles.Profile, c regions.Cluster) expectedImage {
	container := userBaseContainer(t)
	if container == "" && t.Spec.Base == "" {
		container = p.Container
	}
	return expectedImage{container: container, image: t.ImageOf(c)}
}

func checkStatefulSet(sts map[string]any, pool regions.PoolSize, want expectedImage) []error {
	var errs []error
	replicas := nestedField(sts, "spec", "replicas")
	_, isText := replicas.(string) // checkFieldTypes reports it
	if n, _ := replicas.(int64); n != int64(pool.Replicas) && !isText {
		errs = append(errs, fmt.Errorf("StatefulSet %s has spec.replicas %v, but the topology specifies %d", pool.Name, replicas,
			pool.Replicas))
	}
	if n := nestedField(sts, "spec", "updateStrategy", "rollingUpdate", "partition"); n != nil && n != int64(0) { // 0 is the default
		errs = append(errs, fmt.Errorf("StatefulSet %s sets a rolling-update partition (%v), but quorate manages that field. Remove the "+
			"field from the manifest in spec.base", pool.Name, n))
	}
	if s := nestedField(sts, "spec", "updateStrategy", "type"); s == "OnDelete" {
		errs = append(errs, fmt.Errorf("StatefulSet %s has updateStrategy OnDelete, which ignores the rolling-update partition that "+
			"quorate uses to update one pod at a time. Use RollingUpdate", pool.Name))
	}
	if want.image != "" && !slices.ContainsFunc(podContainers(sts), want.matchesContainer) {
		errs = append(errs, fmt.Errorf("StatefulSet %s has no container %q with image %s after rendering. Check for a patch or an image "+
			"override in spec.base that conflicts with spec.image", pool.Name, want.container, want.image))
	}
	return errs
}

// matchesContainer reports whether a container has the expected image and, if one is set, the expected name.
func (w expectedImage) matchesContainer(container map[string]any) bool {
	return container["image"] == w.image && (w.container == "" || container["name"] == w.container)
}

func podContainers(sts map[string]any) []map[string]any {
	pod, _ := nestedField(sts, "spec", "template", "spec").(map[string]any)
	return objectList(pod, "containers")
}

// nestedField returns the value at a path, or nil.
func nestedField(object map[string]any, keys ...string) any {
	var v any = object
	for _, key := range keys {
		v = asMap(v)[key]
	}
	return v
}
