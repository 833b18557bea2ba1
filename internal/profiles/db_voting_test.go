package profiles

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestParticipationHooksAreValidated(t *testing.T) {
	t.Parallel()
	command := Hook{Argv: []string{"true"}, Timeout: "5s"}
	status := Hook{Argv: command.Argv, Timeout: command.Timeout, AlreadyDone: "no leader"}
	for name, c := range map[string]struct {
		hooks    Hooks
		problems int
	}{
		"a sidecar":               {Hooks{Voting: &Voting{"voter", command, status}, Acknowledgements: &command}, 0},
		"the database's own vote": {Hooks{QuorumRead: &command, NoQuorum: &status, Acknowledgements: &command}, 0},
		"no container":            {Hooks{Voting: &Voting{"", command, status}}, 1},
		"no pattern":              {Hooks{Voting: &Voting{"voter", command, command}}, 1},
		"no votes":                {Hooks{Acknowledgements: &command}, 1},
	} {
		errs := c.hooks.validateParticipationHooks(1)
		assert.Check(t, len(errs) == c.problems, "%s: %v", name, errs)
	}
}
