package regions

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
)

func TestQuantitiesCompareByValue(t *testing.T) {
	t.Parallel()
	parse := func(format, value string) (out map[string]any) {
		assert.NilError(t, yaml.Unmarshal(fmt.Appendf(nil, format, value), &out))
		return out
	}
	for format, isQuantity := range map[string]bool{
		"containers: [{name: a, resources: {requests: {memory: %s}}}]":           true,
		"containers: [{name: a, resources: {limits: {hugepages-2Mi: %s}}}]":      true,
		"volumeClaimTemplates: [{spec: {resources: {requests: {storage: %s}}}}]": true,
		"volumes: [{name: a, emptyDir: {sizeLimit: %s}}]":                        true,
		"spec: {storage: {size: %s}}":                                            true,
		"spec: {dataQuota: %s}":                                                  true,
		"data: {memory: %s}":                                                     false,
		"metadata: {labels: {cpu: %s}}":                                          false,
		"env: [{name: memory, value: %s}]":                                       false,
	} {
		for _, c := range []struct {
			a, b                string
			same, sameCanonical bool
		}{
			{"1.5Ti", "1536Gi", true, true},
			{"0.5", "500m", true, true},
			{"1", "1000m", true, true},
			{"0.1Ti", "109951162777600m", true, true},
			{"1Gi", "1073741824", true, false},
			{"1Gi", "1G", false, false},
			{"100m", "200m", false, false},
			{"lots", "more", false, false},
		} {
			a, b := parse(format, c.a), parse(format, c.b)
			equal := func(x, y map[string]any) bool { return fmt.Sprint(x) == fmt.Sprint(y) }
			assert.Check(t, equal(WithQuantitiesOf(a, b), b) == (isQuantity && c.same), "%s %v", format, c)
			assert.Check(t, equal(QuantitiesForDigest(a), QuantitiesForDigest(b)) == (isQuantity && c.same), "%s %v", format, c)
			assert.Check(t, equal(CanonicalQuantities(a), CanonicalQuantities(b)) == (isQuantity && c.sameCanonical), "%s %v", format, c)
			assert.DeepEqual(t, a, parse(format, c.a))
		}
	}
}

func topologyWithQuantities(size, clusterSize, quota, cpu string) []byte {
	return fmt.Appendf(nil, `{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: etcd, image: "etcd:v3.6.0", storage: {size: %q, className: a}, dataQuota: %q, resources: {requests: {cpu: %q, memory: 1Gi}},
  dns: {zone: db.example.com}, regions: [{name: r, clusters: [{name: c, replicas: 3, storage: {size: %q}}]}]}}`,
		size, quota, cpu, clusterSize)
}

func TestFractionalSizesInTopology(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ size, clusterSize, quota, path, suggested string }{
		{"1.6Ti", "1Ti", "1Gi", "spec.storage.size", "1639Gi"},
		{"0.1Ti", "1Ti", "1Gi", "spec.storage.size", "103Gi"},
		{"1Ti", "10.1Gi", "1Gi", "spec.regions[0].clusters[0].storage.size", "10343Mi"},
		{"1Ti", "109951162777600m", "1Gi", "spec.regions[0].clusters[0].storage.size", "103Gi"},
		{"1Ti", "1Ti", "1.6Gi", "spec.dataQuota", "1639Mi"},
		{"1.5Ti", "1.6T", "0.5Gi", "", ""},
	} {
		_, problems := Parse(topologyWithQuantities(c.size, c.clusterSize, c.quota, "1"), "topology.yaml")
		assert.Equal(t, len(problems.Errors()), 0, problems)
		var paths []string
		for _, p := range problems {
			if p.Code == "fractional-size" {
				paths = append(paths, p.Path)
				assert.Check(t, p.Severity == SeverityWarning && strings.HasSuffix(p.Hint, " "+c.suggested), "%+v", p)
			}
		}
		assert.Equal(t, strings.Join(paths, ","), c.path)
	}
}

func TestHistoryComparesQuantitiesByValue(t *testing.T) {
	t.Parallel()
	before, _ := Parse(topologyWithQuantities("1.5Ti", "1Ti", "1Gi", "0.5"), "")
	same, _ := Parse(topologyWithQuantities("1536Gi", "1Ti", "1024Mi", "500m"), "")
	other, _ := Parse(topologyWithQuantities("1537Gi", "1Ti", "1Gi", "600m"), "")
	assert.Equal(t, len(diffTopologies(before, same)), 0)
	assert.Equal(t, len(diffTopologies(before, other)), 2)
}
