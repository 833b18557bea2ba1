package regions

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Numbers that every reader understands in the same way: without leading zeros, which YAML 1.1 reads as octal, without
// exponents, and without digits separated by _.
var (
	plainWhole   = regexp.MustCompile(`^-?(0|[1-9][0-9]*)$`)
	plainDecimal = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)
)

// numberAs says whether a text at this path may be written as a number without quotes: "number" for quantities, as in
// Kubernetes manifests, "integer" for zones, which some clouds number; empty: it needs quotes. The path may be one of Parse or
// of the schema.
func numberAs(path string) string {
	owner := parent(path)
	switch name := owner[strings.LastIndex(owner, ".")+1:]; {
	case name == "requests", name == "limits", strings.HasSuffix(path, ".storage.size"):
		return "number"
	case name == "zones":
		return "integer"
	}
	return ""
}

// isPlainNumber reports whether a text at the path may be written as this number.
func isPlainNumber(n *yaml.Node, path string) bool {
	if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!int" && n.ShortTag() != "!!float" {
		return false
	}
	switch numberAs(path) {
	case "number":
		return plainDecimal.MatchString(n.Value)
	case "integer":
		return plainWhole.MatchString(n.Value)
	}
	return false
}

// describeNumber names a number, and also what YAML reads if that is a different text.
func describeNumber(n *yaml.Node) string {
	written := "the number " + shorten(n.Value)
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
