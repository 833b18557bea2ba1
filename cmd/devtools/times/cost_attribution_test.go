package main

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gotest.tools/v3/assert"
)

// Concurrent tests share the CPU time. A test that is paused or waiting for its subtests gets none.
func TestAttributeCostsToTests(t *testing.T) {
	t.Parallel()
	at := func(s int, action, name string) testEvent {
		return testEvent{time.Unix(int64(s), 0), action, "p", name}
	}
	costs := attributeCostsToTests([]testEvent{
		at(0, "run", "TestA"), at(0, "run", "TestA/one"), at(0, "pause", "TestA/one"), at(0, "run", "TestA/two"),
		at(0, "pause", "TestA/two"), at(0, "run", "TestB"), at(10, "pause", "TestB"), // TestB ran alone
		at(10, "cont", "TestA/one"), at(10, "cont", "TestB"), at(20, "pass", "TestA/one"), at(20, "cont", "TestA/two"),
		at(30, "pass", "TestA/two"), at(30, "pass", "TestA"), at(40, "pass", "TestB"),
	}, cpuSamples{{0, 100}, {40, 180}}) // two busy CPUs
	assert.DeepEqual(t, costs, map[testID]attributedCost{{"p", "TestA"}: {20, 20}, {"p", "TestB"}: {40, 60}},
		cmp.AllowUnexported(testID{}, attributedCost{}))
}
