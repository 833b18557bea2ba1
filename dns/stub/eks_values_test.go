package stub

import (
	"strings"
	"testing"
)

func TestInvalidValuesAreDescribedWithoutGoTypes(t *testing.T) {
	for text, want := range map[string]string{
		"[1]":          "must be a JSON object or a YAML mapping",
		"text":         "must be a JSON object or a YAML mapping",
		"a: 1\na: 2\n": `line 2: mapping key "a" already defined`,
	} {
		if _, err := parseEKSValues(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(),
			"unmarshal") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
