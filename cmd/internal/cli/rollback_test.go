package cli

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
)

func TestExitCodeAndRollbackCauseOfAFailedRun(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		err   error
		code  int
		cause safety.FailureCause
	}{
		{errors.New("timed out"), ExitError, safety.StepFailed},
		{rollout.ErrStopped, ExitAborted, safety.OtherCause},
		{&rollout.NoQuorumError{}, ExitError, safety.QuorumLost},
		{&rollout.NoQuorumError{Unreachable: []string{"use1"}}, ExitError, safety.QuorumLost},
		{&rollout.NoQuorumError{CausedByUpdate: true}, ExitError, safety.QuorumLostByUpdate},
	} {
		stopped := &rollout.StoppedError{Err: tt.err}
		assert.Check(t, exitCode(stopped) == tt.code && failureCauseOf(stopped) == tt.cause, "%+v", tt)
	}
	assert.Equal(t, failureCauseOf(nil), safety.OtherCause)
}
