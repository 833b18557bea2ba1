package simulator_test

import (
	"testing"

	"quorate.dev/quorate/cmd/devtools/statusadvice"
	"quorate.dev/quorate/planner/simulator"
)

// The status imports the simulator, so only an external test can import it.
func TestAdviceOfStatusWorks(t *testing.T) {
	t.Parallel()
	simulator.FollowStatusAdvice(t, statusadvice.Read)
}

func TestEveryStateHasATrialOrAReason(t *testing.T) {
	t.Parallel()
	simulator.CheckStatusTrialsCover(t, statusadvice.States())
}
