package cli

import (
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// If a name is expected, the prompt is repeated once after "yes", but not after any other answer.
func TestConfirmationPromptAnswers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		typed, wanted string
		confirmed     bool
	}{
		{"bank\n", "bank", true},
		{"yes\nbank\n", "bank", true},
		{"yes\nyes\nbank\n", "bank", false},
		{"shop\nbank\n", "bank", false},
		{"yes\n", "yes", true},
		{"YES\nyes\n", "yes", false},
		{"", "bank", false},
	} {
		a := &app{process: &process{in: strings.NewReader(c.typed), err: io.Discard}}
		assert.Equal(t, a.confirmAnswer(t.Context(), "Which? ", c.wanted) == nil, c.confirmed, "%q for %q", c.typed, c.wanted)
	}
}
