package regions

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// reach is whether a patch applies to Secrets.
type reach int

const (
	never reach = iota
	perhaps
	surely
)

const kindSecret = "Secret"

// secrets applies kustomize's target rules. It assumes that label and name selectors match a Secret.
func (t *PatchTarget) secrets() reach {
	matches := func(pattern, value string) bool {
		if pattern == "" {
			return true
		}
		expression, err := regexp.Compile("(?i)^(?:" + pattern + ")$")
		return err != nil || expression.MatchString(value)
	}
	switch {
	case t == nil, !matches(t.Group, ""), !matches(t.Version, "v1"), !matches(t.Kind, kindSecret):
		return never
	case strings.EqualFold(t.Kind, kindSecret):
		return surely
	}
	return perhaps
}

// manifest finds the Secret values in a partial manifest, which is merged into the object of its own kind and name, or into those that
// the target selects.
func (p *secretPatch) manifest(target *PatchTarget, top *yaml.Node) {
	kind, metadata := merged(top, "kind").Value, merged(top, "metadata")
	if items := merged(top, "items"); strings.HasSuffix(kind, "List") && items.Kind == yaml.SequenceNode {
		for _, item := range items.Content {
			p.manifest(target, item)
		}
		return
	}
	into := target.secrets()
	if kind == "" && target == nil || strings.EqualFold(kind, kindSecret) {
		into = surely
	}
	object := "" // with a target, the name does not matter
	if target == nil {
		object = merged(metadata, "namespace").Value + "/" + merged(metadata, "name").Value
	}
	p.find(into, object, nil, top)
}

// merged returns the value of a key, following merge keys (<<).
func merged(n *yaml.Node, key string) *yaml.Node {
	if value := valueOf(n, key); value.Kind != 0 || n.Kind != yaml.MappingNode {
		return value
	}
	from := valueOf(n, "<<")
	for _, one := range append([]*yaml.Node{from}, from.Content...) {
		if value := valueOf(one, key); value.Kind != 0 && one.Kind == yaml.MappingNode {
			return value
		}
	}
	return &yaml.Node{}
}

// operations finds the Secret values in a list of RFC 6902 operations.
func (p *secretPatch) operations(target *PatchTarget, list *yaml.Node) {
	into := target.secrets()
	for _, operation := range list.Content {
		at, value := pointer(valueOf(operation, "path").Value), valueOf(operation, "value")
		if len(at) == 0 {
			at, value = []string{"kind"}, valueOf(value, "kind")
		}
		switch {
		case target == nil, at[0] == "kind" && strings.EqualFold(value.Value, kindSecret):
			into = surely
		case into == perhaps && valueOf(operation, "from").Value != "": // it may copy a value from anywhere
			into = surely
		}
	}
	for _, operation := range list.Content {
		if value := valueOf(operation, "value"); value.Kind != 0 {
			p.find(into, "", pointer(valueOf(operation, "path").Value), value)
		}
	}
}

// pointer returns the keys of an RFC 6901 pointer.
func pointer(text string) []string {
	if text == "" {
		return nil
	}
	keys := strings.Split(strings.TrimPrefix(text, "/"), "/")
	for i, key := range keys {
		keys[i] = strings.ReplaceAll(strings.ReplaceAll(key, "~1", "/"), "~0", "~")
	}
	return keys
}

// find records all Secret values below a node. A null only deletes a field, so it is skipped.
func (p *secretPatch) find(into reach, object string, at []string, n *yaml.Node) {
	switch {
	case n.Kind == yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			key, below := n.Content[i], slices.Clip(at)
			if key.ShortTag() != "!!merge" {
				below = append(below, key.Value)
			}
			p.find(into, object, below, n.Content[i+1])
		}
	case n.Kind == yaml.SequenceNode:
		for i, item := range n.Content {
			p.find(into, object, append(slices.Clip(at), strconv.Itoa(i)), item)
		}
	case !isNull(n) && into.hides(at):
		p.values = append(p.values, secretValue{at: object + " " + strings.Join(at, "/"), node: n})
	}
}

// hides reports whether a field may hold secret data. If the patch may also apply to other kinds, only data and stringData are redacted.
func (r reach) hides(at []string) bool {
	first, second := "", ""
	if len(at) > 0 {
		first = strings.ToLower(at[0])
	}
	if len(at) > 1 {
		second = at[1]
	}
	switch {
	case r == never:
		return false
	case r == perhaps:
		return first == "" || first == "data" || first == "stringdata"
	case first == "metadata": // an annotation may contain the whole object
		return second != "name" && second != "namespace" && second != "labels"
	}
	return !slices.Contains([]string{"apiversion", "kind", "type", "immutable", "$patch"}, first)
}
