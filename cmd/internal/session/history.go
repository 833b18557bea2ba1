package session

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// History lists a deployment's recent runs, newest first, as recorded in the reachable clusters.
type History struct {
	Deployment  string
	Runs        []regions.KnownRun
	Unreachable []string
}

// ReadHistory reads the recorded runs from every cluster. Unreachable clusters are an error only if no cluster is reachable.
func (s *Session) ReadHistory(ctx context.Context) (History, error) {
	w, observed, err := s.LoadAndObserve(ctx, false)
	if err != nil {
		return History{}, err
	}
	return s.HistoryOf(w, observed)
}

// HistoryOf is ReadHistory for clusters that are already observed.
func (s *Session) HistoryOf(w *Clusters, observed []planner.Observation) (_ History, err error) {
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return History{}, err
	}
	out := History{Deployment: w.Topology.Metadata.Name}
	for _, o := range observed {
		if o.Unreachable != "" {
			out.Unreachable = append(out.Unreachable, o.Cluster)
		}
	}
	unreachableErr := UnreachableError(observed)
	if len(out.Unreachable) == len(observed) {
		return out, unreachableErr
	}
	if unreachableErr != nil {
		fmt.Fprintf(s.Narration, "%v; showing the history recorded in the other clusters\n", unreachableErr)
	}
	out.Runs, err = w.votingClusters().RecordedRuns(planner.ReachableStates(observed), s.Now())
	if err != nil {
		fmt.Fprintf(s.Narration, "some recorded runs could not be read:\n%v\n", err)
	}
	regions.FillRunChanges(planner.ReachableStates(observed), out.Runs, load.ParseRecorded)
	for i := range out.Runs { // its Lease may not have expired yet
		out.Runs[i].Alive = out.Runs[i].Alive && !s.HasLocalRunExited(out.Deployment, out.Runs[i].ID)
	}
	return out, nil
}

// JournalPath returns the path of a run's journal, or "" if it is not on this machine.
func (s *Session) JournalPath(deployment, run string) string {
	state, err := s.journalDir()
	if err != nil || !filepath.IsLocal(run) || strings.ContainsAny(run, `/\`) {
		return ""
	}
	path := filepath.Join(state, deployment, run+".jsonl")
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	return path
}

// ListLocalRuns lists the runs that have a journal on this machine, newest first.
func (s *Session) ListLocalRuns(deployment string) []string {
	state, err := s.journalDir()
	if err != nil {
		return nil
	}
	journals, _ := filepath.Glob(filepath.Join(state, deployment, "*.jsonl")) // it fails only for a malformed pattern
	slices.Reverse(journals)
	for i, file := range journals {
		journals[i] = strings.TrimSuffix(filepath.Base(file), ".jsonl")
	}
	return journals
}

// CurrentUser returns the local user as user@host.
func (s *Session) CurrentUser() string { return s.newRunRecord().User }

// newRunRecord returns a run record with the user, command and version.
func (s *Session) newRunRecord() regions.RunRecord {
	name := s.Env("USER")
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	return regions.RunRecord{User: name + "@" + host, Command: s.Command, Version: s.Version}
}
