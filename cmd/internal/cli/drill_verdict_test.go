package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
)

// The drill history shows a number of lost writes only if writes were acknowledged and read back.
func TestDrillRecordOmitsUncheckedWrites(t *testing.T) {
	t.Parallel()
	for audit, checked := range map[*drill.WriteAudit]bool{
		{Acknowledged: 3}: true, {}: false, {Acknowledged: 3, Unread: "timeout"}: false,
	} {
		result := session.DrillMeasurement{Measurements: drill.Measurements{Writes: audit}}
		assert.Equal(t, newDrillRecord("full-restart", drill.Inconclusive, drillOptions{}, result).WritesLost != nil, checked, "%+v", audit)
	}
}

// Only an explicit request fails for a profile without a test write.
func TestDrillWritesByDefault(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string][2]bool{
		"--observe=1s": {true, false}, "--write": {true, true}, "--max-lost-writes=1": {true, true}, "--write=false": {false, false},
	} {
		var o drillOptions
		cmd := &cobra.Command{}
		o.addFlags(cmd)
		assert.NilError(t, cmd.ParseFlags([]string{flag}))
		_, err := o.resolveAndValidate(cmd, "region-loss", time.Time{})
		assert.NilError(t, err)
		assert.Equal(t, [2]bool{o.write, o.requiresAudit}, want, flag)
	}
}

func TestUnrecoveredFullRestartIsAFailedDrill(t *testing.T) {
	t.Parallel()
	assert.Equal(t, exitCode(&rollout.StoppedError{Err: fmt.Errorf("step: %w", rollout.ErrNotRecovered)}), ExitDrillFailed)
}
