// Package yamlnode parses and navigates YAML nodes.
//
// Call [Check] before decoding any YAML that quorate did not write. The YAML libraries limit only the number of values that aliases
// expand to, so a small file that repeats one long string can exhaust memory.
package yamlnode

import (
	"bytes"
	"cmp"
	"errors"
	"io"

	"go.yaml.in/yaml/v3"
)

// Documents returns the documents of a text, including empty ones. After a syntax error, it also returns those before the error.
func Documents(text []byte) ([]*yaml.Node, error) {
	var documents []*yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return documents, nil
		case err != nil:
			return documents, err
		}
		documents = append(documents, &document)
	}
}

// Root unwraps a document node, and returns any other node unchanged.
func Root(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.DocumentNode && len(n.Content) > 0 {
		return n.Content[0]
	}
	return n
}

// IsNull reports whether a node is null or empty.
func IsNull(n *yaml.Node) bool {
	return n.Kind == 0 || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}

// Resolve returns the target of an alias, and any other node or nil unchanged.
func Resolve(n *yaml.Node) *yaml.Node {
	if n != nil && n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// Entry returns the key and the value of a mapping's entry, or nil if n is no mapping or lacks the key.
func Entry(n *yaml.Node, name string) (key, value *yaml.Node) {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i], n.Content[i+1]
		}
	}
	return nil, nil
}

// Lookup returns the node at a path of keys, or nil. It follows no aliases, so the node can be edited without changing another place.
func Lookup(n *yaml.Node, path ...string) *yaml.Node {
	for _, key := range path {
		_, n = Entry(n, key)
	}
	return n
}

// At is Lookup, but returns an empty node instead of nil.
func At(n *yaml.Node, path ...string) *yaml.Node { return cmp.Or(Lookup(n, path...), &yaml.Node{}) }

// Follow returns the value of a key as a decoder sees it, through aliases and merge keys, or nil. No alias may contain itself.
func Follow(n *yaml.Node, key string) *yaml.Node {
	n = Resolve(n)
	if value := Lookup(n, key); value != nil {
		return Resolve(value)
	}
	merged := Resolve(Lookup(n, "<<"))
	if merged == nil {
		return nil
	}
	if merged.Kind != yaml.SequenceNode {
		return Follow(merged, key)
	}
	for _, from := range merged.Content {
		if value := Follow(from, key); value != nil {
			return value
		}
	}
	return nil
}

// DropComments removes all comments, and reports whether there were any.
func DropComments(n *yaml.Node) (hadComments bool) {
	hadComments = n.HeadComment+n.LineComment+n.FootComment != ""
	n.HeadComment, n.LineComment, n.FootComment = "", "", ""
	for _, child := range n.Content {
		childHad := DropComments(child)
		hadComments = hadComments || childHad
	}
	return hadComments
}
