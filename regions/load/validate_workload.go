package load

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// workloadValidator checks the image, container, storage and resources.
type workloadValidator struct{ validator }

func (c workloadValidator) validate() {
	s := c.t.Spec
	profiled := c.t.UsesProfileManifests()
	if s.Image != "" || c.isSet("spec.image") {
		c.validateImage("spec.image", s.Image)
	} else if profiled {
		c.errorf("spec.image", codeMissingImage, missingImageHint(c.t.ProfileFacts()), "spec.image is missing")
	}
	if s.HelperImage != "" || c.isSet("spec.helperImage") {
		c.validateImage("spec.helperImage", s.HelperImage)
	}
	if s.Container != "" {
		c.validateDNSLabel("spec.container", s.Container, codeInvalidName)
	}
	if profiled {
		c.validateStorage()
		c.warnMissingRequests()
	}
	c.validateResourcesAt("spec.resources", c.t.Spec.Resources)
	c.validateUnits()
	c.validateDataQuota()
}

func (c workloadValidator) validateStorage() {
	s := c.t.Spec.Storage
	switch {
	case s.Size == "" && !c.isSet("spec.storage.size"):
		c.errorf("spec.storage.size", codeMissingStorageSize, "set the size of each replica's volume, such as 100Gi",
			"spec.storage.size is missing")
	default:
		c.validatePositiveQuantity("spec.storage.size", s.Size)
	}
	switch {
	case s.ClassName == "" && c.anyClusterSetsStorageClass(): // clusterOverrideValidator reports the clusters without one
	case s.ClassName == "":
		c.errorf("spec.storage.className", codeMissingStorageClass, "use a StorageClass that exists in every cluster, or set storage: "+
			"{className: …} for each cluster",
			"spec.storage.className is missing; it is required because the default StorageClass can change or differ between clusters")
	default:
		c.validateStorageClassName("spec.storage.className", s.ClassName)
	}
}

func (c workloadValidator) validateStorageClassName(path, name string) {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		c.errorf(path, codeInvalidStorageClass, "use a name from kubectl get storageclass",
			"%q is not a valid StorageClass name", truncateForMessage(name))
	}
}

func (c workloadValidator) warnMissingRequests() {
	for _, name := range []string{"cpu", "memory"} {
		if _, ok := c.t.Spec.Resources.Requests[name]; !ok {
			c.warnf("spec.resources.requests."+name, codeMissingRequests, "set resources: {requests: {cpu: …, memory: …}}",
				"no %s request is set, so the database can be starved of %s on a busy node", name, name)
		}
	}
}

func (c workloadValidator) validateResourcesAt(at string, r regions.Resources) {
	limits := map[string]resource.Quantity{}
	c.validateResourceNames(at+".limits", r.Limits)
	c.validateResourceNames(at+".requests", r.Requests)
	for _, name := range slices.Sorted(maps.Keys(r.Limits)) {
		if q, ok := c.validatePositiveQuantity(fieldPath(at+".limits", name), r.Limits[name]); ok {
			limits[name] = q
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Requests)) {
		path := fieldPath(at+".requests", name)
		request, ok := c.validatePositiveQuantity(path, r.Requests[name])
		limit, limited := limits[name]
		if ok && limited && request.Cmp(limit) > 0 {
			c.errorf(path, codeRequestsOverLimits, "raise the limit or lower the request",
				"the %s request (%s) exceeds the limit (%s)", truncateForMessage(name), &request, &limit)
		}
	}
}

// validateResourceNames accepts Kubernetes' built-in resources and extended resources.
func (c workloadValidator) validateResourceNames(path string, resources map[string]string) {
	own := []string{"cpu", "memory", "ephemeral-storage"}
	for _, name := range slices.Sorted(maps.Keys(resources)) {
		domain, _, extended := strings.Cut(name, "/")
		huge := strings.HasPrefix(name, "hugepages-")
		if !slices.Contains(own, name) && !huge && !(extended && domain != "" && len(validation.IsQualifiedName(name)) == 0) {
			c.errorf(fieldPath(path, name), codeUnknownResource, texts.SuggestName(name, own), "%q is not a Kubernetes resource name",
				truncateForMessage(name))
		}
	}
}

func (c workloadValidator) validatePositiveQuantity(path, value string) (resource.Quantity, bool) {
	q, err := resource.ParseQuantity(value)
	if err != nil || q.Sign() <= 0 {
		c.errorf(path, codeInvalidQuantity, QuantityHint(path[strings.LastIndex(path, ".")+1:], value),
			"%q is not a valid quantity", truncateForMessage(value))
		return q, false
	}
	return q, true
}
