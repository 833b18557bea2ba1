package regions

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
)

// RedactSecrets returns a topology's text with the Secret values in its patches redacted, and whether it had any. Text without such
// values is returned unchanged. It fails if the text is not YAML.
func RedactSecrets(text string) (string, bool, error) {
	if !strings.Contains(text, "patch") {
		return text, false, nil
	}
	top, err := parseInlinePatches(text)
	if err != nil {
		return "", false, err
	}
	hidden := false
	for _, p := range top.patches {
		without, some := p.Patch.RedactSecrets()
		if some {
			p.setText(without.Patch)
			hidden = true
		}
	}
	if !hidden {
		return text, false, nil
	}
	out, err := EncodeYAMLNode(top.root)
	return out, true, err
}

// RestoreSecrets reverses RedactSecrets. It takes each value from the same location in the current topology: the same field and object, in
// a patch for the same clusters. A value without a match is left empty, and listed in missing.
func RestoreSecrets(text string, current []byte) (filled string, missing []string, err error) {
	if !strings.Contains(text, RedactedValue) {
		return text, nil, nil
	}
	top, err := parseInlinePatches(text)
	if err != nil {
		return "", nil, err
	}
	present, err := parseInlinePatches(string(current))
	if err != nil {
		return "", nil, err
	}
	known := map[string]*yaml.Node{}
	present.forEachSecretValue(func(_ inlinePatch, location string, v secretValue) { known[location] = v.node })
	changed := map[*yaml.Node]bool{}
	top.forEachSecretValue(func(p inlinePatch, location string, v secretValue) {
		if v.node.Value != RedactedValue {
			return
		}
		value := known[location]
		if value == nil || value.Value == RedactedValue {
			missing = append(missing, p.where+": "+strings.Trim(v.at, "/ "))
			value = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str"}
		}
		*v.node = *value
		changed[p.node] = true
	})
	for _, p := range top.patches {
		if changed[p.node] {
			p.setText(p.parsed.encodeYAML())
		}
	}
	filled, err = EncodeYAMLNode(top.root)
	return filled, missing, err
}

// inlinePatch is an inline patch and its location in the file.
type inlinePatch struct {
	Patch

	where  string // spec, or the name of a cluster
	node   *yaml.Node
	parsed parsedPatch
}

func (p inlinePatch) setText(text string) {
	*p.node = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// topologyPatches is a topology's YAML tree and its inline patches.
type topologyPatches struct {
	root    *yaml.Node
	patches []inlinePatch
}

// parseInlinePatches also accepts an invalid topology, because the state ConfigMap may contain any text.
func parseInlinePatches(text string) (topologyPatches, error) {
	data := texts.Decode([]byte(text))
	if err := yamlnode.Check(data); err != nil {
		return topologyPatches{}, fmt.Errorf("cannot read the topology: %w", err)
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil {
		return topologyPatches{}, errors.New("the topology is not valid YAML") // the parser's error may quote a secret
	}
	top, err := expandAliases(yamlnode.Root(&doc))
	if err != nil {
		return topologyPatches{}, fmt.Errorf("cannot read the topology: %w", err)
	}
	out := topologyPatches{root: top}
	spec := yamlnode.At(top, "spec")
	out.collectFrom("spec", spec)
	for _, region := range yamlnode.At(spec, "regions").Content {
		for _, cluster := range yamlnode.At(region, "clusters").Content {
			out.collectFrom("cluster "+yamlnode.At(cluster, "name").Value, cluster)
		}
	}
	return out, nil
}

func (t *topologyPatches) collectFrom(where string, owner *yaml.Node) {
	for _, entry := range yamlnode.At(owner, "patches").Content {
		p := inlinePatch{where: where, node: yamlnode.At(entry, "patch")}
		if p.node.Kind == 0 {
			continue
		}
		if p.Patch.Patch = p.node.Value; yamlnode.At(entry, "target").Decode(&p.Target) != nil {
			p.Target = &PatchTarget{} // an undecodable target may match a Secret
		}
		t.patches = append(t.patches, p)
	}
}

// forEachSecretValue visits the values that patches write into Secrets. location identifies a value, and is stable across topologies.
func (t *topologyPatches) forEachSecretValue(visit func(p inlinePatch, location string, v secretValue)) {
	times := map[string]int{}
	for i := range t.patches {
		p := &t.patches[i]
		read, err := p.parseSecretValues()
		if err != nil {
			continue // the whole patch is redacted
		}
		p.parsed = read
		target := PatchTarget{}
		if p.Target != nil {
			target = *p.Target
		}
		for _, v := range read.values {
			location := fmt.Sprintf("%s %q %s", p.where, target, v.at)
			times[location]++
			visit(*p, fmt.Sprint(location, " ", times[location]), v)
		}
	}
}

// EncodeWithoutSpecFields formats a topology without some fields of its spec. It expands the aliases, whose anchors may be in those.
func EncodeWithoutSpecFields(node *yaml.Node, fields ...string) (string, error) {
	root, err := expandAliases(node)
	if err != nil {
		return "", fmt.Errorf("cannot read the topology: %w", err)
	}
	spec := yamlnode.At(root, "spec")
	var kept []*yaml.Node
	for pair := range slices.Chunk(spec.Content, 2) {
		if !slices.Contains(fields, pair[0].Value) {
			kept = append(kept, pair...)
		}
	}
	spec.Content = kept
	return EncodeYAMLNode(root)
}

// EncodeYAMLNode formats a topology as it is recorded.
func EncodeYAMLNode(node *yaml.Node) (string, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2) //nolint:mnd // conventional YAML indentation
	if err := errors.Join(encoder.Encode(node), encoder.Close()); err != nil {
		return "", fmt.Errorf("cannot re-encode the topology: %w", err)
	}
	return out.String(), nil
}
