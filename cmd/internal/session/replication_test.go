package session

import (
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func TestSilentDatabaseIsWaitedForOnce(t *testing.T) {
	t.Parallel()
	first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	rules := []regions.Replication{{Of: "RANGE default", Voters: 5}}
	for name, test := range map[string]struct {
		at    time.Time
		rules []regions.Replication
		after time.Duration
		due   bool
	}{
		"never queried":         {time.Time{}, nil, 0, true},
		"refused immediately":   {first, nil, time.Second, true},
		"timed out":             {first, nil, askingPatience, false},
		"timed out a while ago": {first, nil, replicationAge, true},
		"answered":              {first, rules, time.Second, false},
		"responded a while ago": {first, rules, replicationAge, true},
	} {
		asked := replication{at: test.at, rules: test.rules}
		if got := asked.due(first.Add(test.after)); got != test.due {
			t.Errorf("%s: due %t", name, got)
		}
	}
}
