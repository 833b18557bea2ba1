package sharedsecret

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestOneClusterDoesNotDecideTheValue(t *testing.T) {
	t.Parallel()
	keys, a, b := []string{"K"}, map[string]string{"K": "a"}, map[string]string{"K": "b"}
	copies := Copies{"first": b, "second": a, "third": a, "new": nil}
	agreed, err := copies.Agreed(keys)
	assert.NilError(t, err)
	assert.DeepEqual(t, agreed, a)
	assert.DeepEqual(t, copies.Outdated(keys, agreed), []string{"first", "new"})

	_, err = Copies{"first": b, "second": a, "new": nil}.Agreed(keys)
	assert.Assert(t, err != nil)
}
