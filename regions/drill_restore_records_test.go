package regions

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestRestoreDrillsKeepTheLatestThatPassed(t *testing.T) {
	t.Parallel()
	var history RestoreDrills
	for n := range 100 {
		verdict := map[bool]string{true: "passed", false: "failed"}[n < 5]
		history = history.With(RestoreDrillRecord{Run: fmt.Sprint(n), Began: time.Unix(int64(n), 0), Verdict: verdict})
	}
	known := RecordedRestoreDrills([]ClusterState{{Stored: StateConfigMap{RestoreDrills: history}}, {}})
	assert.Equal(t, len(known), maxRecordedDrills)
	assert.Equal(t, known[0].Run+" "+known[len(known)-1].Run, "99 4")
}

func TestRestoreDrillNameFitsANamespace(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 51)
	assert.Assert(t, len(RestoreDrillName(long, long)) <= 63 && RestoreDrillName(long+"1", "db") != RestoreDrillName(long+"2", "db"))
	assert.Assert(t, RestoreDrillName("db", "staging") != RestoreDrillName("db", "production"))
}
