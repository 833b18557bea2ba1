// Package redact recognises credentials, and removes them from messages.
package redact

import (
	"maps"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// Mask replaces a password, as in url.URL.Redacted.
const Mask = "xxxxx"

var (
	// userinfoPattern matches the text after "://" up to the host. It accepts characters that should be percent-encoded, because such a
	// URL is the most likely one to appear in an error.
	userinfoPattern = regexp.MustCompile(`^([^\s"/:\[]*:)((?:\\.|[^\s"])+)@`)
	// notPasswordPattern matches a host and port that are followed by a path or a list, and a reference to a variable.
	notPasswordPattern = regexp.MustCompile(`^([-\w]+\.[-\w.]+|localhost|\{host\}):(\d{2,5}|\{port\})[/,?]|^[^:]*:\$[({]\w+[)}]@$`)
	parameterPattern   = regexp.MustCompile(`(?i)([?&;]\w*(?:password|passwd|pwd)=)[^\s"&]+`)
)

// URLPasswords masks the password of every URL in a text, whether it precedes the host or is a query parameter.
func URLPasswords(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	parts := strings.Split(text, "://")
	for i, part := range parts[1:] {
		part = parameterPattern.ReplaceAllString(part, "${1}"+Mask)
		if m := userinfoPattern.FindStringSubmatch(part); m != nil && !notPasswordPattern.MatchString(m[0]) {
			part = m[1] + Mask + "@" + part[len(m[0]):]
		}
		parts[i+1] = part
	}
	return strings.Join(parts, "://")
}

// Value returns a copy of decoded JSON, with URLPasswords applied to every string.
func Value(value any) any {
	switch v := value.(type) {
	case string:
		return URLPasswords(v)
	case []any:
		return append([]any{}, lists.Map(v, Value)...)
	case map[string]any:
		out := maps.Clone(v)
		for key := range out {
			out[key] = Value(out[key])
		}
		return out
	}
	return value
}
