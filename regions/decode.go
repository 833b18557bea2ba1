package regions

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxAliased limits the nodes reached through YAML aliases. More than this is a mistake or a "billion laughs" attack.
const maxAliased = 10_000

// decoder decodes YAML nodes into Go values. It reports unknown fields, duplicate keys and wrong types with their path and line, and
// continues, so that all problems are reported at once.
type decoder struct {
	*findings
	aliases int
	aliased int  // nodes visited through aliases so far
	refused bool // the alias limit was exceeded
}

// decode decodes n into the value. A null is treated like a missing key.
func (d *decoder) decode(n *yaml.Node, into reflect.Value, path string) {
	if n.Kind == yaml.AliasNode {
		d.aliases++
		defer func() { d.aliases-- }()
		n = n.Alias
	}
	if d.tooManyAliases(n) {
		return
	}
	d.recordPlace(n, path)
	if isNull(n) {
		return
	}
	switch into.Kind() {
	case reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		d.decode(n, into.Elem(), path)
	case reflect.Struct:
		d.structure(n, into, path)
	case reflect.Slice:
		d.list(n, into, path)
	case reflect.Map:
		d.mapping(n, into, path)
	default:
		d.scalar(n, into, path)
	}
}

// tooManyAliases counts a node reached through an alias, and rejects the file above the limit.
func (d *decoder) tooManyAliases(n *yaml.Node) bool {
	if d.refused || d.aliases == 0 {
		return d.refused
	}
	d.aliased++
	if d.aliased > maxAliased {
		d.refused = true
		d.errorAt(place{line: n.Line, column: n.Column}, "", codeTooManyAliases, "replace the aliases with their values",
			"the YAML aliases in this file expand to more than %d values, which exceeds the limit", maxAliased)
	}
	return d.refused
}

// recordPlace stores the source position of a path: that of a scalar value, or otherwise that of its key.
func (d *decoder) recordPlace(n *yaml.Node, path string) {
	p, ok := d.places[path]
	if !ok || n.Kind == yaml.ScalarNode && d.aliases == 0 {
		p = place{line: n.Line, column: n.Column}
	}
	p.written = !isNull(n)
	if n.Kind == yaml.ScalarNode && !strings.Contains(n.Value, "\n") {
		p.unfilled = Unfilled(n.Value)
	}
	d.places[path] = p
}

func (d *decoder) structure(n *yaml.Node, into reflect.Value, path string) {
	fields := fieldsOf(into.Type())
	d.eachKey(n, path, "a mapping of fields", func(key string, value *yaml.Node, at string, where place) {
		i := slices.Index(fields, key)
		if i < 0 {
			d.errorAt(where, at, codeUnknownField, unknownFieldHint(key, fields), "%s has no field %q", subject(path), shorten(key))
			return
		}
		d.decode(value, into.Field(i), at)
	})
}

func (d *decoder) mapping(n *yaml.Node, into reflect.Value, path string) {
	into.Set(reflect.MakeMap(into.Type()))
	d.eachKey(n, path, "a mapping of names to values", func(key string, value *yaml.Node, at string, _ place) {
		v := reflect.New(into.Type().Elem()).Elem()
		d.decode(value, v, at)
		into.SetMapIndex(reflect.ValueOf(key), v)
	})
}

// eachKey visits each distinct key of a mapping, in file order.
func (d *decoder) eachKey(n *yaml.Node, path, want string, visit func(key string, value *yaml.Node, at string, where place)) {
	if n.Kind != yaml.MappingNode {
		d.wrongType(n, path, want)
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content) && !d.refused; i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		where := place{line: key.Line, column: key.Column, written: true}
		at := field(path, key.Value)
		switch first, twice := seen[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			d.errorAt(where, path, codeWrongType, "use plain strings as keys", "%s has a key that is not a plain string", subject(path))
		case key.ShortTag() == "!!merge":
			d.errorAt(where, path, codeMergeKey, "list the fields explicitly, or use an alias for the whole value",
				"YAML merge keys (<<) are not supported")
		case twice:
			d.errorAt(where, at, codeDuplicateKey, "remove one of the two", "duplicate key %q: already defined on line %d",
				shorten(key.Value), first)
		default:
			seen[key.Value] = key.Line
			d.places[at] = where
			visit(key.Value, value, at, where)
		}
	}
}

