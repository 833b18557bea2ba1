package regions

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// HiddenValue replaces each Secret value in a recorded topology. It is a constant, because even a digest would allow guessing a weak
// password.
const HiddenValue = "(secret, not kept)"

// secretValue is a value that a patch may write into a Secret.
type secretValue struct {
	at   string // the object and field path, which are stable across topologies
	node *yaml.Node
}

// secretPatch is a patch's YAML documents and the Secret values in them.
type secretPatch struct {
	documents []*yaml.Node
	values    []secretValue
}

// WithoutSecrets returns the patch with its Secret values redacted, and whether it had any. A patch that might target a Secret is treated
// as one that does; others are unchanged.
func (p Patch) WithoutSecrets() (Patch, bool) {
	read, err := p.secrets()
	switch {
	case err != nil: // its content is unknown
		p.Patch = HiddenValue
		return p, true
	case len(read.values) == 0:
		return p, false
	}
	for _, v := range read.values {
		v.set(HiddenValue)
	}
	p.Patch = read.text()
	return p, true
}

// incomplete reports whether the patch would write RedactedValue into a Secret.
func (p Patch) incomplete() bool {
	if !strings.Contains(p.Patch, HiddenValue) {
		return false
	}
	read, err := p.secrets()
	return err == nil && slices.ContainsFunc(read.values, func(v secretValue) bool { return v.node.Value == HiddenValue })
}

func (v secretValue) set(text string) {
	*v.node = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// secrets fails if the patch is not YAML, or if its aliases expand too far.
func (p Patch) secrets() (secretPatch, error) {
	var out secretPatch
	decoder := yaml.NewDecoder(strings.NewReader(p.Patch))
	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return out, nil
		case err != nil:
			return out, fmt.Errorf("the patch is not valid YAML: %w", err)
		}
		top, err := unaliased(root(&doc))
		if err != nil {
			return out, err
		}
		out.documents = append(out.documents, top)
		if top.Kind == yaml.SequenceNode {
			out.operations(p.Target, top)
			continue
		}
		out.manifest(p.Target, top)
	}
}

// text re-encodes the patch without its comments, which may contain a previous secret.
func (p secretPatch) text() string {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2) //nolint:mnd // as people write it
	for _, doc := range p.documents {
		dropComments(doc)
		inBlocks(doc)
		if encoder.Encode(doc) != nil {
			return HiddenValue // unreachable: decoded nodes can be encoded
		}
	}
	if encoder.Close() != nil {
		return HiddenValue
	}
	return out.String()
}

// inBlocks removes flow style, because kustomize parses a patch that starts with [ as JSON.
func inBlocks(n *yaml.Node) {
	n.Style &^= yaml.FlowStyle
	for _, child := range n.Content {
		inBlocks(child)
	}
}

var errTooManyAliases = errors.New("the YAML aliases expand to too many values")

// unaliased returns a copy of a node with all aliases expanded, up to maxAliasedNodes.
func unaliased(n *yaml.Node) (*yaml.Node, error) {
	left := maxAliased
	return written(n, 0, &left)
}

func written(n *yaml.Node, aliases int, left *int) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		aliases, n = aliases+1, n.Alias
	}
	if aliases > 0 {
		*left--
	}
	if *left < 0 {
		return nil, errTooManyAliases
	}
	out := *n
	out.Anchor, out.Content = "", make([]*yaml.Node, len(n.Content))
	for i, child := range n.Content {
		var err error
		if out.Content[i], err = written(child, aliases, left); err != nil {
			return nil, err
		}
	}
	return &out, nil
}
