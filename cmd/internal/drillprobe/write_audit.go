package drillprobe

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"quorate.dev/quorate/internal/writeaudit"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// SupportsWriteAudit reports whether the profile has commands for test writes.
func (d Database) SupportsWriteAudit() bool { return d.Profile.Hooks.Audit != nil }

// NewWriteAuditor returns an auditor that writes through the given replica.
func (d Database) NewWriteAuditor(replica regions.ReplicaID) *writeaudit.Auditor {
	// Each tolerates one timed-out command that is still running. They are separate, so that hung writes cannot prevent the final read.
	writer, others := d.withExecLimit(2), d.withExecLimit(2)
	reportSkippedWrites := sync.OnceFunc(func() {
		fmt.Fprintf(d.Progress, "note: skipping test writes while two timed-out writes are still running in %s\n", replica)
	})
	return &writeaudit.Auditor{
		Hooks: d.Profile.Hooks.Audit, Progress: d.Progress,
		Exec: func(ctx context.Context, hook kustomize.Hook, argument string) (string, error) {
			if argument == "" { // only a write has one
				return others.execHook(ctx, replica, hook, argument)
			}
			output, err := writer.execHook(ctx, replica, hook, argument)
			if errors.Is(err, errExecLimit) {
				reportSkippedWrites()
			}
			return output, err
		},
	}
}

func (d Database) execHook(ctx context.Context, replica regions.ReplicaID, hook kustomize.Hook, argument string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv, err := hook.CommandFor(d.advertisedHost(ctx, replica), d.Profile.SeedPort, argument)
	if err != nil {
		return "", err
	}
	result, err := d.Exec(ctx, replica, argv)
	if err == nil && !result.Output().Succeeded(hook) {
		err = errors.New(describeExecFailure(result))
	}
	return result.Stdout, err
}
