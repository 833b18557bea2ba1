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

type schemaField struct {
	Description          string
	Default              any
	Enum                 []string
	Examples             []any
	Const                any
	Required             []string
	Properties           map[string]*schemaField
	Items                *schemaField
	AdditionalProperties json.RawMessage
}

const pageHeader = `# Topology reference

A topology is a single file, ` + "`topology.yaml`" + ` by default. ` + "`quorate init`" + ` generates one with a comment for each choice,
` + "`quorate validate`" + ` checks it, and the [JSON Schema](../schema/README.md) provides completion in editors. In field paths, [] stands
for the entries of a list. Durations are written like ` + "`30s`, `15m` or `1h30m`" + `.

The *Mutable* column shows whether a field can be changed after installation:

- *yes*: no replica restarts.
- *yes, restarts replicas*: the affected replicas restart in a rolling update.
- *no*: ` + "`quorate plan`" + ` refuses the change, and explains why and what to do instead.
`

// renderReferencePage returns the page, with a section for each object.
func renderReferencePage(schema string, changes map[string]fieldChange) (string, error) {
	var root schemaField
	if err := json.Unmarshal([]byte(schema), &root); err != nil {
		return "", fmt.Errorf("read the schema: %w", err)
	}
	w := pageWriter{changes: changes, sectionByFields: map[string]string{}}
	w.out.WriteString(pageHeader)
	w.writeSection("", &root)
	return w.out.String(), nil
}

// pageWriter builds the page. An object type that several fields share gets one section, under the first of them.
type pageWriter struct {
	out             strings.Builder
	changes         map[string]fieldChange
	sectionByFields map[string]string // an object's field names → the path of its section
}

// writeSection writes the table of an object's fields, followed by the sections of its nested objects.
func (w *pageWriter) writeSection(path string, object *schemaField) {
	if path != "" {
		fmt.Fprintf(&w.out, "\n## %s\n\n%s\n", path, replaceGoNamesWithYAML(object, docCommentToSentence(lastPathElement(path),
			object.Description)))
	}
	w.out.WriteString("\n| Field | Description | Default | Example | Mutable |\n|---|---|---|---|---|\n")
	names := sortedFieldNames(object)
	var subsections []func()
	for _, name := range names {
		f, fieldPath := object.Properties[name], joinFieldPath(path, name)
		if f.Items != nil && len(f.Items.Properties) > 0 {
			f, fieldPath = f.Items, fieldPath+"[]"
		}
		if len(f.Properties) == 0 {
			w.writeFieldRow(fieldPath, name, object)
			continue
		}
		description, _, _ := strings.Cut(replaceGoNamesWithYAML(object, docCommentToSentence(name,
			object.Properties[name].Description)), ". ")
		fieldNames := strings.Join(slices.Sorted(maps.Keys(f.Properties)), " ")
		section, found := w.sectionByFields[fieldNames]
		if !found {
			section, w.sectionByFields[fieldNames] = fieldPath, fieldPath
			subsections = append(subsections, func() { w.writeSection(fieldPath, f) })
		}
		fmt.Fprintf(&w.out, "| `%s` | %s. | | | [%s](#%s) |\n", name, escapeTableCell(strings.TrimSuffix(description, ".")), section,
			headingAnchor(section))
	}
	for _, write := range subsections {
		write()
	}
}

func (w *pageWriter) writeFieldRow(path, name string, object *schemaField) {
	f := object.Properties[name]
	description := replaceGoNamesWithYAML(object, docCommentToSentence(name, f.Description))
	if len(f.Enum) > 0 {
		description += " One of: " + strings.Join(f.Enum, ", ") + "."
	}
	defaultValue := ""
	switch {
	case slices.Contains(object.Required, name):
		defaultValue = "required"
	case f.Default != nil:
		defaultValue = formatInlineYAML(f.Default)
	}
	c, _ := findFieldChange(w.changes, path)
	mutable := c.Later.displayText()
	if c.But != "" {
		mutable += ", " + c.But
	}
	fmt.Fprintf(&w.out, "| `%s` | %s | %s | %s | %s |\n", name, escapeTableCell(description), defaultValue,
		formatInlineYAML(exampleValue(path, f, w.changes)), mutable)
}

// exampleValue returns a field's example, or nil if its default or its enum values are sufficient.
func exampleValue(path string, f *schemaField, changes map[string]fieldChange) any {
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
	return fallbackExamples()[path]
}

// sortedFieldNames puts scalar fields before nested objects, and regions and clusters last.
func sortedFieldNames(object *schemaField) []string {
	rank := func(name string) int {
		f := object.Properties[name]
		switch {
		case slices.Contains([]string{"apiVersion", "kind", "metadata", "name", "profile"}, name):
			return 0
		case name == "regions" || name == "clusters":
			return 4
		case name == "readReplicaResources": // the first field of a type gets its section, which must be spec.resources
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

// docCommentToSentence removes the leading identifier from a Go doc comment and returns the rest as a sentence.
func docCommentToSentence(name, comment string) string {
	first, rest, _ := strings.Cut(comment, " ")
	if strings.EqualFold(strings.TrimSuffix(first, ":"), name) || startsWithTypeName(first, rest) {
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

// replaceGoNamesWithYAML replaces the Go names of an object's fields in text with their YAML names.
func replaceGoNamesWithYAML(object *schemaField, text string) string {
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

func startsWithTypeName(first, rest string) bool {
	capitals := strings.IndexFunc(first, unicode.IsUpper) == 0
	verb, _, _ := strings.Cut(rest, " ")
	return capitals && (verb == "is" || verb == "are" || strings.HasSuffix(verb, "s"))
}

func joinFieldPath(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

func lastPathElement(path string) string {
	return strings.TrimSuffix(path[strings.LastIndexByte(path, '.')+1:], "[]")
}

// headingAnchor returns the anchor that GitHub generates for a heading.
func headingAnchor(heading string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_' {
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func escapeTableCell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

// formatInlineYAML formats a value as single-line YAML in a Markdown code span.
func formatInlineYAML(value any) string {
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
	return "`" + escapeTableCell(strings.TrimSpace(string(text))) + "`"
}
