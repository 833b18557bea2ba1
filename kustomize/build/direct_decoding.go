package build

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"sigs.k8s.io/kustomize/api/resmap"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"
)

// kustomize writes an object as YAML, JSON and YAML again, and Objects reads it back through JSON. That takes longer than the build. The
// conversions change some values, so only objects whose values certainly survive them are decoded directly.

// decodeResources returns what Objects returns for the output of marshalResources.
func decodeResources(built resmap.ResMap) ([]map[string]any, error) {
	var out []map[string]any
	for _, resource := range built.Resources() {
		value, isPlain := decodePlainNode(resource.YNode())
		object, _ := value.(map[string]any)
		if !isPlain {
			text, err := resource.AsYAML()
			if err == nil {
				object, err = decodeObject(text)
			}
			if err != nil {
				return nil, err
			}
		}
		if err := validateObjectIdentity(object); err != nil {
			return nil, err
		}
		out = append(out, object)
	}
	return out, nil
}

// decodePlainNode returns false unless a node has only strings, small integers, Booleans and nulls in their usual spelling.
func decodePlainNode(n *kyaml.Node) (any, bool) {
	if n == nil || n.Anchor != "" || n.Style&(kyaml.TaggedStyle|kyaml.FoldedStyle) != 0 {
		return nil, false
	}
	switch tag := n.ShortTag(); {
	case n.Kind == kyaml.ScalarNode:
		return decodePlainScalar(n, tag)
	case n.Kind == kyaml.MappingNode && tag == kyaml.NodeTagMap:
		return decodePlainMapping(n)
	case n.Kind == kyaml.SequenceNode && tag == kyaml.NodeTagSeq:
		out := make([]any, len(n.Content))
		for i, child := range n.Content {
			var isPlain bool
			if out[i], isPlain = decodePlainNode(child); !isPlain {
				return nil, false
			}
		}
		return out, true
	}
	return nil, false
}

var plainKeyPattern = regexp.MustCompile(`^[A-Za-z_][-\w./]*$`)

func decodePlainMapping(n *kyaml.Node) (any, bool) {
	const maxKeyLength = 128 // longer keys are written in another syntax
	out := make(map[string]any, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		decoded, _ := decodePlainNode(n.Content[i])
		key, _ := decoded.(string)
		value, isPlain := decodePlainNode(n.Content[i+1])
		if _, isDuplicate := out[key]; isDuplicate || !isPlain || len(key) > maxKeyLength || !plainKeyPattern.MatchString(key) {
			return nil, false
		}
		out[key] = value
	}
	return out, true
}

func decodePlainScalar(n *kyaml.Node, tag string) (any, bool) {
	switch {
	case tag == kyaml.NodeTagString:
		return n.Value, isPlainText(n.Value)
	case n.Style != 0:
		return nil, false
	case tag == kyaml.NodeTagInt && simpleNumberPattern.MatchString(n.Value):
		return parseDigits(n.Value), true
	case tag == kyaml.NodeTagBool:
		return n.Value == "true", n.Value == "true" || n.Value == "false"
	}
	return nil, tag == kyaml.NodeTagNull && n.Value == "null"
}

// isPlainText excludes unprintable characters, and the white space around a text that block scalars do not always preserve.
func isPlainText(text string) bool {
	for _, r := range text {
		if r < ' ' && r != '\n' || r > '~' && (r == utf8.RuneError || r > 0xffff || !unicode.IsPrint(r)) {
			return false
		}
	}
	return !strings.HasPrefix(text, " ") && !strings.HasPrefix(text, "\n") && !strings.HasSuffix(text, "\n\n")
}
