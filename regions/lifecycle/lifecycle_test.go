package lifecycle

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestStage(t *testing.T) {
	t.Parallel()
	for evidence, want := range map[Evidence]Stage{
		{}: Unknown,
		{LacksMajority: true, AwaitsInit: true, ReportsNoQuorum: true}: Unknown,
		{IsComplete: true}: MayServe,
		{IsComplete: true, Ready: 1, ReadyBeforeBootstrap: 1}:     MayServe,
		{IsComplete: true, LacksMajority: true}:                   CannotServe,
		{IsComplete: true, AwaitsInit: true}:                      CannotServe,
		{IsComplete: true, ReportsNoQuorum: true}:                 CannotServe,
		{IsComplete: true, LacksMajority: true, IsRecorded: true}: Installed,
		{Ready: 1}:                          Installed,
		{Ready: 2, ReadyBeforeBootstrap: 1}: Installed,
	} {
		assert.Check(t, evidence.Stage() == want, "%+v", evidence)
	}
	var zero Stage
	assert.Check(t, !zero.IsNew() && !zero.IsInstalled())
}
