package regions

import (
	"regexp"
	"strings"
)

// placeholder matches a variable of a shell or of Flux, or a template of Helm, Jinja or Go.
var placeholder = regexp.MustCompile(`\$\{[^}]*\}|\$\([^)]*\)|\$[A-Za-z_][A-Za-z0-9_]*|\{\{.*?\}\}`)

// Unfilled says what is left in a value that another tool should have filled in or decrypted; empty if nothing is. It is for
// fields in which such a text is always a mistake, since quorate itself fills in nothing.
func Unfilled(value string) string {
	if strings.HasPrefix(value, "ENC[") || strings.HasPrefix(value, "$ANSIBLE_VAULT") {
		return "the value is encrypted"
	}
	if found := placeholder.FindString(value); found != "" {
		return "the value contains the placeholder " + shorten(found)
	}
	return ""
}

// fillIn says what to do about it, in a file that is prepared with another tool.
const fillIn = ", and quorate does not preprocess the file: run your templating or decryption tool on it first"
