package drills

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

// audit writes numbers to the database during a drill, and afterwards checks which acknowledged writes were lost.
type audit struct {
	Database
	replica regions.ReplicaID // in a region that the drill does not affect

	mu    sync.Mutex
	acked map[int]bool
}

// auditInterval limits the write rate, because each exec uses CPU in the replica.
const auditInterval = time.Second

// auditPatience is how long to wait for the database to become readable after the drill.
const auditPatience = time.Minute

// Audits reports whether the profile has commands for test writes.
func (d Database) Audits() bool { return d.Profile.Hooks.Audit != nil }

// Audit writes through a replica until ctx is done, and then counts the lost writes. It waits for the drill's lock first, because another
// drill may be writing the same numbers.
func (d Database) Audit(ctx context.Context, replica regions.ReplicaID, locked <-chan struct{}) *drill.Writes {
	a := &audit{Database: d, replica: replica, acked: map[int]bool{}}
	select {
	case <-locked:
	case <-ctx.Done():
		return &drill.Writes{Unread: "the drill did not start"}
	}
	if err := a.prepare(ctx); err != nil {
		return &drill.Writes{Unread: "could not prepare the database for test writes: " + err.Error()}
	}
	p := &drill.Prober{Interval: auditInterval, Timeout: drillTimeout, Ask: a.write}
	p.Run(ctx)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), auditPatience)
	defer cancel()
	return a.judge(ctx)
}

// prepare also deletes the data of a killed drill, whose numbers would hide lost writes.
func (a *audit) prepare(ctx context.Context) error {
	hooks := a.Profile.Hooks.Audit
	_, err := a.exec(ctx, hooks.Remove, "")
	if err == nil && hooks.Prepare != nil {
		_, err = a.exec(ctx, *hooks.Prepare, "")
	}
	return err
}

func (a *audit) write(ctx context.Context, n int) error {
	if _, err := a.exec(ctx, a.Profile.Hooks.Audit.Write, fmt.Sprint(n)); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.acked[n] = true
	return nil
}

// judge reads the numbers back and then deletes them.
func (a *audit) judge(ctx context.Context) *drill.Writes {
	out := &drill.Writes{Acknowledged: len(a.acked)}
	there, err := a.read(ctx)
	if err != nil {
		out.Unread = err.Error()
		return out
	}
	left := maps.Clone(a.acked)
	maps.DeleteFunc(left, func(n int, _ bool) bool { return there[n] })
	out.Lost = len(left)
	if _, err := a.exec(ctx, a.Profile.Hooks.Audit.Remove, ""); err != nil {
		fmt.Fprintf(a.Narration, "note: could not delete the drill's test data from the database: %v\n", err)
	}
	return out
}

func (a *audit) read(ctx context.Context) (map[int]bool, error) {
	hooks := a.Profile.Hooks.Audit
	for {
		output, err := a.exec(ctx, hooks.Read, "")
		if err == nil {
			return hooks.Numbers(output)
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(time.Second):
		}
	}
}

func (a *audit) exec(ctx context.Context, hook kustomize.Hook, about string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv, err := hook.CommandFor(a.host(ctx, a.replica), a.Profile.SeedPort, about)
	if err != nil {
		return "", err
	}
	result, err := a.Exec(ctx, a.replica, argv)
	if err == nil && result.ExitCode != 0 {
		err = errors.New(said(result))
	}
	return result.Stdout, err
}
