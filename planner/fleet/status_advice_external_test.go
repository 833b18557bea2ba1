package fleet_test

import (
	"testing"

	"quorate.dev/quorate/cmd/devtools/statusadvice"
	"quorate.dev/quorate/planner/fleet"
)

// The status imports the simulator, so only an external test can import it.
func TestAdviceOfStatusWorks(t *testing.T) {
	t.Parallel()
	fleet.FollowStatusAdvice(t, statusadvice.Read)
}
