package load

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// strictDecoder decodes YAML nodes into Go values. It reports unknown fields, duplicate keys and wrong types with their path and line, and
// continues, so that all problems are reported at once.
type strictDecoder struct {
	*problemCollector
	aliasDepth   int
	aliasedNodes int  // nodes visited through aliases so far
	aborted      bool // the alias limit was exceeded
}

// decodeNode decodes n into the value. A null is treated like a missing key.
func (d *strictDecoder) decodeNode(n *yaml.Node, into reflect.Value, path string) {
	if n.Kind == yaml.AliasNode {
		d.aliasDepth++
		defer func() { d.aliasDepth-- }()
		n = n.Alias
	}
	if d.exceedsAliasLimit(n) {
		return
	}
	d.recordPosition(n, path)
	if yamlnode.IsNull(n) {
		return
	}
	switch into.Kind() {
	case reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		d.decodeNode(n, into.Elem(), path)
	case reflect.Struct:
		d.decodeStruct(n, into, path)
	case reflect.Slice:
		d.decodeSlice(n, into, path)
	case reflect.Map:
		d.decodeMap(n, into, path)
	default:
		d.decodeScalar(n, into, path)
	}
}

// exceedsAliasLimit counts a node reached through an alias, and rejects the file above the limit.
func (d *strictDecoder) exceedsAliasLimit(n *yaml.Node) bool {
	if d.aborted || d.aliasDepth == 0 {
		return d.aborted
	}
	d.aliasedNodes++
	if d.aliasedNodes > regions.MaxAliasedNodes {
		d.aborted = true
		d.errorAt(sourcePosition{line: n.Line, column: n.Column}, "", codeTooManyAliases, "replace the aliases with their values",
			"the YAML aliases in this file expand to more than %d values, which exceeds the limit", regions.MaxAliasedNodes)
	}
	return d.aborted
}

// recordPosition stores the source position of a path: that of a scalar value, or otherwise that of its key.
func (d *strictDecoder) recordPosition(n *yaml.Node, path string) {
	p, ok := d.positions[path]
	if !ok || n.Kind == yaml.ScalarNode && d.aliasDepth == 0 {
		p = sourcePosition{line: n.Line, column: n.Column}
	}
	p.hasValue = !yamlnode.IsNull(n)
	if n.Kind == yaml.ScalarNode && !strings.Contains(n.Value, "\n") {
		p.placeholder = DescribePlaceholder(n.Value)
	}
	d.positions[path] = p
}

func (d *strictDecoder) decodeStruct(n *yaml.Node, into reflect.Value, path string) {
	fields := yamlFieldNames(into.Type())
	d.forEachKey(n, path, "a mapping of fields", func(key string, value *yaml.Node, at string, where sourcePosition) {
		i := slices.Index(fields, key)
		if i < 0 {
			d.errorAt(where, at, codeUnknownField, texts.SuggestName(key, fields), "%s has no field %q", describePath(path),
				truncateForMessage(key))
			return
		}
		d.decodeNode(value, into.Field(i), at)
	})
}

func (d *strictDecoder) decodeMap(n *yaml.Node, into reflect.Value, path string) {
	into.Set(reflect.MakeMap(into.Type()))
	d.forEachKey(n, path, "a mapping of names to values", func(key string, value *yaml.Node, at string, _ sourcePosition) {
		v := reflect.New(into.Type().Elem()).Elem()
		d.decodeNode(value, v, at)
		if !holdsDatabaseText(path) || !yamlnode.IsNull(cmp.Or(value.Alias, value)) {
			into.SetMapIndex(reflect.ValueOf(key), v)
		}
	})
}

