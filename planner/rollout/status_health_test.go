package rollout

import (
	"testing"

	"gotest.tools/v3/assert"
)

// A step's safety checks can pass without a health query.
func TestSafetyChecksDoNotReplaceFailedHealthCheck(t *testing.T) {
	t.Parallel()
	x := &planExecution{watchCache: newWatchCache()}
	x.recordHealthCheck(false)
	x.recordSafetyChecks(false)
	x.recordSafetyChecks(true)
	assert.Assert(t, x.health.hasFailedCheck())

	x.recordSafetyChecks(false)
	x.recordHealthCheck(true)
	assert.Assert(t, !x.health.hasFailedCheck())

	x.recordSafetyChecks(false)
	assert.Assert(t, x.health.hasFailedCheck())
}
