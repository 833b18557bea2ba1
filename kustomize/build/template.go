package build

import (
	"bytes"
	"fmt"
	"path"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/runtime"
	sigsyaml "sigs.k8s.io/yaml"
)

// template is build output with placeholders for its variables.
type template struct {
	segments [][]byte // the text around the placeholders
	order    []int    // the variable between each pair of segments
	objects  []map[string]any
}

// placeholder returns a string or number that is unlikely to occur in real manifests.
func placeholder(variable int, number bool) string {
	if number {
		const first = 735_190_000
		return strconv.Itoa(first + variable)
	}
	return fmt.Sprintf("quorate-placeholder-%05d", variable)
}

// templateOf builds a member with placeholders, in a sibling directory so that relative paths resolve to the same files.
func (w *builder) templateOf(m member) (template, error) {
	dir := w.out[m.at].Dir
	sibling := path.Join(path.Dir(dir), ".template")
	names := w.filesOf()[dir]
	manifests, err := manifestsOf(w.files, names)
	if err != nil {
		return template{}, err
	}
	defer func() { _ = w.memory.RemoveAll(path.Join("/", sibling)) }() // no longer needed
	variables := 0
	for _, name := range names {
		data := w.files[name]
		if manifests[name] {
			if data, variables, err = withPlaceholders(data, variables); err != nil {
				return template{}, err
			}
		}
		if err := w.memory.WriteFile(path.Join("/", sibling, strings.TrimPrefix(name, dir)), data); err != nil {
			return template{}, err
		}
	}
	text, err := w.kustomize(sibling)
	if err != nil {
		return template{}, err
	}
	return parseTemplate(text, m.signature.values)
}

// withPlaceholders replaces a manifest's variables with placeholders, numbered from the given offset.
func withPlaceholders(data []byte, variables int) ([]byte, int, error) {
	docs, err := documents(data)
	if err != nil {
		return nil, 0, err
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	for _, doc := range docs {
		r := reader{out: &bytes.Buffer{}, variables: hasPods(doc)}
		r.node(doc, nil)
		for i, n := range r.nodes {
			n.Value, n.Style = placeholder(variables+i, r.values[i].number), 0
		}
		variables += len(r.nodes)
		if err := encoder.Encode(doc); err != nil {
			return nil, 0, err
		}
	}
	return out.Bytes(), variables, encoder.Close()
}

// parseTemplate locates the placeholders in build output. Each must be present, as a complete value.
func parseTemplate(text []byte, values []value) (template, error) {
	var m template
	found := map[int]bool{}
	wanted := map[string]int{}
	for variable, v := range values {
		wanted[placeholder(variable, v.number)] = variable
	}
	from, at := 0, 0
	for line := range bytes.Lines(text) {
		content := strings.TrimSuffix(string(line), "\n")
		last := content[strings.LastIndexByte(content, ' ')+1:]
		if variable, isPlaceholder := wanted[last]; isPlaceholder {
			m.segments = append(m.segments, text[from:at+len(content)-len(last)])
			m.order = append(m.order, variable)
			from, found[variable] = at+len(content), true
		}
		at += len(line)
	}
	m.segments = append(m.segments, text[from:])
	for marker, variable := range wanted {
		if !found[variable] {
			return template{}, fmt.Errorf("placeholder %d is missing from the build output", variable)
		}
		for _, segment := range m.segments {
			if bytes.Contains(segment, []byte(marker)) {
				return template{}, fmt.Errorf("placeholder %d is part of another value", variable)
			}
		}
	}
	var err error
	m.objects, err = Objects(text)
	return m, err
}

// fill replaces the placeholders with values.
func (m template) fill(values []value) ([]byte, []map[string]any) {
	var out bytes.Buffer
	for i, variable := range m.order {
		out.Write(m.segments[i])
		out.WriteString(values[variable].written())
	}
	out.Write(m.segments[len(m.segments)-1])
	known := make(map[any]any, len(values))
	for variable, v := range values {
		if v.number {
			known[decoded(placeholder(variable, true))] = decoded(v.text)
			continue
		}
		known[placeholder(variable, false)] = v.text
	}
	objects := make([]map[string]any, len(m.objects))
	for i, object := range m.objects {
		objects[i], _ = replaceAll(runtime.DeepCopyJSON(object), known).(map[string]any)
	}
	return out.Bytes(), objects
}

// decoded parses a number of at most nine digits.
func decoded(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64) // validated by simpleNumberPattern
	return n
}

// written formats the value like kustomize, which quotes strings that YAML would parse as another type.
func (v value) written() string {
	if v.number {
		return v.text
	}
	text, err := sigsyaml.Marshal([]string{v.text})
	if err != nil {
		return v.text // a string always marshals
	}
	return strings.TrimSuffix(strings.TrimPrefix(string(text), "- "), "\n")
}

// replaceAll modifies its argument in place.
func replaceAll(in any, known map[any]any) any {
	switch v := in.(type) {
	case map[string]any:
		for key, child := range v {
			v[key] = replaceAll(child, known)
		}
	case []any:
		for i, child := range v {
			v[i] = replaceAll(child, known)
		}
	case string, int64:
		if value, isPlaceholder := known[v]; isPlaceholder {
			return value
		}
	}
	return in
}
