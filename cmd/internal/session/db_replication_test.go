package session

import (
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func TestUnresponsiveDatabaseTimesOutOnlyOnce(t *testing.T) {
	t.Parallel()
	first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	rules := []regions.ReplicationRule{{Of: "RANGE default", Voters: 5}}
	for name, test := range map[string]struct {
		at    time.Time
		rules []regions.ReplicationRule
		after time.Duration
		due   bool
	}{
		"never queried":         {time.Time{}, nil, 0, true},
		"refused immediately":   {first, nil, time.Second, true},
		"timed out":             {first, nil, dbQueryTimeout, false},
		"timed out a while ago": {first, nil, replicationCacheTTL, true},
		"answered":              {first, rules, time.Second, false},
		"responded a while ago": {first, rules, replicationCacheTTL, true},
	} {
		cache := replicationCache{queriedAt: test.at, rules: test.rules}
		if got := cache.needsRefresh(first.Add(test.after)); got != test.due {
			t.Errorf("%s: due %t", name, got)
		}
	}
}
