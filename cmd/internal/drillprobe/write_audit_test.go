package drillprobe

import (
	"context"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Every audit starts by removing test data that usually does not exist, which many clients report as an error.
func TestWriteAuditAcceptsAlreadyDoneOutput(t *testing.T) {
	t.Parallel()
	remove := profiles.Hook{Argv: []string{"remove"}, Timeout: "5s", AlreadyDone: "not found"}
	for stderr, succeeds := range map[string]bool{"bucket not found": true, "no leader": false} {
		d := Database{
			AdvertisedHost: func(context.Context, regions.ReplicaID) string { return "db-0.use1.example.com" },
			Exec: func(context.Context, regions.ReplicaID, []string) (rollout.ExecResult, error) {
				return rollout.ExecResult{ExitCode: 1, Stderr: stderr}, nil
			},
		}
		_, err := d.NewWriteAuditor(regions.ReplicaID{}).Exec(t.Context(), remove, "")
		assert.Check(t, (err == nil) == succeeds, "%s: %v", stderr, err)
	}
}
