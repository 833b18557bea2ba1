package stub

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions/load"
)

// CorefileSource is a Corefile, or a YAML or JSON manifest that contains its ConfigMap, possibly among other objects or in a List.
type CorefileSource struct {
	Corefile string
	text     string
	value    *yaml.Node // the Corefile key's value; nil if text is a plain Corefile
}

// apiVersionPattern distinguishes a manifest from a Corefile.
var apiVersionPattern = regexp.MustCompile(`(?m)^[^#\n]*\bapiVersion["']?[ \t]*:`)

// ParseCorefileSource finds the Corefile in text. The optional configMap selects among several ConfigMaps. An empty Corefile is rejected
// as a failed export: with only the stub entry, the cluster would resolve no other names.
func ParseCorefileSource(text, configMap string) (CorefileSource, error) {
	file := CorefileSource{Corefile: text, text: text}
	if apiVersionPattern.MatchString(text) || strings.ContainsRune(text, 0) { // the error then names the encoding
		var err error
		if file, err = readManifest(text, configMap); err != nil {
			return file, err
		}
	}
	if c, err := parseCorefile(file.Corefile); err == nil && len(c.blocks)+len(c.imports) == 0 {
		return file, errors.New("the Corefile is empty: export it from the cluster again")
	}
	return file, nil
}

func readManifest(text, configMap string) (CorefileSource, error) {
	documents, err := parseYAMLDocuments(text)
	if err != nil {
		return CorefileSource{}, fmt.Errorf("cannot parse the manifest: %w; fix it, or pass only the Corefile", explainYAMLError(err, text))
	}
	var names, others []string
	var found *yaml.Node
	for _, object := range objectsInDocuments(documents) {
		name := yamlnode.At(object, "metadata", "name").Value
		value := yamlnode.Lookup(object, "data", CorefileKey)
		switch {
		case yamlnode.At(object, "kind").Value != "ConfigMap" || value == nil || value.Kind != yaml.ScalarNode:
			others = append(others, strings.TrimSpace(yamlnode.At(object, "kind").Value+" "+name))
		case configMap == "" || configMap == name:
			found, names = value, append(names, name)
		default:
			others = append(others, "ConfigMap "+name)
		}
	}
	switch {
	case len(names) > 1:
		return CorefileSource{}, fmt.Errorf("ConfigMaps %s each contain a %s: select one with --config-map", strings.Join(names, " and "),
			CorefileKey)
	case found == nil:
		return CorefileSource{}, fmt.Errorf("the manifest contains no %s with the key %s (found: %s): pass the ConfigMap that CoreDNS uses",
			strings.TrimSpace("ConfigMap "+configMap), CorefileKey, strings.Join(others, ", "))
	}
	return CorefileSource{Corefile: found.Value, text: text, value: found}, nil
}

// explainYAMLError replaces a parser error with its cause, if that is the encoding, a Markdown code fence or an invisible character.
func explainYAMLError(err error, text string) error {
	data := texts.Decode([]byte(text))
	if _, found := load.DiagnoseText(data, 0); found {
		return load.ExplainYAMLError(err, data)
	}
	return err
}

// WithCorefile returns the file's text with the Corefile replaced and all other bytes preserved.
func (f CorefileSource) WithCorefile(corefile string) (string, error) {
	switch {
	case f.value == nil:
		return corefile, nil
	case corefile == f.Corefile:
		return f.text, nil
	}
	out, ok := replaceScalar(f.text, f.value, corefile)
	if ok {
		ok = differsOnlyAtNode(f.text, out, f.value, corefile)
	}
	if !ok {
		return "", &SyntaxError{
			Line: f.value.Line, Why: "cannot add quorate's DNS forwarding rule (the stub entry) to this " + CorefileKey +
				" without changing other parts of the manifest. Rewrite the value as a YAML block scalar (`" + CorefileKey + ": |`), " +
				"with Unix or Windows line endings",
		}
	}
	return out, nil
}

// parseYAMLDocuments also accepts JSON. Node positions are relative to the whole text.
func parseYAMLDocuments(text string) ([]*yaml.Node, error) {
	if err := yamlnode.Check([]byte(text)); err != nil {
		return nil, err
	}
	return yamlnode.Documents([]byte(text))
}

