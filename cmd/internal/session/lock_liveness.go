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

// A run holds a lock on a liveness file next to its journal until its process exits. Another run on the same machine that finds the file
// unlocked need not wait for the Leases to expire. Runs of older versions have no such file.

// livenessFileRetention keeps the file after the run exits, because a region that was unreachable then still has the run's Lease.
const livenessFileRetention = 24 * time.Hour

// lockLivenessFile creates and locks a run's liveness file. The returned function unlocks it and prunes old files.
func (s *Session) lockLivenessFile(dir, run string) (unlock func() error, err error) {
	machine := s.machineBootID()
	if machine == "" {
		return func() error { return nil }, nil // the file could not be attributed to this machine
	}
	file := livenessFilePath(dir, run)
	if err := os.WriteFile(file, []byte(machine), 0o600); err != nil {
		return nil, fmt.Errorf("cannot mark the run as active: %w", err)
	}
	lock := flock.New(file)
	if taken, err := lock.TryLock(); err != nil || !taken {
		// The file system does not support locks. If the run crashes, its Leases must expire.
		return func() error { return nil }, os.Remove(file)
	}
	return func() error {
		ended := s.Now()
		return errors.Join(lock.Close(), os.Chtimes(file, ended, ended), pruneLivenessFiles(dir, ended.Add(-livenessFileRetention)))
	}, nil
}

// pruneLivenessFiles removes the files of runs that exited before since.
func pruneLivenessFiles(dir string, since time.Time) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		file := filepath.Join(dir, entry.Name())
		if !strings.HasSuffix(file, livenessFileSuffix) || !isFileUnlocked(file) {
			continue
		}
		if info, statErr := entry.Info(); statErr == nil && info.ModTime().Before(since) {
			err = errors.Join(err, os.Remove(file))
		}
	}
	return err
}

// HasLocalRunExited reports whether a run started on this machine and its process is known to have exited.
func (s *Session) HasLocalRunExited(deployment, run string) bool {
	state, err := s.journalDir()
	if err != nil || run != filepath.Base(run) { // the name comes from a Lease and is untrusted
		return false
	}
	file := livenessFilePath(filepath.Join(state, deployment), run)
	machine, err := os.ReadFile(file)
	return err == nil && len(machine) > 0 && string(machine) == s.machineBootID() && isFileUnlocked(file)
}

// newRunFinishedCheck returns a function that reports whether a run exited on this machine or finished according to a majority of clusters.
func (s *Session) newRunFinishedCheck(t *regions.Topology, observed []planner.Observation) func(run string) bool {
	return func(run string) bool {
		return s.HasLocalRunExited(t.Metadata.Name, run) || isFinishedInMajority(t, observed, run)
	}
}

// isFinishedInMajority reports whether a majority of clusters recorded the run and no longer have a Lease held by it. A run records
// itself only after acquiring the lock, so a starting run does not count. A run that lost a majority of its Leases never writes again, so
// its Lease in a region that was unreachable can be taken over.
func isFinishedInMajority(t *regions.Topology, observed []planner.Observation, run string) bool {
	var confirming []string
	for i := range observed {
		state := &observed[i].State
		if observed[i].Unreachable != "" || state.Lease != nil && state.Lease.Holder == run {
			continue
		}
		known, _ := state.Stored.Runs.List() // a corrupt state ConfigMap lists no runs
		if slices.ContainsFunc(known, func(r regions.RunRecord) bool { return r.ID == run }) {
			confirming = append(confirming, observed[i].Cluster)
		}
	}
	return regions.NewStateQuorum(t, nil).IsMajority(confirming)
}

func isFileUnlocked(file string) bool {
	lock := flock.New(file)
	free, err := lock.TryRLock()
	return err == nil && free && lock.Close() == nil
}

const livenessFileSuffix = ".alive"

func livenessFilePath(dir, run string) string { return filepath.Join(dir, run+livenessFileSuffix) }

// machineBootID identifies this machine and boot, because the state directory may be copied or shared. It returns "" if unavailable.
func (s *Session) machineBootID() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	host, hostErr := os.Hostname()
	if err != nil || hostErr != nil {
		return ""
	}
	return host + " " + strings.TrimSpace(string(boot)) + "\n"
}
