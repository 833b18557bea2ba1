package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

type field struct {
	Description          string
	Default              any
	Enum                 []string
	Examples             []any
	Const                any
	Required             []string
	Properties           map[string]*field
	Items                *field
	AdditionalProperties json.RawMessage
}

const head = `# Topology reference

A topology is a single file, ` + "`topology.yaml`" + ` by default. ` + "`quorate init`" + ` generates one with a comment for each choice,
` + "`quorate validate`" + ` checks it, and the [JSON Schema](../schema/README.md) provides completion in editors. In field paths, [] stands
for the entries of a list. Durations are written like ` + "`30s`, `15m` or `1h30m`" + `.

The *Mutable* column shows whether a field can be changed after installation:

- *yes*: no replica restarts.
- *yes, restarts replicas*: the affected replicas restart one at a time.
- *no*: ` + "`quorate plan`" + ` refuses the change, and explains why and what to do instead.
`

// page returns the page, with a section for each object.
func page(schema string, changes map[string]change) (string, error) {
	var root field
	if err := json.Unmarshal([]byte(schema), &root); err != nil {
		return "", fmt.Errorf("read the schema: %w", err)
	}
	w := writer{changes: changes, written: map[string]string{}}
	w.out.WriteString(head)
	w.section("", &root)
	return w.out.String(), nil
}

// writer builds the page. An object type that several fields share gets one section, under the first of them.
type writer struct {
	out     strings.Builder
	changes map[string]change
	written map[string]string // an object's field names → the path of its section
}

// section writes the table of an object's fields, followed by the sections of its nested objects.
func (w *writer) section(path string, object *field) {
	if path != "" {
		fmt.Fprintf(&w.out, "\n## %s\n\n%s\n", path, inYAML(object, sentence(last(path), object.Description)))
	}
	w.out.WriteString("\n| Field | Description | Default | Example | Mutable |\n|---|---|---|---|---|\n")
	names := order(object)
	var below []func()
	for _, name := range names {
		f, at := object.Properties[name], join(path, name)
		if f.Items != nil && len(f.Items.Properties) > 0 {
			f, at = f.Items, at+"[]"
		}
		if len(f.Properties) == 0 {
			w.row(at, name, object)
			continue
		}
		what, _, _ := strings.Cut(inYAML(object, sentence(name, object.Properties[name].Description)), ". ")
		known := strings.Join(slices.Sorted(maps.Keys(f.Properties)), " ")
		section, found := w.written[known]
		if !found {
			section, w.written[known] = at, at
			below = append(below, func() { w.section(at, f) })
		}
		fmt.Fprintf(&w.out, "| `%s` | %s. | | | [%s](#%s) |\n", name, cell(strings.TrimSuffix(what, ".")), section, anchor(section))
	}
	for _, write := range below {
		write()
	}
}

func (w *writer) row(path, name string, object *field) {
	f := object.Properties[name]
	what := inYAML(object, sentence(name, f.Description))
	if len(f.Enum) > 0 {
		what += " One of: " + strings.Join(f.Enum, ", ") + "."
	}
	otherwise := ""
	switch {
	case slices.Contains(object.Required, name):
		otherwise = "required"
	case f.Default != nil:
		otherwise = code(f.Default)
	}
	c, _ := changeOf(w.changes, path)
	later := c.Later.text()
	if c.But != "" {
		later += ", " + c.But
	}
	fmt.Fprintf(&w.out, "| `%s` | %s | %s | %s | %s |\n", name, cell(what), otherwise, code(example(path, f, w.changes)), later)
}

// example returns a field's example, or nil if its default or its enum values are sufficient.
func example(path string, f *field, changes map[string]change) any {
	if f.Const != nil || len(f.Enum) > 0 {
		return f.Const
	}
	if c, found := changes[path]; found && c.To != nil {
		return c.To
	}
	if len(f.Examples) > 0 {
		return f.Examples[0]
	}
	if f.Items != nil && len(f.Items.Examples) > 0 {
		return []any{f.Items.Examples[0]}
	}
	return examples()[path]
}

// order puts scalar fields before nested objects, and regions and clusters last.
func order(object *field) []string {
	rank := func(name string) int {
		f := object.Properties[name]
		switch {
		case slices.Contains([]string{"apiVersion", "kind", "metadata", "name", "profile"}, name):
			return 0
		case name == "regions" || name == "clusters":
			return 3
		case len(f.Properties) > 0 || f.Items != nil && len(f.Items.Properties) > 0:
			return 2
		}
		return 1
	}
	names := slices.Sorted(maps.Keys(object.Properties))
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	return names
}

// sentence removes the leading identifier from a Go doc comment and returns the rest as a sentence.
func sentence(name, comment string) string {
	first, rest, _ := strings.Cut(comment, " ")
	if strings.EqualFold(strings.TrimSuffix(first, ":"), name) || isType(first, rest) {
		verb, after, _ := strings.Cut(rest, " ")
		if verb == "is" || verb == "are" {
			rest = after
		}
		comment = rest
	}
	if comment == "" {
		return ""
	}
	runes := []rune(comment)
	runes[0] = unicode.ToUpper(runes[0])
	return strings.TrimSuffix(string(runes), ".") + "."
}

// inYAML replaces the Go names of an object's fields in text with their YAML names.
func inYAML(object *field, text string) string {
	words := strings.Split(text, " ")
	for i, word := range words[min(1, len(words)):] {
		bare := strings.Trim(word, ".,;:")
		for name := range object.Properties {
			if strings.EqualFold(bare, name) && bare != name && bare != strings.ToUpper(bare) {
				words[i+1] = strings.Replace(word, bare, "`"+name+"`", 1)
			}
		}
	}
	return strings.Join(words, " ")
}

func isType(first, rest string) bool {
	capitals := strings.IndexFunc(first, unicode.IsUpper) == 0
	verb, _, _ := strings.Cut(rest, " ")
	return capitals && (verb == "is" || verb == "are" || strings.HasSuffix(verb, "s"))
}

func join(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

func last(path string) string {
	return strings.TrimSuffix(path[strings.LastIndexByte(path, '.')+1:], "[]")
}

// anchor returns the anchor that GitHub generates for a heading.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_' {
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

// code formats a value as single-line YAML in a Markdown code span.
func code(value any) string {
	if value == nil {
		return ""
	}
	var node yaml.Node
	if err := node.Encode(value); err != nil {
		return ""
	}
	node.Style |= yaml.FlowStyle
	text, err := yaml.Marshal(&node)
	if err != nil {
		return ""
	}
	return "`" + cell(strings.TrimSpace(string(text))) + "`"
}
