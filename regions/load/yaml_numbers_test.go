package load

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

const unquotedNumbersTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 107374182400, className: ssd}
  resources: {requests: {cpu: 0.5, memory: 1073741824}, limits: {cpu: 2, memory: 1073741824}}
  tls: {mode: disabled}
  dns: {zone: shop.db.example.com}
  regions:
    - {name: east, clusters: [{name: e1, replicas: 3, zones: [1, 2, 3]}]}
    - {name: west, clusters: [{name: w1, replicas: 3, zones: [1, 2, 3]}]}
    - {name: north, clusters: [{name: n1, replicas: 3, zones: ["1", "2", "3"]}]}
`

func TestUnquotedQuantitiesAndZonesAreAccepted(t *testing.T) {
	topology, problems := Parse([]byte(unquotedNumbersTopology), "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	s := topology.Spec
	assert.Equal(t, s.Storage.Size, "107374182400")
	assert.DeepEqual(t, s.Resources, regions.Resources{
		Requests: map[string]string{"cpu": "0.5", "memory": "1073741824"}, Limits: map[string]string{"cpu": "2", "memory": "1073741824"},
	})
	assert.DeepEqual(t, s.Regions[0].Clusters[0].Zones, s.Regions[2].Clusters[0].Zones)
	assert.NilError(t, mustCompileSchema(t).Validate(yamlToJSONValue(t, []byte(unquotedNumbersTopology))))
}

func TestAmbiguousYAMLNumbersAreRejected(t *testing.T) {
	var output strings.Builder
	for _, edit := range [][2]string{
		{"cpu: 2", "cpu: 010"},
		{"cpu: 2", "cpu: 1e1"},
		{"cpu: 2", "cpu: 1_000"},
		{"cpu: 2", "cpu: 0x10"},
		{"cpu: 2", "cpu: .5"},
		{"cpu: 2", "cpu: .inf"},
		{"cpu: 2", "cpu: yes"},
		{"cpu: 2", "cpu: true"},
		{"[1, 2, 3]", "[1, 2, 1.10]"},
		{"[1, 2, 3]", "[01, 02, 3]"},
		{"name: east", "name: 1e5"},
	} {
		_, problems := Parse([]byte(strings.Replace(unquotedNumbersTopology, edit[0], edit[1], 1)), "")
		assert.Assert(t, len(problems.Errors()) > 0, edit[1])
		fmt.Fprintf(&output, "%s:\n", edit[1])
		for _, p := range problems.Errors() {
			fmt.Fprintf(&output, "  %v\n", p)
		}
	}
	golden.Assert(t, output.String(), "errors-numbers.golden")
}
