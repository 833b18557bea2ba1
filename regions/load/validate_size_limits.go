package load

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/internal/yamlnode"
)

// Topology limits. Every step reads all clusters, so a run's cost grows with replicas times clusters (see docs/benchmarks.md). The limits
// are far above any real deployment, and catch typos such as 300000 for 3.
const (
	maxClusters      = 200
	maxTotalReplicas = survival.MaxTotalReplicas
	maxPoolReplicas  = 1000
)

// rejectTooManyClusters runs before all other checks, whose output for so many clusters would flood the screen.
func rejectTooManyClusters(topology *yaml.Node, f *problemCollector) bool {
	spec, n := resolvedMappingValue(topology, "spec"), 0
	for _, region := range sequenceItems(resolvedMappingValue(spec, "regions")) {
		n += len(sequenceItems(resolvedMappingValue(region, "clusters")))
	}
	if n <= maxClusters {
		return false
	}
	at := spec.Content[slices.IndexFunc(spec.Content, func(c *yaml.Node) bool { return c.Value == "regions" })]
	f.errorAt(sourcePosition{line: at.Line, column: at.Column}, "spec.regions", codeTooManyClusters,
		"split the clusters across several databases, each with its own topology file", "the topology has %d clusters; at most %d are "+
			"allowed", n,
		maxClusters)
	return true
}

// resolvedMappingValue follows aliases, but no merge keys, which may be recursive. It returns nil if there is no value.
func resolvedMappingValue(n *yaml.Node, key string) *yaml.Node {
	return yamlnode.Resolve(yamlnode.Lookup(yamlnode.Resolve(n), key))
}

// sequenceItems returns nil if n is not a sequence.
func sequenceItems(n *yaml.Node) []*yaml.Node {
	if n = yamlnode.Resolve(n); n == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	return n.Content
}
