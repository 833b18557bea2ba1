package session

import (
	"testing"
	"testing/synctest"

	"gotest.tools/v3/assert"
)

// A replica that could not be queried may be down, or may be one side of a split brain.
func TestUnqueriedMemberIsAHealthProblem(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		timeouts *StatusTimeouts
		ready    bool
		problems int
	}{
		"status":  {&StatusTimeouts{}, true, 1},
		"monitor": {nil, true, 1},
		"not ready, so it already counts as down": {&StatusTimeouts{}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, observed := newStatusClusters(t, "etcd", test.timeouts, threeServers{}), runningReplicas(test.ready)
				w.InterceptExec = fakeEtcd{nodeHangs: true}.exec
				problems := w.CollectStatusEvidence(t.Context(), observed).HealthProblems
				assert.Equal(t, len(problems), test.problems)
			})
		})
	}
}
