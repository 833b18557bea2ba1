package edit

import (
	"errors"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

var errUnsafeMembershipEdit = errors.New("the file uses YAML syntax that quorate cannot safely edit")

// SetDynamicMembership sets spec.membership to dynamic, and preserves all other text. The caller must parse the result.
func SetDynamicMembership(data []byte) ([]byte, error) {
	const key = "membership"
	text := texts.Decode(data)
	var doc yaml.Node
	if yaml.Unmarshal(text, &doc) != nil || len(doc.Content) != 1 {
		return nil, errUnsafeMembershipEdit
	}
	spec := yamlnode.Lookup(doc.Content[0], "spec")
	if spec == nil || spec.Kind != yaml.MappingNode || len(spec.Content) == 0 {
		return nil, errUnsafeMembershipEdit
	}
	e := &yamlEditor{sourceText: newSourceText(text)}
	first := spec.Content[0]
	start, before, after := e.nodeOffset(first), "", ""
	switch value := yamlnode.Lookup(spec, key); {
	case value != nil && !isReplaceableScalar(value):
		return nil, errUnsafeMembershipEdit
	case value != nil:
		start, before, after = e.scalarStart(value), value.Value, regions.MembershipDynamic
		if value.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
			start++
		}
	case spec.Style&yaml.FlowStyle != 0: // quoted, so that JSON stays JSON
		after = `"` + key + `": "` + regions.MembershipDynamic + `", `
	default:
		_, newline, _ := e.lineEnd(start)
		after = key + ": " + regions.MembershipDynamic + newline + strings.Repeat(" ", first.Column-1)
	}
	if e.addReplacement(start, start+len(before), before, after) != nil {
		return nil, errUnsafeMembershipEdit
	}
	return withMarkOf(data, e.applyReplacements()), nil
}

// isReplaceableScalar reports whether a value has text in the file that no alias refers to.
func isReplaceableScalar(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Anchor == "" && n.Value != ""
}