func (d *decoder) list(n *yaml.Node, into reflect.Value, path string) {
	if n.Kind != yaml.SequenceNode {
		d.wrongType(n, path, "a list")
		return
	}
	into.Set(reflect.MakeSlice(into.Type(), len(n.Content), len(n.Content)))
	for i, child := range n.Content {
		if d.refused {
			return
		}
		at := item(path, i)
		d.places[at] = place{line: child.Line, column: child.Column}
		d.decode(child, into.Index(i), at)
	}
}

func (d *decoder) scalar(n *yaml.Node, into reflect.Value, path string) {
	switch into.Kind() {
	case reflect.String:
		if (n.Kind != yaml.ScalarNode || n.ShortTag() != "!!str") && !isPlainNumber(n, path) {
			d.wrongType(n, path, "a string")
			return
		}
		into.SetString(n.Value)
	case reflect.Int:
		var number int64
		if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!int" || n.Decode(&number) != nil || into.OverflowInt(number) {
			d.wrongType(n, path, "an integer")
			return
		}
		into.SetInt(number)
	default:
		panic(fmt.Sprintf("internal error: cannot decode topology field %s: unsupported Go kind %s. Report this bug in quorate", path,
			into.Kind()))
	}
}

func (d *decoder) wrongType(n *yaml.Node, path, want string) {
	hint := "use " + want
	switch {
	case path == "":
		hint = topologyHint
	case n.Kind == yaml.MappingNode && len(n.Content) > 0 && n.Content[0].Kind == yaml.MappingNode:
		hint = "{{ … }} is a template expression" + fillIn
	case n.Kind != yaml.ScalarNode && strings.HasSuffix(path, ".patch"):
		hint = "write `patch: |-` and indent the patch below it, because kustomize expects the patch as a string"
	case n.Kind == yaml.ScalarNode && isDuration(path):
		hint = DurationHint(n.Value)
	case n.Kind == yaml.ScalarNode && want == "a string" && numberAs(path) == "number":
		hint = "use a plain decimal number, such as 2 or 0.5, or add a unit, such as 500m or 16Gi"
	case n.Kind == yaml.ScalarNode && want == "a string":
		hint = "quote it: " + strconv.Quote(n.Value)
	}
	where := place{line: n.Line, column: n.Column}
	d.errorAt(where, path, codeWrongType, hint, "%s must be %s, not %s", subject(path), want, describe(n))
	d.broken[path] = true
}

// isDuration reports whether the path holds a duration. A bare number there needs a unit, not quotes.
func isDuration(path string) bool {
	name := path[strings.LastIndex(path, ".")+1:]
	return slices.Contains([]string{"ttl", "soak", "timeout", "gateInterval", "finalizeAfter", "requireBackup"}, name)
}

func subject(path string) string {
	if path == "" {
		return "the topology"
	}
	return path
}

func describe(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.ShortTag() == "!!int", n.ShortTag() == "!!float":
		return describeNumber(n)
	case n.ShortTag() == "!!bool":
		return "the boolean " + shorten(n.Value)
	case n.ShortTag() == "!!timestamp":
		return "the date " + shorten(n.Value)
	case n.ShortTag() == "!!str":
		return "the string " + strconv.Quote(shorten(n.Value))
	}
	return "a value of type " + n.ShortTag()
}

// shorten truncates a value to one short line for messages.
func shorten(s string) string {
	s, _, cut := strings.Cut(s, "\n")
	if r := []rune(s); len(r) > 60 {
		return string(r[:60]) + "…"
	}
	if cut {
		return s + "…"
	}
	return s
}

// fieldsOf returns the YAML names of a struct's fields, in declaration order. Fields tagged "-" are omitted, and must be declared last so
// that the indexes match.
func fieldsOf(t reflect.Type) []string {
	names := make([]string, t.NumField())
	for i := range names {
		names[i], _, _ = strings.Cut(t.Field(i).Tag.Get("yaml"), ",")
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "-" })
}
