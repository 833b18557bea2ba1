package yamlnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	// MaxBytes is how much aliases may add to a text.
	MaxBytes = 2 << 20
	// nodeBytes is added for each key and value, so that the limit also bounds their number.
	nodeBytes = 64
	// maxEmbedding is how many levels of YAML inside strings are measured, as for a patch in an inline transformer of a kustomization.
	maxEmbedding = 3
)

// Message and Hint describe a LimitError.
const (
	Message = "YAML aliases are recursive, or expand to more than the limit of 2 MiB"
	Hint    = "remove aliases (*NAME), or shorten the values that they repeat"
)

// LimitError reports the line at which aliases exceed MaxBytes.
type LimitError struct{ Line int }

// Error implements error.
func (e LimitError) Error() string { return fmt.Sprintf("line %d: %s; %s", e.Line, Message, Hint) }

// Check returns a LimitError if aliases add more than MaxBytes to the documents of a text. It expands nothing, and leaves syntax errors
// to the caller's parser.
func Check(text []byte) error { return new(Budget).Spend(text) }

// Budget shares MaxBytes between several texts.
type Budget struct{ spent int }

// Spend is Check, counting the texts that the budget has accepted so far.
func (b *Budget) Spend(text []byte) error {
	m := meter{added: b.spent, sizes: map[*yaml.Node]int{}}
	if m.measureText(text, 0); m.added > MaxBytes {
		return LimitError{m.line}
	}
	b.spent = m.added
	return nil
}

type meter struct {
	added int
	line  int                // of the last node of the outermost text
	sizes map[*yaml.Node]int // of the anchored nodes, expanded
}

func (m *meter) measureText(text []byte, level int) {
	if !bytes.ContainsAny(text, `*\!`) { // an escape sequence or a tag can hide the alias of an embedded text
		return
	}
	before := m.added
	if m.measureDocuments(text, level) {
		return
	}
	// The parser looks ahead, so an error in one document hides the previous one, which another parser would still expand.
	parsed, firstLine, start := m.added, 0, 0
	m.added = before
	for _, marker := range append(documentMarkerPattern.FindAllIndex(text, -1), []int{len(text), len(text)}) {
		if m.measureDocuments(text[start:marker[0]], level); m.added > MaxBytes {
			break
		}
		firstLine, start = firstLine+bytes.Count(text[start:marker[0]], []byte("\n")), marker[1]
	}
	if m.added = max(m.added, parsed); level == 0 {
		m.line += firstLine
	}
}

var documentMarkerPattern = regexp.MustCompile(`(?m)^(---|\.\.\.)`)

// measureDocuments returns false after a syntax error.
func (m *meter) measureDocuments(text []byte, level int) bool {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); m.added <= MaxBytes; {
		var document yaml.Node
		if err := decoder.Decode(&document); err != nil {
			return errors.Is(err, io.EOF)
		}
		m.measureNode(&document, level, level < maxEmbedding)
	}
	return true
}

// measureNode returns a node's expanded size. mayEmbed is false for strings that no reader parses as YAML.
func (m *meter) measureNode(n *yaml.Node, level int, mayEmbed bool) int {
	if m.added > MaxBytes {
		return 0
	}
	if level == 0 {
		m.line = n.Line
	}
	if n.Kind == yaml.AliasNode {
		m.added += m.sizes[n.Alias]
		return m.sizes[n.Alias]
	}
	size := nodeBytes + len(n.Value)
	if n.Anchor != "" {
		m.sizes[n], mayEmbed = MaxBytes+1, level < maxEmbedding // an alias inside its own anchor is infinite
		defer func() { m.sizes[n] = size }()
	}
	if before, text := m.added, ""; mayEmbed && n.Kind == yaml.ScalarNode && n.Decode(&text) == nil {
		m.measureText([]byte(text), level+1)
		size += m.added - before
	}
	for i, child := range n.Content {
		size += m.measureNode(child, level, mayEmbed && !isOpaqueData(n, i))
	}
	return size
}

// isOpaqueData reports whether a child of a node is the content of a ConfigMap or Secret.
func isOpaqueData(parent *yaml.Node, i int) bool {
	return parent.Kind == yaml.MappingNode && i%2 == 1 &&
		slices.Contains([]string{"data", "stringData", "literals"}, parent.Content[i-1].Value)
}
