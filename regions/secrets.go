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

// HiddenValue replaces each value of a Secret in the copy of a topology that is kept. It says nothing about the value: even a
// digest would let people guess a weak password.
const HiddenValue = "(secret, not kept)"

// secretValue is a value that a patch writes into a Secret, or may write into one.
type secretValue struct {
	at   string // object and path of the value, the same in every topology that writes it
	node *yaml.Node
}

// secretPatch is the text of a patch, with the secret values in it.
type secretPatch struct {
	documents []*yaml.Node
	values    []secretValue
}

// WithoutSecrets returns the patch without the values that it writes into Secrets, and whether there were any. Patches of other
// objects stay as they are. If it is not certain that a patch changes no Secret, it is treated as one that does.
func (p Patch) WithoutSecrets() (Patch, bool) {
	read, err := p.secrets()
	switch {
	case err != nil: // its content is not known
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

// incomplete reports whether the patch would write HiddenValue into a Secret.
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

// secrets reads the patch. An error means that it is not YAML, or that it is larger than any real patch.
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

// text writes the patch anew, without its comments: they may contain a former value.
func (p secretPatch) text() string {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2) //nolint:mnd // as people write it
	for _, doc := range p.documents {
		dropComments(doc)
		inBlocks(doc)
		if encoder.Encode(doc) != nil {
			return HiddenValue // what was read can also be written
		}
	}
	if encoder.Close() != nil {
		return HiddenValue
	}
	return out.String()
}

// inBlocks writes lists and mappings line by line, since kustomize takes a patch that begins with [ for JSON.
func inBlocks(n *yaml.Node) {
	n.Style &^= yaml.FlowStyle
	for _, child := range n.Content {
		inBlocks(child)
	}
}

// errTooManyAliases: see maxAliased.
var errTooManyAliases = errors.New("the YAML aliases expand to too many values")

// unaliased returns a copy of a node in which every alias is written out.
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
