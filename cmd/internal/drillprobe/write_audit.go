package drillprobe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// writeAuditor writes numbers to the database during a drill, and afterwards checks which acknowledged writes were lost.
type writeAuditor struct {
	Database
	replica regions.ReplicaID // in a region that the drill does not affect

	mu    sync.Mutex
	acked map[int]bool
}

// auditWriteInterval limits the write rate, because each exec uses CPU in the replica.
const auditWriteInterval = time.Second

// auditReadTimeout is how long to wait for the database to become readable after the drill.
const auditReadTimeout = time.Minute

// SupportsWriteAudit reports whether the profile has commands for test writes.
func (d Database) SupportsWriteAudit() bool { return d.Profile.Hooks.Audit != nil }

// AuditWrites writes through a replica until ctx is done, and then counts the lost writes. It waits for the drill's lock first, because
// another drill may be writing the same numbers.
func (d Database) AuditWrites(ctx context.Context, replica regions.ReplicaID, locked <-chan struct{}) *drill.WriteAudit {
	a := &writeAuditor{Database: d, replica: replica, acked: map[int]bool{}}
	select {
	case <-locked:
	case <-ctx.Done():
		return &drill.WriteAudit{Unread: "the drill did not start"}
	}
	if err := a.prepareDatabase(ctx); err != nil {
		return &drill.WriteAudit{Unread: "could not prepare the database for test writes: " + err.Error()}
	}
	p := &drill.Prober{Interval: auditWriteInterval, Timeout: probeTimeout, Ask: a.writeSequenceNumber}
	p.Run(ctx)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), auditReadTimeout)
	defer cancel()
	return a.countLostWrites(ctx)
}

// prepareDatabase also deletes the data of a killed drill, whose numbers would hide lost writes.
func (a *writeAuditor) prepareDatabase(ctx context.Context) error {
	hooks := a.Profile.Hooks.Audit
	_, err := a.execHook(ctx, hooks.Remove, "")
	if err == nil && hooks.Prepare != nil {
		_, err = a.execHook(ctx, *hooks.Prepare, "")
	}
	return err
}

func (a *writeAuditor) writeSequenceNumber(ctx context.Context, n int) error {
	if _, err := a.execHook(ctx, a.Profile.Hooks.Audit.Write, fmt.Sprint(n)); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.acked[n] = true
	return nil
}

// countLostWrites reads the numbers back and then deletes them.
func (a *writeAuditor) countLostWrites(ctx context.Context) *drill.WriteAudit {
	out := &drill.WriteAudit{Acknowledged: len(a.acked)}
	stored, err := a.readNumbersWithRetry(ctx)
	if err != nil {
		out.Unread = err.Error()
		return out
	}
	lost := maps.Clone(a.acked)
	maps.DeleteFunc(lost, func(n int, _ bool) bool { return stored[n] })
	out.Lost = len(lost)
	if _, err := a.execHook(ctx, a.Profile.Hooks.Audit.Remove, ""); err != nil {
		fmt.Fprintf(a.Progress, "note: could not delete the drill's test data from the database: %v\n", err)
	}
	return out
}

func (a *writeAuditor) readNumbersWithRetry(ctx context.Context) (map[int]bool, error) {
	hooks := a.Profile.Hooks.Audit
	for {
		output, err := a.execHook(ctx, hooks.Read, "")
		if err == nil {
			return hooks.ParseWrittenNumbers(output)
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(time.Second):
		}
	}
}

func (a *writeAuditor) execHook(ctx context.Context, hook kustomize.Hook, argument string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv, err := hook.CommandFor(a.advertisedHost(ctx, a.replica), a.Profile.SeedPort, argument)
	if err != nil {
		return "", err
	}
	result, err := a.Exec(ctx, a.replica, argv)
	if err == nil && result.ExitCode != 0 {
		err = errors.New(describeExecFailure(result))
	}
	return result.Stdout, err
}