// forEachKey visits each distinct key of a mapping, in file order.
func (d *strictDecoder) forEachKey(n *yaml.Node, path, want string, visit func(key string, value *yaml.Node, at string,
	where sourcePosition),
) {
	if n.Kind != yaml.MappingNode {
		d.reportWrongType(n, path, want)
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content) && !d.aborted; i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		where := sourcePosition{line: key.Line, column: key.Column, hasValue: true}
		at := fieldPath(path, key.Value)
		switch first, twice := seen[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			d.errorAt(where, path, codeWrongType, "use plain strings as keys", "%s has a key that is not a plain string",
				describePath(path))
		case key.ShortTag() == "!!merge":
			d.errorAt(where, path, codeMergeKey, "list the fields explicitly, or use an alias for the whole value",
				"YAML merge keys (<<) are not supported")
		case twice:
			d.errorAt(where, at, codeDuplicateKey, "remove one of the two", "duplicate key %q: already defined on line %d",
				truncateForMessage(key.Value), first)
		default:
			seen[key.Value] = key.Line
			d.positions[at] = where
			visit(key.Value, value, at, where)
		}
	}
}

func (d *strictDecoder) decodeSlice(n *yaml.Node, into reflect.Value, path string) {
	if n.Kind != yaml.SequenceNode {
		d.reportWrongType(n, path, "a list")
		return
	}
	into.Set(reflect.MakeSlice(into.Type(), len(n.Content), len(n.Content)))
	for i, child := range n.Content {
		if d.aborted {
			return
		}
		at := indexPath(path, i)
		d.positions[at] = sourcePosition{line: child.Line, column: child.Column}
		d.decodeNode(child, into.Index(i), at)
	}
}

func (d *strictDecoder) decodeScalar(n *yaml.Node, into reflect.Value, path string) {
	switch into.Kind() {
	case reflect.String:
		d.decodeString(n, into, path)
	case reflect.Int:
		var number int64
		if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!int" || n.Decode(&number) != nil || into.OverflowInt(number) {
			d.reportWrongType(n, path, "an integer")
			return
		}
		into.SetInt(number)
	case reflect.Bool:
		if n.ShortTag() != "!!bool" || n.Decode(into.Addr().Interface()) != nil {
			d.reportWrongType(n, path, "true or false")
		}
	default:
		panic(fmt.Sprintf("internal error: cannot decode topology field %s: unsupported Go kind %s. Report this bug in quorate", path,
			into.Kind()))
	}
}

func (d *strictDecoder) decodeString(n *yaml.Node, into reflect.Value, path string) {
	if (n.Kind != yaml.ScalarNode || n.ShortTag() != "!!str") && !isPlainNumber(n, path) {
		d.reportWrongType(n, path, "a string")
		return
	}
	if len(n.Value) > minCredentialLength && holdsLocation(path) && redact.IsCredential(n.Value) {
		d.errorAt(sourcePosition{line: n.Line, column: n.Column}, path, codeWrongType, "put the value into a file or a Secret, and "+
			"name that instead. If the topology was shared, replace the credential",
			"%s must be a path or a name, but appears to be a credential or the content of a file (not shown)", path)
		d.undecodable[path] = true
		return
	}
	into.SetString(n.Value)
}

func (d *strictDecoder) reportWrongType(n *yaml.Node, path, want string) {
	hint := "use " + want
	switch values := enumValuesAt(path); {
	case path == "":
		hint = notATopologyHint
	case isTemplateExpression(n):
		hint = "{{ … }} is a template expression" + preprocessHint
	case isTaggedString(n, want):
		hint = quoteIndicatorHint("!") + ", or remove the YAML tag"
	case len(values) > 0:
		hint = enumHint(n, values)
	case len(enumValuesAt(path+"[]")) > 0:
		hint = "use a list; possible values: " + strings.Join(enumValuesAt(path+"[]"), ", ")
	case n.Kind != yaml.ScalarNode && strings.HasSuffix(path, ".patch"):
		hint = "write `patch: |-` and indent the patch below it, because kustomize expects the patch as a string"
	case holdsDatabaseText(parentPath(path)):
		hint = "write the value as one string, and " + quoteValueHint
	case n.Kind != yaml.ScalarNode:
	case isDurationField(path):
		hint = DurationHint(n.Value)
	case want == "a string" && unquotedNumberType(path) == "number":
		hint = "use a plain decimal number, such as 2 or 0.5, or add a unit, such as 500m or 16Gi"
	case want == "a string":
		hint = "quote it: " + strconv.Quote(n.Value)
	}
	where := sourcePosition{line: n.Line, column: n.Column}
	d.errorAt(where, path, codeWrongType, hint, "%s must be %s, not %s", describePath(path), want, describeYAMLNode(n))
	d.undecodable[path] = true
}

