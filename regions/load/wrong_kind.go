package load

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

const notATopologyHint = "check that this is your topology file; a topology starts with apiVersion: " + regions.APIVersion + " and kind: " +
	regions.Kind

// typeMeta is a document's apiVersion and kind; either may be empty.
type typeMeta struct {
	apiVersion, kind string
	kindAt           sourcePosition
}

func readTypeMeta(n *yaml.Node) typeMeta {
	h := typeMeta{kindAt: sourcePosition{line: 1}}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if value.Kind == yaml.AliasNode {
			value = value.Alias
		}
		switch {
		case yamlnode.IsNull(value):
		case key.Value == "apiVersion" && h.apiVersion == "":
			h.apiVersion = value.Value
		case key.Value == "kind" && h.kind == "":
			h.kind, h.kindAt = value.Value, sourcePosition{line: key.Line, column: key.Column}
		}
	}
	return h
}

// isOtherKind reports whether a document is something else, such as a manifest or a kubeconfig. A matching API group or kind is enough for
// a topology, so that a typo in the other does not hide the remaining problems.
func isOtherKind(n *yaml.Node) bool {
	if n.Kind != yaml.MappingNode {
		return false
	}
	h := readTypeMeta(n)
	group, _, _ := strings.Cut(regions.APIVersion, "/")
	return !strings.HasPrefix(h.apiVersion, group+"/") && !strings.EqualFold(h.kind, regions.Kind)
}

// reportOtherKind reports only what the file is, not the topology fields that it lacks.
func (f *problemCollector) reportOtherKind(n *yaml.Node, file string) {
	h := readTypeMeta(n)
	code, detail := codeUnknownKind, "its kind is "+truncateForMessage(h.kind)
	switch {
	case h.kind == "" && h.apiVersion == "":
		code, detail = codeMissingKind, "it has no apiVersion and no kind"
	case h.kind == "":
		code, detail = codeMissingKind, "its apiVersion is "+truncateForMessage(h.apiVersion)+", and it has no kind"
	case h.apiVersion != "":
		detail += " (" + truncateForMessage(h.apiVersion) + ")"
	}
	f.errorAt(h.kindAt, "kind", code, notATopologyHint, "%s is not a topology: %s", displayFileName(file), detail)
}
