package load

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
)

// Limits of a profile.yaml. The largest built-in profile has about 1,000 values.
const (
	maxProfileValues = 5000
	// A connection is copied into every command that refers to it.
	maxConnectionValues = 100
	maxConnectionSize   = 4 << 10
)

// profileStructureChecker reports the unknown keys, duplicate keys and wrong types of a profile, and records the line of every key. It
// decodes nothing, because package hooks does that. Unlike a topology, a profile may omit the quotes around a number in a string, as in
// `argv: [sleep, 1]`.
type profileStructureChecker struct {
	strictDecoder
	values, size int // so far, with aliases expanded
	booleanKeys  []string
}

func (c *profileStructureChecker) checkNode(n *yaml.Node, t reflect.Type, path string) {
	if n.Kind == yaml.AliasNode {
		c.aliasDepth++
		defer func() { c.aliasDepth-- }()
		n = n.Alias
	}
	if c.exceedsLimits(n, path) {
		return
	}
	c.recordPosition(n, path)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch kind := t.Kind(); {
	case yamlnode.IsNull(n) && !strings.HasSuffix(path, "]"):
	case kind == reflect.Struct && n.Kind == yaml.MappingNode:
		c.checkStruct(n, t, path)
	case kind == reflect.Map && n.Kind == yaml.MappingNode:
		c.checkMap(n, t, path)
	case kind == reflect.Slice && n.Kind == yaml.SequenceNode:
		for i, child := range n.Content {
			c.positions[indexPath(path, i)] = sourcePosition{line: child.Line, column: child.Column}
			c.checkNode(child, t.Elem(), indexPath(path, i))
		}
	case !isScalarOfType(n, t):
		c.reportWrongProfileType(n, t, path)
	case kind == reflect.Bool:
		c.booleanKeys = append(c.booleanKeys, path)
	}
}

func isScalarOfType(n *yaml.Node, t reflect.Type) bool {
	truncated := n.ShortTag() == "!!float" && t.Kind() == reflect.Int
	return isPlainScalar(n) && !truncated && n.Decode(reflect.New(t).Interface()) == nil
}

// isPlainScalar excludes null, which the decoder drops from a list, and !!binary, whose value is not the text that a reviewer sees.
func isPlainScalar(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && slices.Contains([]string{"!!str", "!!int", "!!float", "!!bool", "!!timestamp"}, n.ShortTag())
}

// exceedsLimits counts a node, and rejects a profile that is too large once its aliases are expanded.
func (c *profileStructureChecker) exceedsLimits(n *yaml.Node, path string) bool {
	c.values, c.size = c.values+1, c.size+len(n.Value)+len(path)
	if !c.aborted && (c.values > maxProfileValues || c.size > maxProfileSize) {
		c.aborted = true
		c.errorAt(sourcePosition{line: n.Line}, "", codeFileTooLarge, "move long scripts into a ConfigMap, and use fewer aliases",
			"with its aliases expanded, the profile has more than %d values or %d bytes", maxProfileValues, maxProfileSize)
	}
	return c.aborted
}

func (c *profileStructureChecker) checkStruct(n *yaml.Node, t reflect.Type, path string) {
	fields := profileFields(t)
	c.forEachKey(n, path, "", func(key string, value *yaml.Node, at string, where sourcePosition) {
		field, known := fields[key]
		if !known {
			if !c.exceedsLimits(value, at) {
				c.errorAt(where, at, codeUnknownField, texts.SuggestName(key, slices.Sorted(maps.Keys(fields))), "%s has no field %q",
					cmp.Or(path, "a profile"), truncateForMessage(key))
			}
			return
		}
		values, size := c.values, c.size
		c.checkNode(value, field.Type, at)
		if at == "connections" && !c.aborted && (c.values-values > maxConnectionValues || c.size-size > maxConnectionSize) {
			c.errorAt(where, at, codeFileTooLarge, "move the client's options into its configuration file",
				"connections has more than %d values or %d bytes", maxConnectionValues, maxConnectionSize)
		}
	})
}

func (c *profileStructureChecker) checkMap(n *yaml.Node, t reflect.Type, path string) {
	for pair := range slices.Chunk(n.Content, 2) {
		if key := pair[0]; key.Kind == yaml.ScalarNode && key.ShortTag() != "!!merge" && !isPlainScalar(key) {
			c.errorAt(sourcePosition{line: key.Line}, path, codeWrongType, "quote the key", "%s has a key that is not a plain string", path)
		}
	}
	c.forEachKey(n, path, "", func(_ string, value *yaml.Node, at string, _ sourcePosition) { c.checkNode(value, t.Elem(), at) })
}

func (c *profileStructureChecker) reportWrongProfileType(n *yaml.Node, t reflect.Type, path string) {
	want := cmp.Or(map[reflect.Kind]string{
		reflect.String: "a string", reflect.Bool: "true or false", reflect.Float64: "a number", reflect.Slice: "a list",
		reflect.Struct: "a mapping", reflect.Map: "a mapping",
	}[t.Kind()], "an integer")
	hint := "use " + want
	switch {
	case t.Kind() == reflect.String && n.Kind == yaml.MappingNode && len(n.Content) == 2 && yamlnode.IsNull(n.Content[1]):
		hint = "quote a value that starts with a placeholder: " + strconv.Quote("{"+truncateForMessage(n.Content[0].Value)+"}")
	case t.Kind() == reflect.String:
		hint = "put the value in quotes, without a tag"
	case strings.HasSuffix(path, ".argv"):
		hint = "list the program and its arguments, such as [sh, -c, \"COMMAND\"]; quorate starts no shell"
	}
	c.errorAt(sourcePosition{line: n.Line, column: n.Column}, path, codeWrongType, hint, "%s must be %s, not %s", path, want,
		describeYAMLNode(n))
}

// profileField is the field behind a key of a profile.
type profileField struct {
	reflect.StructField
	owner reflect.Type // the struct that declares it
}

// profileFields returns the fields of a struct by YAML key, including those of inlined structs.
func profileFields(t reflect.Type) map[string]profileField {
	out := map[string]profileField{}
	for field := range t.Fields() {
		switch name, options, _ := strings.Cut(field.Tag.Get("yaml"), ","); {
		case options == "inline":
			maps.Copy(out, profileFields(field.Type))
		case field.IsExported() && name != "-":
			out[cmp.Or(name, strings.ToLower(field.Name))] = profileField{field, t}
		}
	}
	return out
}
