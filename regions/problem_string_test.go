package regions

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestProblemStringPrintsPathOnce(t *testing.T) {
	for message, want := range map[string]string{
		"spec.image is missing": "line 3: code: spec.image is missing. Hint: set it",
		"spec.images is wrong":  "line 3: spec.image: code: spec.images is wrong. Hint: set it",
	} {
		assert.Equal(t, Problem{Code: "code", Path: "spec.image", Line: 3, Message: message, Hint: "set it"}.String(), want)
	}
}
