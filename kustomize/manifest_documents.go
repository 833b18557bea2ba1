package kustomize

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// findNonObject returns the line of the first document that is not a Kubernetes object, and the cause. kustomize's own error names
// neither. field is the kustomization's field that lists the file. The caller must have limited the file's aliases.
func findNonObject(text []byte, field string) (line int, cause string) {
	isPatch := field == "patches" || field == "patchesStrategicMerge"
	if !isPatch && !slices.Contains([]string{"resources", "bases", "generators", "transformers", "validators"}, field) {
		return 0, ""
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
			return 0, ""
		} else if err != nil {
			return findProgramOutput(text)
		}
		root := yamlnode.Root(&doc)
		if isPatch && (root.Kind == yaml.SequenceNode || yamlString(root, "kind") != "" && objectNameOf(root) != "") {
			continue
		}
		if line, cause := checkObjectNode(root); cause != "" {
			return line, "this document is not a Kubernetes object: " + cause
		}
	}
}

var programOutputPattern = regexp.MustCompile(`(?m)^(Release "|WARNING:|Warning:|Error:|NOTES:|Pulled:|\w+\.go:\d+:|[EIW]\d{4} )`)

// findProgramOutput explains a syntax error that a message of Helm or kubectl causes.
func findProgramOutput(text []byte) (line int, cause string) {
	at := programOutputPattern.FindIndex(text)
	if at == nil {
		return 0, ""
	}
	return 1 + bytes.Count(text[:at[0]], []byte("\n")), "this line is a program's message, not part of a Kubernetes object. Remove it, " +
		"or save only the standard output of `helm template` or `kubectl get`"
}

// findInlineNonObject is findNonObject for the inline patches of a kustomization.
func findInlineNonObject(kustomization *yaml.Node) (line int, cause string) {
	for _, patch := range yamlScalarsAt(kustomization, "patches", "patch") {
		if _, cause := findNonObject([]byte(patch.Value), "patches"); cause != "" {
			return patch.Line, cause
		}
	}
	return 0, ""
}

func objectNameOf(n *yaml.Node) string { return yamlString(yamlnode.Follow(n, "metadata"), "name") }

// checkObjectNode also checks the items of a List. It quotes no value, because the document may contain secrets.
func checkObjectNode(n *yaml.Node) (line int, cause string) {
	n = yamlnode.Resolve(n)
	kind := yamlString(n, "kind")
	switch {
	case n.ShortTag() == "!!null", n.Kind != yaml.ScalarNode && len(n.Content) == 0:
	case kind == "":
		cause = describeDocumentWithoutKind(n)
	case kind == "List", strings.HasSuffix(kind, "List") && yamlnode.Follow(n, "items") != nil:
		for _, item := range cmp.Or(yamlnode.Follow(n, "items"), &yaml.Node{}).Content {
			if line, cause := checkObjectNode(item); cause != "" {
				return line, cause
			}
		}
	case objectNameOf(n) == "":
		cause = cmp.Or(map[string]string{
			"Kustomization": "it is a kustomization. List its directory instead of the file",
			"Component":     "it is a kustomize component. List its directory under \"components\" instead",
			"Config":        "it is a kubeconfig. Remove it from the manifests",
			"Status":        "it is an API server's error response. Export the object again",
		}[kind], texts.SafeValue(kind)+" has no metadata.name: set a fixed name (generateName would create a new object on every apply)")
	default:
		cause = checkTypeMeta(n)
	}
	return n.Line, cause
}

func checkTypeMeta(n *yaml.Node) (cause string) {
	switch version, kind := yamlString(n, "apiVersion"), texts.SafeValue(yamlString(n, "kind")); {
	case len(yamlScalarsAt(n, "metadata", "annotations", "config.kubernetes.io/local-config")) > 0: // kustomize drops it
	case yamlnode.Follow(n, "kind").ShortTag() != "!!str":
		return "its kind is not a string. Correct that field"
	case version == "":
		return kind + " has no apiVersion. Add that field, or correct its spelling"
	case version == regions.APIVersion, strings.HasPrefix(version, "kustomize.config.k8s.io/"):
		return "a " + kind + " is a configuration file. Remove it from the list"
	}
	return ""
}

func describeDocumentWithoutKind(n *yaml.Node) string {
	has := func(keys ...string) bool {
		return slices.ContainsFunc(keys, func(key string) bool { return yamlnode.Follow(n, key) != nil })
	}
	switch {
	case n.Kind == yaml.ScalarNode:
		return "it is plain text, such as a program's message or a quoted string. Remove it, or save the manifests again"
	case n.Kind == yaml.SequenceNode:
		return "it is a list. Separate objects with ---, or list a JSON patch under \"patches\""
	case has("Pulled", "Digest"):
		return "it is Helm's registry output. Remove the lines that start with Pulled: and Digest:"
	case has("LAST DEPLOYED", "REVISION", "HOOKS", "MANIFEST", "NOTES"):
		return "it is the status of a Helm release. Generate the file with `helm template` instead"
	case has("apiVersion", "metadata", "spec", "Kind", "kind"):
		return "it has no kind. Add that field, or remove a --- that splits an object in two"
	}
	return fmt.Sprintf("it has no kind, and its first key is %.40q. Remove it. To deploy a configuration file, use a configMapGenerator",
		n.Content[0].Value)
}
