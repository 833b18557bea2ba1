package session

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"quorate.dev/quorate/atomicfile"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// leaseTTL is how long a crashed run blocks other runs. A Lease is renewed three times per TTL.
const leaseTTL = 30 * time.Second

// Audience receives the events of a run.
type Audience interface {
	Event(e rollout.Event)
	// End receives the run's result.
	End(err error)
	// Close is always called.
	Close()
}

// RunPlan connects the engine to the clusters and the journal, and runs a plan. newListener receives a banner that names the journal and
// the DNS servers.
func (s *Session) RunPlan(
	ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan, begins func(lines string) Audience,
) (err error) {
	defer w.leavers.hold()()
	defer w.Drilled.during(ctx, w, plan, &begins)()
	ctx, stop, done := s.interruptible(ctx)
	defer done()
	nameServer, where, end, err := w.Authority(ctx, observed)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()
	written, endWriting, err := s.publishing(ctx, w, observed, plan)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, endWriting()) }()
	run, err := s.RunID()
	if err != nil {
		return err
	}
	s.foresee(ctx, w, observed, plan)
	by, text, err := s.wants(w, plan)
	if err != nil {
		return err
	}
	file, err := s.openJournal(plan.Deployment, run)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	endMark, err := s.markAlive(filepath.Dir(file.Name()), run)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, endMark()) }()
	told := begins(fmt.Sprintf("run %s; journal %s\n%s\n%s", run, file.Name(), where, written))
	defer told.Close()
	ports, others := w.ports(nameServer, leaseTerms{info: s.holder(), ttl: leaseTTL, died: s.ended(w.Topology, observed)}),
		s.notifier(plan.Deployment, run, keyVariables(w.Topology)...)
	ports.Journal, ports.Emit = journal.New(file, run, s.Now), func(e rollout.Event) { told.Event(e); others.event(e) }
	work := rollout.Work{
		Run: run, By: by, TopologyText: text, Changes: planner.WhatChanges(w.Input(observed), plan),
		Topology: w.Topology, Profile: w.Input(observed).Commands(), Desired: w.Desired,
		Slots: planner.Slots(w.Input(observed)), Templates: planner.PlannedTemplates(w.Input(observed)), Former: w.Given.Former, Stop: stop,
		LeaseTTL: leaseTTL,
		Term:     w.Input(observed).Term(), Trusted: planner.TrustUnrecorded(w.Input(observed)), GoesOn: w.GoesOn, ByHand: w.ByHand,
	}
	err = rollout.Run(ctx, ports, work, plan)
	told.End(err)
	others.end(err)
	return err
}

// wants returns the run's history entry and, except for maintenance runs, the topology that it applies.
func (s *Session) wants(w *Clusters, plan *planner.Plan) (by regions.RunRecord, topology string, err error) {
	if w.Aside {
		return s.runner(), "", nil
	}
	if topology, err = regions.Uncommented(w.read.Data); err == nil {
		topology, _, err = regions.WithoutSecrets(topology)
	}
	if err != nil {
		return by, "", fmt.Errorf("cannot prepare the topology for the run history: %w", err)
	}
	by = s.runner()
	by.Topology, by.Sets, by.TakesBack = regions.TopologyID(topology), planner.SetsDigest(w.Desired), w.TakesBack
	by.Untried = !plan.Tries()
	if w.Back != nil && w.Back.Missing == nil {
		by.Before = w.Back.Way.To.ID
	}
	return by, topology, nil
}

// interruptible makes the first interrupt stop the run after the current step, and the second abort it.
func (s *Session) interruptible(ctx context.Context) (context.Context, <-chan struct{}, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := make(chan struct{})
	first := true
	before := s.Interrupts.take(func() {
		if first {
			first = false
			fmt.Fprintln(s.Narration, "stopping after the current step; interrupt again to abort now")
			close(stop)
			return
		}
		fmt.Fprintln(s.Narration, "aborting now")
		cancel(ErrInterrupted)
	})
	return ctx, stop, func() { s.Interrupts.take(before); cancel(nil) }
}

// RunID returns a unique ID that sorts by time.
func (s *Session) RunID() (string, error) {
	suffix := make([]byte, 3)
	if _, err := io.ReadFull(s.Random, suffix); err != nil {
		return "", fmt.Errorf("cannot generate a run ID: %w", err)
	}
	return s.Now().UTC().Format("20060102T150405Z") + "-" + hex.EncodeToString(suffix), nil
}

// openJournal creates the run's journal file and syncs its parent directories.
func (s *Session) openJournal(deployment, run string) (*os.File, error) {
	state, err := s.journals()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(state, deployment)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the journal directory: %w", err)
	}
	file, err := os.OpenFile(filepath.Join(dir, run+".jsonl"), os.O_CREATE|os.O_EXCL|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot open the journal: %w", err)
	}
	if err := errors.Join(atomicfile.SyncDir(dir), atomicfile.SyncDir(state), atomicfile.SyncDir(filepath.Dir(state))); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// holder describes this process in its Leases: the command, host, PID and start time.
func (s *Session) holder() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	return fmt.Sprintf("%s on %s (process %d) since %s", s.Command, host, os.Getpid(), s.Now().UTC().Format(time.RFC3339))
}

func (s *Session) journals() (string, error) {
	if dir := s.StateDir; dir != "" {
		return dir, nil
	}
	if dir := s.Env("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "quorate"), nil
	}
	home := s.Env("HOME")
	if home == "" {
		return "", failure.Advise(failure.Invalid(errors.New("cannot determine the directory for run journals")),
			"set --state-dir, XDG_STATE_HOME or HOME")
	}
	return filepath.Join(home, ".local", "state", "quorate"), nil
}
