package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// bracedWordPattern matches a placeholder such as {host} or {target:hex}, and also the literal forms ${word} and {{word}}.
var bracedWordPattern = regexp.MustCompile(`\$\{[A-Za-z]+(:[a-z]+)?\}|\{\{[A-Za-z]+\}\}|\{[A-Za-z]+(:[a-z]+)?\}`)

// ReplacePlaceholders replaces placeholders in one pass. pairs alternates between a placeholder, with its braces, and its value. All other
// braces are literal, including those of a shell variable such as ${host}.
func ReplacePlaceholders(s string, pairs ...string) string {
	open, end := strings.Index(s, "{"), strings.LastIndex(s, "}")+1
	if open < 0 || end < open {
		return s
	}
	start := max(open-1, 0) // includes a dollar sign; the pattern is slow, so it sees only this part
	return s[:start] + bracedWordPattern.ReplaceAllStringFunc(s[start:end], func(word string) string {
		for i := 0; i+1 < len(pairs); i += 2 {
			if pairs[i] == word {
				return pairs[i+1]
			}
		}
		return word
	}) + s[end:]
}

// usesPlaceholder reports whether any of the strings has the placeholder.
func usesPlaceholder(placeholder string, texts ...string) bool {
	text := strings.Join(texts, " ")
	return ReplacePlaceholders(text, placeholder, "") != text
}

// ExpandPlaceholders replaces {host}, {pod}, {cluster} and {port} in s. See Hook for their meaning.
func ExpandPlaceholders(s, host string, port int) string {
	if !strings.Contains(s, "{") {
		return s
	}
	return ReplacePlaceholders(s, replicaPlaceholders(host, port)...)
}

func replicaPlaceholders(host string, port int) []string {
	host = strings.TrimSuffix(host, ".")
	pod, rest, _ := strings.Cut(host, ".")
	cluster, _, _ := strings.Cut(rest, ".")
	return []string{"{host}", host, "{pod}", pod, "{cluster}", cluster, "{port}", strconv.Itoa(port)}
}

func expandArgv(argv []string, host string, port int) []string {
	out := make([]string, len(argv))
	for i, arg := range argv {
		out[i] = ExpandPlaceholders(arg, host, port)
	}
	return out
}

func validatePlaceholders(fieldPath, s string, port int) []error {
	for _, word := range bracedWordPattern.FindAllString(ExpandPlaceholders(s, "", 0), -1) {
		if word[0] == '{' && word[1] != '{' {
			return []error{fmt.Errorf("%s: %q has a placeholder other than {host}, {pod}, {cluster} and {port}; this field does not "+
				"support %s. For literal braces, add a space after the opening one", fieldPath, s, word)}
		}
	}
	if port == 0 && usesPlaceholder("{port}", s) {
		return []error{errors.New(fieldPath + ": {port} is used but seedPort is not set")}
	}
	return nil
}
