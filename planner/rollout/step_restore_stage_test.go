package rollout

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestStartRevisionNeverReusesARevision(t *testing.T) {
	t.Parallel()
	const snapshot, writes = 40, 1_000_000
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	first := startRevision(snapshot, now)
	second := startRevision(first, now.Add(time.Minute))
	inNewClusters := startRevision(snapshot, now.Add(2*time.Minute))
	withSlowClock := startRevision(inNewClusters, now.Add(-time.Hour))
	assert.Check(t, second > first+writes)
	assert.Check(t, inNewClusters > second+writes)
	assert.Check(t, withSlowClock > inNewClusters+writes)
	assert.Check(t, startRevision(snapshot, now.AddDate(200, 0, 0)) < 1<<53, "a JSON number must hold it exactly")
}
