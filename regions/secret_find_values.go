package regions

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
)

// secretMatch is whether a patch applies to Secrets.
type secretMatch int

const (
	secretMatchNever secretMatch = iota
	secretMatchPossible
	secretMatchCertain
)

const kindSecret = "Secret"

// matchesSecrets applies kustomize's target rules. It assumes that label and name selectors match a Secret.
func (t *PatchTarget) matchesSecrets() secretMatch {
	matches := func(pattern, value string) bool {
		if pattern == "" {
			return true
		}
		expression, err := regexp.Compile("(?i)^(?:" + pattern + ")$")
		return err != nil || expression.MatchString(value)
	}
	switch {
	case t == nil, !matches(t.Group, ""), !matches(t.Version, "v1"), !matches(t.Kind, kindSecret):
		return secretMatchNever
	case strings.EqualFold(t.Kind, kindSecret):
		return secretMatchCertain
	}
	return secretMatchPossible
}

// scanStrategicMerge finds the Secret values in a partial manifest, which is merged into the object of its own kind and name, or into
// those that the target selects.
func (p *parsedPatch) scanStrategicMerge(target *PatchTarget, top *yaml.Node) {
	kind, metadata := valueWithMergeKeys(top, "kind").Value, valueWithMergeKeys(top, "metadata")
	if items := valueWithMergeKeys(top, "items"); strings.HasSuffix(kind, "List") && items.Kind == yaml.SequenceNode {
		for _, item := range items.Content {
			p.scanStrategicMerge(target, item)
		}
		return
	}
	match := target.matchesSecrets()
	if kind == "" && target == nil || strings.EqualFold(kind, kindSecret) {
		match = secretMatchCertain
	}
	object := "" // with a target, the name does not matter
	if target == nil {
		object = valueWithMergeKeys(metadata, "namespace").Value + "/" + valueWithMergeKeys(metadata, "name").Value
	}
	p.collectSecretValues(match, object, nil, top)
}

// valueWithMergeKeys returns the value of a key, following merge keys (<<).
func valueWithMergeKeys(n *yaml.Node, key string) *yaml.Node {
	return cmp.Or(yamlnode.Follow(n, key), &yaml.Node{})
}

// scanJSONPatch finds the Secret values in a list of RFC 6902 operations.
func (p *parsedPatch) scanJSONPatch(target *PatchTarget, list *yaml.Node) {
	match := target.matchesSecrets()
	for _, operation := range list.Content {
		at, value := splitJSONPointer(yamlnode.At(operation, "path").Value), yamlnode.At(operation, "value")
		if len(at) == 0 {
			at, value = []string{"kind"}, yamlnode.At(value, "kind")
		}
		switch {
		case target == nil, at[0] == "kind" && strings.EqualFold(value.Value, kindSecret):
			match = secretMatchCertain
		case match == secretMatchPossible && yamlnode.At(operation, "from").Value != "": // it may copy a value from anywhere
			match = secretMatchCertain
		}
	}
	for _, operation := range list.Content {
		if value := yamlnode.At(operation, "value"); value.Kind != 0 {
			p.collectSecretValues(match, "", splitJSONPointer(yamlnode.At(operation, "path").Value), value)
		}
	}
}

// splitJSONPointer returns the keys of an RFC 6901 pointer.
func splitJSONPointer(text string) []string {
	if text == "" {
		return nil
	}
	keys := strings.Split(strings.TrimPrefix(text, "/"), "/")
	for i, key := range keys {
		keys[i] = strings.ReplaceAll(strings.ReplaceAll(key, "~1", "/"), "~0", "~")
	}
	return keys
}

// collectSecretValues records all Secret values below a node. A null only deletes a field, so it is skipped.
func (p *parsedPatch) collectSecretValues(match secretMatch, object string, at []string, n *yaml.Node) {
	switch {
	case n.Kind == yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			key, below := n.Content[i], slices.Clip(at)
			if key.ShortTag() != "!!merge" {
				below = append(below, key.Value)
			}
			p.collectSecretValues(match, object, below, n.Content[i+1])
		}
	case n.Kind == yaml.SequenceNode:
		for i, item := range n.Content {
			p.collectSecretValues(match, object, append(slices.Clip(at), strconv.Itoa(i)), item)
		}
	case !yamlnode.IsNull(n) && match.shouldRedact(at):
		p.values = append(p.values, secretValue{at: object + " " + strings.Join(at, "/"), node: n})
	}
}

// shouldRedact reports whether a field may hold secret data. If the patch may also apply to other kinds, only data and stringData are
// redacted.
func (r secretMatch) shouldRedact(at []string) bool {
	first, second := "", ""
	if len(at) > 0 {
		first = strings.ToLower(at[0])
	}
	if len(at) > 1 {
		second = at[1]
	}
	switch {
	case r == secretMatchNever:
		return false
	case r == secretMatchPossible:
		return first == "" || first == "data" || first == "stringdata"
	case first == "metadata": // an annotation may contain the whole object
		return second != "name" && second != "namespace" && second != "labels"
	}
	return !slices.Contains([]string{"apiversion", "kind", "type", "immutable", "$patch"}, first)
}
