package regions

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/survival"
)

// Limits of a topology. Every step of a run reads all clusters, so its work grows with replicas times clusters
// (docs/benchmarks.md has figures). The limits are far above any real deployment, and catch typing errors (300000 instead of 3)
// before they are planned.
const (
	maxClusters      = 200
	maxTotalReplicas = survival.MaxTotalReplicas
	maxPoolReplicas  = 1000
)

// tooManyClusters refuses a topology with more clusters than quorate supports before anything else is checked: the other
// problems of so many clusters would fill the screen.
func tooManyClusters(topology *yaml.Node, f *findings) bool {
	spec, n := valueAt(topology, "spec"), 0
	for _, region := range itemsOf(valueAt(spec, "regions")) {
		n += len(itemsOf(valueAt(region, "clusters")))
	}
	if n <= maxClusters {
		return false
	}
	at := spec.Content[slices.IndexFunc(spec.Content, func(c *yaml.Node) bool { return c.Value == "regions" })]
	f.errorAt(place{line: at.Line, column: at.Column}, "spec.regions", codeTooManyClusters,
		"split the clusters across several databases, each with its own topology file", "the topology has %d clusters; at most %d are "+
			"allowed", n,
		maxClusters)
	return true
}

// valueAt returns the value of a key and follows an alias; it is nil if the node has no such key.
func valueAt(n *yaml.Node, key string) *yaml.Node {
	if n = behind(n); n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	return behind(valueOf(n, key))
}

// itemsOf returns the items of a list, and none if the node is not a list.
func itemsOf(n *yaml.Node) []*yaml.Node {
	if n = behind(n); n == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	return n.Content
}

// behind returns the node that an alias stands for, or else the node itself.
func behind(n *yaml.Node) *yaml.Node {
	if n != nil && n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}
