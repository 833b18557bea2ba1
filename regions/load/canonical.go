package load

import (
	"bytes"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// CanonicalYAML encodes a valid topology, including all defaults, so that Parse returns the same topology again. The output is
// deterministic; comments and the original formatting are lost. Secret values in inline patches are not redacted.
func CanonicalYAML(t *regions.Topology) ([]byte, error) {
	var doc yaml.Node
	if err := doc.Encode(t); err != nil {
		return nil, fmt.Errorf("cannot encode topology %s: %w", t.Metadata.Name, err)
	}
	list := yamlnode.At(yamlnode.At(&doc, "spec"), "regions")
	for i, region := range t.Spec.Regions {
		clusters := yamlnode.At(list.Content[i], "clusters")
		for j, c := range region.Clusters {
			if c.Replicas == 0 && len(c.Pools) == 0 {
				// omitempty dropped the field, but Parse requires a replica count.
				n := clusters.Content[j]
				n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: "replicas"},
					&yaml.Node{Kind: yaml.ScalarNode, Value: "0"})
			}
		}
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(&doc), encoder.Close()); err != nil {
		return nil, fmt.Errorf("cannot encode topology %s: %w", t.Metadata.Name, err)
	}
	return out.Bytes(), nil
}

// RecordedText returns a topology file as the clusters store it. It has no comments, which may contain things that should not be stored.
// It has no schedules and no monitor either: their live objects describe them, and an older eviction webhook would reject the fields.
func RecordedText(data []byte) (string, error) {
	node := readSingleDocument(data, "", newProblemCollector())
	if node == nil {
		return "", errors.New("the file does not contain a topology")
	}
	yamlnode.DropComments(node)
	if spec := yamlnode.At(node, "spec"); yamlnode.At(spec, "schedules").Kind != 0 || yamlnode.At(spec, "monitor").Kind != 0 {
		return regions.EncodeWithoutSpecFields(node, "schedules", "monitor")
	}
	return regions.EncodeYAMLNode(node)
}
