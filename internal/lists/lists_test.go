package lists

import (
	"strconv"
	"testing"

	"gotest.tools/v3/assert"
)

func TestOperationsKeepOrderAndLeaveTheInputUnchanged(t *testing.T) {
	input := []int{3, 1, 3, 2}
	assert.DeepEqual(t, Map(input, strconv.Itoa), []string{"3", "1", "3", "2"})
	assert.DeepEqual(t, FlatMap(input[:2], func(n int) []int { return []int{n, -n} }), []int{3, -3, 1, -1})
	assert.DeepEqual(t, Filter(input, func(n int) bool { return n > 1 }), []int{3, 3, 2})
	assert.DeepEqual(t, Difference(input, []int{3, 4}), []int{1, 2})
	assert.DeepEqual(t, SortedUnique(input), []int{1, 2, 3})
	assert.DeepEqual(t, input, []int{3, 1, 3, 2})
}

func TestEmptyResultsAreNil(t *testing.T) {
	assert.Assert(t, Map([]int{}, strconv.Itoa) == nil)
	assert.Assert(t, FlatMap([]int{1}, func(int) []int { return []int{} }) == nil)
	assert.Assert(t, Filter([]int{1}, func(int) bool { return false }) == nil)
}
