package regions_test

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestFormatErrors(t *testing.T) {
	one, two := errors.New("a"), errors.New("b\nc")
	assert.Equal(t, regions.FormatErrors([]error{one}), "a")
	assert.Equal(t, regions.FormatErrors([]error{one, two}), "2 problems:\n  a\n  b\n  c")
}
