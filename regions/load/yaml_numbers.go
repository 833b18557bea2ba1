package load

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Numbers that all YAML parsers read alike: no leading zeros (octal in YAML 1.1), exponents or underscores.
var (
	plainIntegerPattern = regexp.MustCompile(`^-?(0|[1-9][0-9]*)$`)
	plainDecimalPattern = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)
)

const parametersPath = "spec.parameters"

// holdsDatabaseText reports whether the database or its backup tool parses the values of a mapping, exactly as they are written.
func holdsDatabaseText(path string) bool { return path == parametersPath || path == repositoryPath }

// unquotedNumberType returns the JSON Schema type that a string field also accepts unquoted: "number" for quantities, as in Kubernetes
// manifests, "integer" for availability zones, which some clouds number, and otherwise "". It accepts both Parse paths and schema paths.
func unquotedNumberType(path string) string {
	owner := parentPath(path)
	switch name := owner[strings.LastIndex(owner, ".")+1:]; {
	case name == "requests", name == "limits", strings.HasSuffix(path, ".storage.size"):
		return "number"
	case holdsDatabaseText(owner):
		return "number"
	case name == "zones":
		return "integer"
	}
	return ""
}

// isPlainNumber reports whether the node is an unquoted number that the string field at path accepts.
func isPlainNumber(n *yaml.Node, path string) bool {
	if holdsDatabaseText(parentPath(path)) {
		return n.Kind == yaml.ScalarNode && slices.Contains([]string{"!!bool", "!!int", "!!float", "!!timestamp"}, n.ShortTag())
	}
	if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!int" && n.ShortTag() != "!!float" {
		return false
	}
	switch unquotedNumberType(path) {
	case "number":
		return plainDecimalPattern.MatchString(n.Value)
	case "integer":
		return plainIntegerPattern.MatchString(n.Value)
	}
	return false
}

// describeNumber describes a number, including the value that YAML parses it as if that differs from its text.
func describeNumber(n *yaml.Node) string {
	written := "the number " + truncateForMessage(n.Value)
	var value any
	if err := n.Decode(&value); err != nil {
		return written
	}
	read := fmt.Sprint(value)
	if f, isFloat := value.(float64); isFloat && math.Abs(f) < 1e15 {
		read = strconv.FormatFloat(f, 'f', -1, 64)
	}
	if read == n.Value {
		return written
	}
	return fmt.Sprintf("%s, which YAML parses as %s", written, read)
}
