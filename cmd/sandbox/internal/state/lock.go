package state

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
)

// lockPollInterval is needed because flock(2) cannot wait with a deadline.
const lockPollInterval = 100 * time.Millisecond

// Lock acquires the sandbox's lock, which `up`, `down`, `stop` and `start` hold, and returns a function that releases it. It waits until
// ctx is done.
func (d Dir) Lock(ctx context.Context) (func(), error) {
	sum := sha256.Sum256([]byte(d.Path))
	name := "sandbox-" + hex.EncodeToString(sum[:8]) + ".lock"
	return AcquireFileLock(ctx, filepath.Join(d.lockDir, name), "another sandbox command on "+d.Name)
}

// AcquireFileLock takes an exclusive lock on path, creating the file if necessary. Errors describe the current owner as holder. The lock is
// released when the process exits, even after a crash.
func AcquireFileLock(ctx context.Context, path, holder string) (func(), error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("create the lock directory: %w", err)
	}
	lock := flock.New(path)
	acquired, err := lock.TryLockContext(ctx, lockPollInterval)
	if err != nil {
		return nil, fmt.Errorf("wait for %s (lock %s): %w", holder, path, err)
	}
	if !acquired {
		return nil, fmt.Errorf("wait for %s: could not acquire lock %s", holder, path)
	}
	return func() { _ = lock.Unlock() }, nil
}

// IsFileLocked reports whether any process holds the exclusive lock on path. It probes with a shared lock, so that concurrent callers do
// not mistake each other for the holder.
func IsFileLocked(path string) (bool, error) {
	if _, err := os.Stat(path); os.IsNotExist(err) {
		return false, nil
	}
	lock := flock.New(path)
	got, err := lock.TryRLock()
	if err != nil {
		return false, fmt.Errorf("check lock %s: %w", path, err)
	}
	if got {
		return false, lock.Unlock()
	}
	return true, nil
}
