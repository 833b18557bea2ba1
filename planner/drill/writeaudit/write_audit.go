// Package writeaudit writes numbers to the database during a drill, and afterwards checks which acknowledged writes were lost.
package writeaudit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner/drill"
)

// Auditor checks one drill for lost writes.
type Auditor struct {
	Hooks *profiles.WriteLossAudit
	// Exec runs a hook in a replica and returns its standard output. It fails if the hook fails or exceeds its timeout, and with a
	// drill.ProbeSkippedError if the hook could not run. The auditor makes one call at a time.
	Exec     func(ctx context.Context, hook profiles.Hook, argument string) (string, error)
	Progress io.Writer

	attempts []drill.Sample

	mu      sync.Mutex
	acked   map[int]bool
	lastErr error // of the preparation or the latest failed write
}

// writeInterval limits the write rate, because each exec uses CPU in the replica.
const writeInterval = time.Second

// lastWriteGracePeriod is how long the end of a drill waits for the write in flight, before it deletes the test data. A
// longer declared timeout of the write replaces it.
const lastWriteGracePeriod = 5 * time.Second

// readTimeout is how long to wait for the database to become readable after the drill, unless its commands declare more.
const readTimeout = time.Minute

// Run writes until ctx is done, and then counts the lost writes. It waits for the drill's lock first, because another drill may be
// writing the same numbers.
func (a *Auditor) Run(ctx context.Context, locked <-chan struct{}) *drill.WriteAudit {
	select {
	case <-locked:
	case <-ctx.Done():
		return &drill.WriteAudit{Unread: "the drill did not start"}
	}
	for err := a.prepareDatabase(ctx); err != nil; err = a.prepareDatabase(ctx) {
		err = fmt.Errorf("could not prepare the database for test writes: %w", err)
		a.recordResult(0, err)
		if !waitToRetry(ctx) {
			return &drill.WriteAudit{Unread: err.Error()}
		}
	}
	a.writeUntilDone(ctx)
	declared := a.Hooks.Read.DeclaredTimeout() + a.Hooks.Remove.DeclaredTimeout()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(readTimeout, declared))
	defer cancel()
	return a.countLostWrites(ctx)
}

// CheckAcknowledged returns nil once the database has acknowledged a write, and otherwise the reason why it has not.
func (a *Auditor) CheckAcknowledged() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.acked) > 0 {
		return nil
	}
	return cmp.Or(a.lastErr, errors.New("the first write has not finished"))
}

// prepareDatabase also deletes the data of a killed drill, whose numbers would hide lost writes.
func (a *Auditor) prepareDatabase(ctx context.Context) error {
	_, err := a.Exec(ctx, a.Hooks.Remove, "")
	if err == nil && a.Hooks.Prepare != nil {
		_, err = a.Exec(ctx, *a.Hooks.Prepare, "")
	}
	return err
}

// writeUntilDone writes one number at a time, so that a slow client lowers the rate instead of overloading the replica.
func (a *Auditor) writeUntilDone(ctx context.Context) {
	writeCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() { time.AfterFunc(max(lastWriteGracePeriod, a.Hooks.Write.DeclaredTimeout()), cancel) })
	for n := 0; ctx.Err() == nil; n++ {
		next, attempt := time.After(writeInterval), drill.Sample{Number: n, Sent: time.Now()}
		_, err := a.Exec(writeCtx, a.Hooks.Write, fmt.Sprint(n))
		a.recordResult(n, err)
		attempt.Ended = time.Now()
		if err != nil {
			attempt.Error, attempt.IsSkipped = err.Error(), errors.As(err, new(drill.ProbeSkippedError))
		}
		a.attempts = append(a.attempts, attempt)
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}

func (a *Auditor) recordResult(n int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.lastErr = err
		return
	}
	if a.acked == nil {
		a.acked = map[int]bool{}
	}
	a.acked[n] = true
}

// countLostWrites reads the numbers back and then deletes them.
func (a *Auditor) countLostWrites(ctx context.Context) *drill.WriteAudit {
	out := &drill.WriteAudit{Acknowledged: len(a.acked), Attempts: a.attempts}
	stored, err := a.readNumbersWithRetry(ctx)
	if err != nil {
		out.Unread = err.Error()
		return out
	}
	lost := maps.Clone(a.acked)
	maps.DeleteFunc(lost, func(n int, _ bool) bool { return stored[n] })
	out.Lost = len(lost)
	if _, err := a.Exec(ctx, a.Hooks.Remove, ""); err != nil {
		fmt.Fprintf(a.Progress, "note: could not delete the drill's test data from the database: %v\n", err)
	}
	return out
}

func (a *Auditor) readNumbersWithRetry(ctx context.Context) (map[int]bool, error) {
	for {
		output, err := a.Exec(ctx, a.Hooks.Read, "")
		if err == nil {
			return a.Hooks.ParseWrittenNumbers(output)
		}
		if !waitToRetry(ctx) {
			return nil, err
		}
	}
}

// waitToRetry returns false if ctx is done first.
func waitToRetry(ctx context.Context) bool {
	return timers.Sleep(ctx, time.Second)
}
