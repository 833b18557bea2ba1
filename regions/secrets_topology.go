package regions

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// WithoutSecrets returns a topology's text with the Secret values in its patches redacted, and whether it had any. Text without such
// values is returned unchanged. It fails if the text is not YAML.
func WithoutSecrets(text string) (string, bool, error) {
	if !strings.Contains(text, "patch") {
		return text, false, nil
	}
	top, err := readPatches(text)
	if err != nil {
		return "", false, err
	}
	hidden := false
	for _, p := range top.patches {
		without, some := p.Patch.WithoutSecrets()
		if some {
			p.write(without.Patch)
			hidden = true
		}
	}
	if !hidden {
		return text, false, nil
	}
	out, err := encoded(top.root)
	return out, true, err
}

// WithSecretsOf reverses RedactSecrets. It takes each value from the same location in the current topology: the same field and object, in
// a patch for the same clusters. A value without a match is left empty, and listed in missing.
func WithSecretsOf(text string, today []byte) (filled string, missing []string, err error) {
	if !strings.Contains(text, HiddenValue) {
		return text, nil, nil
	}
	top, err := readPatches(text)
	if err != nil {
		return "", nil, err
	}
	present, err := readPatches(string(today))
	if err != nil {
		return "", nil, err
	}
	known := map[string]*yaml.Node{}
	present.eachSecret(func(_ writtenPatch, place string, v secretValue) { known[place] = v.node })
	changed := map[*yaml.Node]bool{}
	top.eachSecret(func(p writtenPatch, place string, v secretValue) {
		if v.node.Value != HiddenValue {
			return
		}
		value := known[place]
		if value == nil || value.Value == HiddenValue {
			missing = append(missing, p.where+": "+strings.Trim(v.at, "/ "))
			value = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str"}
		}
		*v.node = *value
		changed[p.node] = true
	})
	for _, p := range top.patches {
		if changed[p.node] {
			p.write(p.read.text())
		}
	}
	filled, err = encoded(top.root)
	return filled, missing, err
}

// writtenPatch is an inline patch and its location in the file.
type writtenPatch struct {
	Patch

	where string // spec, or the name of a cluster
	node  *yaml.Node
	read  secretPatch
}

func (p writtenPatch) write(text string) {
	*p.node = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// patchesIn is a topology's YAML tree and its inline patches.
type patchesIn struct {
	root    *yaml.Node
	patches []writtenPatch
}

// readPatches also accepts an invalid topology, because the state ConfigMap may contain any text.
func readPatches(text string) (patchesIn, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(InUTF8([]byte(text)), &doc); err != nil {
		return patchesIn{}, errors.New("the topology is not valid YAML") // the parser's error may quote a secret
	}
	top, err := unaliased(root(&doc))
	if err != nil {
		return patchesIn{}, fmt.Errorf("cannot read the topology: %w", err)
	}
	out := patchesIn{root: top}
	spec := valueOf(top, "spec")
	out.add("spec", spec)
	for _, region := range valueOf(spec, "regions").Content {
		for _, cluster := range valueOf(region, "clusters").Content {
			out.add("cluster "+valueOf(cluster, "name").Value, cluster)
		}
	}
	return out, nil
}

func (t *patchesIn) add(where string, owner *yaml.Node) {
	for _, entry := range valueOf(owner, "patches").Content {
		p := writtenPatch{where: where, node: valueOf(entry, "patch")}
		if p.node.Kind == 0 {
			continue
		}
		if p.Patch.Patch = p.node.Value; valueOf(entry, "target").Decode(&p.Target) != nil {
			p.Target = &PatchTarget{} // an undecodable target may match a Secret
		}
		t.patches = append(t.patches, p)
	}
}

// eachSecret visits the values that patches write into Secrets. location identifies a value, and is stable across topologies.
func (t *patchesIn) eachSecret(visit func(p writtenPatch, place string, v secretValue)) {
	times := map[string]int{}
	for i := range t.patches {
		p := &t.patches[i]
		read, err := p.secrets()
		if err != nil {
			continue // the whole patch is redacted
		}
		p.read = read
		target := PatchTarget{}
		if p.Target != nil {
			target = *p.Target
		}
		for _, v := range read.values {
			place := fmt.Sprintf("%s %q %s", p.where, target, v.at)
			times[place]++
			visit(*p, fmt.Sprint(place, " ", times[place]), v)
		}
	}
}

func encoded(node *yaml.Node) (string, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2) //nolint:mnd // as people write it
	if err := errors.Join(encoder.Encode(node), encoder.Close()); err != nil {
		return "", fmt.Errorf("cannot re-encode the topology: %w", err)
	}
	return out.String(), nil
}
