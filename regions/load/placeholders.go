package load

import (
	"regexp"
	"strings"
)

// placeholderPattern matches a shell or Flux variable, or a Helm, Jinja or Go template expression.
var placeholderPattern = regexp.MustCompile(`\$\{[^}]*\}|\$\([^)]*\)|\$[A-Za-z_][A-Za-z0-9_]*|\{\{.*?\}\}`)

// DescribePlaceholder describes an unresolved placeholder or encrypted text in a value, or returns "". quorate substitutes nothing, so
// use it for fields in which such text is always a mistake.
func DescribePlaceholder(value string) string {
	if strings.HasPrefix(value, "ENC[") || strings.HasPrefix(value, "$ANSIBLE_VAULT") {
		return "the value is encrypted"
	}
	if found := placeholderPattern.FindString(value); found != "" {
		return "the value contains the placeholder " + truncateForMessage(found)
	}
	return ""
}

// preprocessHint is appended to the result of DescribePlaceholder.
const preprocessHint = ", and quorate does not preprocess the file: run your templating or decryption tool on it first"