// objectsInDocuments returns the objects in the documents, expanding Lists.
func objectsInDocuments(nodes []*yaml.Node) []*yaml.Node {
	var out []*yaml.Node
	for _, n := range nodes {
		if n.Kind == yaml.DocumentNode {
			out = append(out, objectsInDocuments(n.Content)...)
			continue
		}
		if items := yamlnode.Lookup(n, "items"); items != nil && strings.HasSuffix(yamlnode.At(n, "kind").Value, "List") {
			out = append(out, objectsInDocuments(items.Content)...)
			continue
		}
		if n.Kind == yaml.MappingNode {
			out = append(out, n)
		}
	}
	return out
}

// differsOnlyAtNode parses both texts and reports whether the given node's new value is the only difference.
func differsOnlyAtNode(before, after string, at *yaml.Node, value string) bool {
	old, err := parseYAMLDocuments(before)
	edited, failed := parseYAMLDocuments(after)
	if err != nil || failed != nil {
		return false
	}
	same := func(a, b *yaml.Node) bool {
		if a.Line == at.Line && a.Column == at.Column && a.Kind == yaml.ScalarNode {
			return b.Value == value
		}
		return a.Value == b.Value
	}
	return slices.EqualFunc(nodesWithDescendants(old), nodesWithDescendants(edited), func(a, b *yaml.Node) bool {
		return a.Kind == b.Kind && a.Tag == b.Tag && a.HeadComment == b.HeadComment && a.LineComment == b.LineComment &&
			a.FootComment == b.FootComment && same(a, b)
	})
}

// nodesWithDescendants returns the nodes and their descendants in document order.
func nodesWithDescendants(nodes []*yaml.Node) []*yaml.Node {
	var out []*yaml.Node
	for _, n := range nodes {
		out = append(append(out, n), nodesWithDescendants(n.Content)...)
	}
	return out
}

// replaceScalar replaces a YAML value in place, or returns false if its style does not allow that. A literal block keeps its header and
// indentation.
func replaceScalar(text string, value *yaml.Node, to string) (string, bool) {
	lines := strings.SplitAfter(text, "\n")
	switch {
	case strings.ContainsAny(strings.ReplaceAll(text, "\r\n", ""), "\r\u0085\u2028\u2029"): // YAML counts them as line breaks
	case value.Style == yaml.LiteralStyle && strings.TrimSpace(value.Value) != "":
		return replaceBlockScalar(lines, value, to), true
	case value.Style == yaml.DoubleQuotedStyle || value.Style == yaml.SingleQuotedStyle:
		return replaceQuotedScalar(text, lines, value, to)
	}
	return "", false
}

func replaceBlockScalar(lines []string, value *yaml.Node, to string) string {
	old := splitLines(value.Value)
	first := slices.IndexFunc(old, func(line string) bool { return line != "" })
	indent := strings.TrimSuffix(strings.TrimRight(lines[value.Line+first], "\r\n"), old[first])
	end := value.Line + len(old)
	newline := lastLineEnding(lines[value.Line-1])
	block := splitLines(to)
	for i, line := range block {
		if line != "" {
			block[i] = indent + line
		}
	}
	last := lines[end-1][len(strings.TrimRight(lines[end-1], "\r\n")):] // the file may have no final newline
	return strings.Join(lines[:value.Line], "") + strings.Join(block, newline) + last + strings.Join(lines[end:], "")
}

// replaceQuotedScalar writes the value as a JSON string, which is also valid YAML.
func replaceQuotedScalar(text string, lines []string, value *yaml.Node, to string) (string, bool) {
	line := []rune(strings.TrimPrefix(lines[value.Line-1], byteOrderMark))
	at := len(strings.Join(lines[:value.Line], "")) - len(string(line[min(value.Column-1, len(line)):]))
	if at >= len(text) || text[at] != '"' && text[at] != '\'' {
		return "", false
	}
	quote := text[at]
	for i := at + 1; i < len(text); i++ {
		switch {
		case quote == '"' && text[i] == '\\', quote == '\'' && strings.HasPrefix(text[i:], "''"):
			i++
		case text[i] == quote:
			return text[:at] + quoteJSON(to) + text[i+1:], true
		}
	}
	return "", false
}

func splitLines(text string) []string { return strings.Split(strings.TrimSuffix(text, "\n"), "\n") }
