package regions

import (
	"regexp"
	"strings"
)

// placeholder matches a shell or Flux variable, or a Helm, Jinja or Go template expression.
var placeholder = regexp.MustCompile(`\$\{[^}]*\}|\$\([^)]*\)|\$[A-Za-z_][A-Za-z0-9_]*|\{\{.*?\}\}`)

// Unfilled describes an unresolved placeholder or encrypted text in a value, or returns "". quorate substitutes nothing, so use it for
// fields in which such text is always a mistake.
func Unfilled(value string) string {
	if strings.HasPrefix(value, "ENC[") || strings.HasPrefix(value, "$ANSIBLE_VAULT") {
		return "the value is encrypted"
	}
	if found := placeholder.FindString(value); found != "" {
		return "the value contains the placeholder " + shorten(found)
	}
	return ""
}

// fillIn is appended to the result of DescribePlaceholder.
const fillIn = ", and quorate does not preprocess the file: run your templating or decryption tool on it first"
