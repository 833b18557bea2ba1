package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A run keeps a file beside its journal locked for as long as its process lives. Another run on this machine that finds
// the file unlocked knows that the process is dead, and need not wait for its Leases to expire. Runs of older versions
// have no such file, and are waited out.

// aliveKept is how long the file of a run is kept after its end: a region that was silent then still has its Lease.
const aliveKept = 24 * time.Hour

// markAlive locks the file of a run. The returned function unlocks it, and removes the files of runs that ended long ago.
func (s *Session) markAlive(dir, run string) (end func() error, err error) {
	machine := s.machine()
	if machine == "" {
		return func() error { return nil }, nil // nobody could rely on it
	}
	file := aliveFile(dir, run)
	if err := os.WriteFile(file, []byte(machine), 0o600); err != nil {
		return nil, fmt.Errorf("cannot mark the run as active: %w", err)
	}
	lock := flock.New(file)
	if taken, err := lock.TryLock(); err != nil || !taken {
		// A file system without locks: the run is waited out if it dies.
		return func() error { return nil }, os.Remove(file)
	}
	return func() error {
		ended := s.Now()
		return errors.Join(lock.Close(), os.Chtimes(file, ended, ended), forgetDead(dir, ended.Add(-aliveKept)))
	}, nil
}

// forgetDead removes the files of runs that ended before since.
func forgetDead(dir string, since time.Time) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		file := filepath.Join(dir, entry.Name())
		if !strings.HasSuffix(file, aliveSuffix) || !unlocked(file) {
			continue
		}
		if about, missing := entry.Info(); missing == nil && about.ModTime().Before(since) {
			err = errors.Join(err, os.Remove(file))
		}
	}
	return err
}

// Died tells whether a run that began on this machine is known to have ended, in whatever way.
func (s *Session) Died(deployment, run string) bool {
	state, err := s.journals()
	if err != nil || run != filepath.Base(run) { // the name is from a Lease, which others can write
		return false
	}
	file := aliveFile(filepath.Join(state, deployment), run)
	machine, err := os.ReadFile(file)
	return err == nil && len(machine) > 0 && string(machine) == s.machine() && unlocked(file)
}

// ended returns a function that tells whether a run has ended, as far as this machine or most clusters know.
func (s *Session) ended(t *regions.Topology, observed []planner.Observation) func(run string) bool {
	return func(run string) bool { return s.Died(t.Metadata.Name, run) || over(t, observed, run) }
}

// over tells whether most clusters know that a run has ended, wherever it ran: they have it on record, and it no longer has
// their Leases. A run writes itself into the record once it has the lock, so one that is only beginning is on no record
// yet. A run that has lost the Leases of most regions never writes again (planner/rollout/lock.go), so what it left in a
// region that was silent then keeps nobody out.
func over(t *regions.Topology, observed []planner.Observation, run string) bool {
	var say []string
	for i := range observed {
		state := &observed[i].State
		if observed[i].Unreachable != "" || state.Lease != nil && state.Lease.Holder == run {
			continue
		}
		known, _ := state.Record.Runs.List() // a damaged record names no run
		if slices.ContainsFunc(known, func(r regions.RunRecord) bool { return r.ID == run }) {
			say = append(say, observed[i].Cluster)
		}
	}
	return regions.VotesOf(t, nil).Most(say)
}

// unlocked tells whether nobody has the file locked any more: the process that made it has ended.
func unlocked(file string) bool {
	lock := flock.New(file)
	free, err := lock.TryRLock()
	return err == nil && free && lock.Close() == nil
}

const aliveSuffix = ".alive"

func aliveFile(dir, run string) string { return filepath.Join(dir, run+aliveSuffix) }

// machine identifies this machine since it was last started: a directory may be copied, or shared. It is empty if the system cannot tell.
func (s *Session) machine() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	host, hostErr := os.Hostname()
	if err != nil || hostErr != nil {
		return ""
	}
	return host + " " + strings.TrimSpace(string(boot)) + "\n"
}
