package regions

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestClusterUIDFollowsMajority(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		recorded []string
		want     bool
	}{
		"all agree":                 {[]string{"uid", "uid", "uid"}, true},
		"one differs":               {[]string{"uid", "lie", "uid"}, true},
		"two differ":                {[]string{"uid", "former", "former"}, false},
		"one of two":                {[]string{"uid", "lie"}, false},
		"one has nothing recorded":  {[]string{"uid", ""}, true},
		"not recorded anywhere yet": {nil, false},
	} {
		var states []ClusterState
		for _, uid := range test.recorded {
			states = append(states, ClusterState{Stored: StateConfigMap{Clusters: map[string]string{"a": uid}}})
		}
		assert.Equal(t, MatchesRecordedUID("a", "uid", states), test.want, name)
	}
}
