package drillprobe

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/writeaudit"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// SupportsWriteAudit reports whether the profile has commands for test writes.
func (d Database) SupportsWriteAudit() bool { return d.Profile.Hooks.Audit != nil }

// NewWriteAuditor returns an auditor that writes through the given replica.
func (d Database) NewWriteAuditor(replica regions.ReplicaID) *writeaudit.Auditor {
	writer := d.withExecLimit(2) // writes continue while one timed-out write is still running
	return &writeaudit.Auditor{
		Hooks: d.Profile.Hooks.Audit, Progress: d.Progress,
		Exec: func(ctx context.Context, hook kustomize.Hook, argument string) (string, error) {
			if argument != "" { // only a write has one
				return writer.execHook(ctx, replica, hook, argument)
			}
			return d.execHook(ctx, replica, hook, argument)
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