func isTemplateExpression(n *yaml.Node) bool {
	return n.Kind == yaml.MappingNode && len(n.Content) > 0 && n.Content[0].Kind == yaml.MappingNode
}

func isTaggedString(n *yaml.Node, want string) bool {
	return want == "a string" && n.Kind == yaml.ScalarNode && !strings.HasPrefix(n.ShortTag(), "!!")
}

var listIndexPattern = regexp.MustCompile(`\[\d+\]`)

var cachedSchemaRules = sync.OnceValue(schemaRules) //nolint:gochecknoglobals // a file can have thousands of wrong types

// enumValuesAt returns the values that the schema lists for a path, or nil.
func enumValuesAt(path string) []string {
	var s schemaNode
	if rule := cachedSchemaRules()[listIndexPattern.ReplaceAllString(path, "[]")]; rule != nil {
		rule(&s)
	}
	switch {
	case s.Const != "":
		return []string{s.Const}
	case len(s.OneOf) > 0:
		return s.OneOf[0].Enum
	}
	return s.Enum
}

// enumHint lists the values, after the one that a Boolean stands for.
func enumHint(n *yaml.Node, values []string) string {
	hint := "possible values: " + strings.Join(values, ", ")
	meant := map[string]string{"true": "enabled", "false": "disabled"}[strings.ToLower(n.Value)]
	if slices.Contains(values, meant) {
		return "write " + meant + "; " + hint
	}
	return hint
}

// minCredentialLength saves matching most values against the patterns.
const minCredentialLength = 15

var locationFieldPattern = regexp.MustCompile(`^spec\.(profile|base|archive\.secret)$|\.(components\[\d+\]|patches\[\d+\]\.path|` +
	`clusters\[\d+\]\.context|rfc2136\.(key|transferKey)(File|Env|Name))$`)

// holdsLocation reports whether a field names a file, a variable, a Secret or a context. Messages quote such a value in full.
func holdsLocation(path string) bool { return locationFieldPattern.MatchString(path) }

// isDurationField reports whether the path holds a duration. A bare number there needs a unit, not quotes.
func isDurationField(path string) bool {
	name := path[strings.LastIndex(path, ".")+1:]
	return slices.Contains([]string{"ttl", "soak", "timeout", "gateInterval", "finalizeAfter", "requireBackup", "failoverTimeout"}, name)
}

func describePath(path string) string {
	return cmp.Or(path, "the topology")
}

func describeYAMLNode(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.ShortTag() == "!!int", n.ShortTag() == "!!float":
		return describeNumber(n)
	case n.ShortTag() == "!!bool":
		return "the boolean " + truncateForMessage(n.Value)
	case n.ShortTag() == "!!timestamp":
		return "the date " + truncateForMessage(n.Value)
	case n.ShortTag() == "!!str":
		return "the string " + strconv.Quote(truncateForMessage(n.Value))
	}
	return "a value of type " + n.ShortTag()
}

// truncateForMessage truncates a value to one short line for messages, and hides what may be a credential.
func truncateForMessage(s string) string {
	if len(s) > minCredentialLength && redact.MayBeCredential(s) {
		return redact.NotShown
	}
	s = redact.URLPasswords(s)
	if strings.Contains(s, "@") && !strings.Contains(s, "://") {
		s = redact.Hide(s, s)
	}
	s, _, cut := strings.Cut(s, "\n")
	if r := []rune(s); len(r) > 60 {
		return string(r[:60]) + "…"
	}
	if cut {
		return s + "…"
	}
	return s
}

// yamlFieldNames returns the YAML names of a struct's fields, in declaration order. Fields tagged "-" are omitted, and must be declared
// last so that the indexes match.
func yamlFieldNames(t reflect.Type) []string {
	names := make([]string, t.NumField())
	for i := range names {
		names[i], _, _ = strings.Cut(t.Field(i).Tag.Get("yaml"), ",")
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "-" })
}
