package regions

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
)

// RedactedValue replaces each Secret value in a recorded topology. It is a constant, because even a digest would allow guessing a weak
// password.
const RedactedValue = "(secret, not kept)"

// secretValue is a value that a patch may write into a Secret.
type secretValue struct {
	at   string // the object and field path, which are stable across topologies
	node *yaml.Node
}

// parsedPatch is a patch's YAML documents and the Secret values in them.
type parsedPatch struct {
	documents []*yaml.Node
	values    []secretValue
}

// RedactSecrets returns the patch with its Secret values redacted, and whether it had any. A patch that might target a Secret is treated
// as one that does; others are unchanged.
func (p Patch) RedactSecrets() (Patch, bool) {
	read, err := p.parseSecretValues()
	switch {
	case err != nil: // its content is unknown
		p.Patch = RedactedValue
		return p, true
	case len(read.values) == 0:
		return p, false
	}
	for _, v := range read.values {
		*v.node = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: RedactedValue}
	}
	p.Patch = read.encodeYAML()
	return p, true
}

// HasRedactedValues reports whether the patch would write RedactedValue into a Secret.
func (p Patch) HasRedactedValues() bool {
	if !strings.Contains(p.Patch, RedactedValue) {
		return false
	}
	read, err := p.parseSecretValues()
	return err == nil && slices.ContainsFunc(read.values, func(v secretValue) bool { return v.node.Value == RedactedValue })
}

// parseSecretValues fails if the patch is not YAML, or if its aliases expand too far.
func (p Patch) parseSecretValues() (parsedPatch, error) {
	var out parsedPatch
	if err := yamlnode.Check([]byte(p.Patch)); err != nil {
		return out, err
	}
	decoder := yaml.NewDecoder(strings.NewReader(p.Patch))
	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return out, nil
		case err != nil:
			return out, fmt.Errorf("the patch is not valid YAML: %w", err)
		}
		top, err := expandAliases(yamlnode.Root(&doc))
		if err != nil {
			return out, err
		}
		out.documents = append(out.documents, top)
		if top.Kind == yaml.SequenceNode {
			out.scanJSONPatch(p.Target, top)
			continue
		}
		out.scanStrategicMerge(p.Target, top)
	}
}

// encodeYAML re-encodes the patch without its comments, which may contain a previous secret.
func (p parsedPatch) encodeYAML() string {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2) //nolint:mnd // conventional YAML indentation
	for _, doc := range p.documents {
		yamlnode.DropComments(doc)
		forceBlockStyle(doc)
		if encoder.Encode(doc) != nil {
			return RedactedValue // unreachable: decoded nodes can be encoded
		}
	}
	if encoder.Close() != nil {
		return RedactedValue
	}
	return out.String()
}

// forceBlockStyle removes flow style, because kustomize parses a patch that starts with [ as JSON.
func forceBlockStyle(n *yaml.Node) {
	n.Style &^= yaml.FlowStyle
	for _, child := range n.Content {
		forceBlockStyle(child)
	}
}

var errTooManyAliases = errors.New("the YAML aliases expand to too many values")

// expandAliases returns a copy of a node with all aliases expanded, up to MaxAliasedNodes.
func expandAliases(n *yaml.Node) (*yaml.Node, error) {
	budget := MaxAliasedNodes
	return copyExpandingAliases(n, 0, &budget)
}

func copyExpandingAliases(n *yaml.Node, aliases int, budget *int) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		aliases, n = aliases+1, n.Alias
	}
	if aliases > 0 {
		*budget--
	}
	if *budget < 0 {
		return nil, errTooManyAliases
	}
	out := *n
	out.Anchor, out.Content = "", make([]*yaml.Node, len(n.Content))
	for i, child := range n.Content {
		var err error
		if out.Content[i], err = copyExpandingAliases(child, aliases, budget); err != nil {
			return nil, err
		}
	}
	return &out, nil
}

// MaxAliasedNodes limits the nodes reached through YAML aliases. More than this is a mistake or a "billion laughs" attack.
const MaxAliasedNodes = 10_000
