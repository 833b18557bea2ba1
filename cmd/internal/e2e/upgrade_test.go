package e2e

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// An upgrade to the next release can be rolled back until finalizeAfter elapses or `quorate finalize` runs. A new database has the number
// of voters that its survival goal assumes.
func TestUpgradeIsFinalizedLater(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "later")
	b.write(func(s *settings) { s.FinalizeAfter = "72h" })
	b.apply()
	shown := b.status(0)
	assert.Assert(t, len(shown.Fullness.Disks) == ready(shown) && shown.Fullness.Unknown == nil, "%+v", shown.Fullness)
	assert.DeepEqual(t, shown.Replication, []regions.Replication{{Of: "RANGE default", Voters: 5}})
	b.write(func(s *settings) { s.Image = "v26.2.0" })
	b.apply()
	b.expectSettled()
	open := b.status(0).Upgrade
	assert.Assert(t, open != nil)
	assert.Equal(t, open.From, "25.4")
	assert.Assert(t, open.Until.After(time.Now().Add(71*time.Hour)))
	b.expectEmpty()
	b.expect(0, "finalize", "--auto-approve")
	assert.Assert(t, b.status(0).Upgrade == nil)
	b.expectEmpty()
}
