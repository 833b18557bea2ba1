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

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// leaseTTL is how long a crashed run blocks other runs. A Lease is renewed three times per TTL.
const leaseTTL = 30 * time.Second

// RunListener receives the events of a run.
type RunListener interface {
	Event(e rollout.Event)
	// Finish receives the run's result.
	Finish(err error)
	// Close is always called.
	Close()
}

// RunPlan connects the engine to the clusters and the journal, and runs a plan. newListener receives a banner that names the journal and
// the DNS servers.
func (s *Session) RunPlan(
	ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan, newListener func(banner string) RunListener,
) (err error) {
	w.profileGuard.allowForRun(plan)
	checks := evidencePort{w, observed, w.removedClusters.rediscover}
	defer w.removedClusters.freeze()()
	w.hasFixedValues = true
	defer w.Drill.startProbes(ctx, plan, &newListener)()
	ctx, stop, done := s.withGracefulInterrupt(ctx)
	defer done()
	dnsServer, where, closeDNS, err := w.OpenDNSClient(ctx, observed)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeDNS()) }()
	publishNote, stopPublishing := "", func() error { return nil }
	if s.Job == nil { // which has no TSIG key
		publishNote, stopPublishing, err = s.startDNSPublishing(ctx, w, observed, plan)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopPublishing()) }()
	run, err := s.NewRunID()
	if err != nil {
		return err
	}
	s.resolveAutoRollbackTarget(ctx, w, observed, plan)
	record, text, err := s.prepareRunRecord(w, plan)
	if err != nil {
		return err
	}
	file, err := s.openJournal(plan.Deployment, run)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	unlockLiveness, err := s.lockLivenessFile(filepath.Dir(file.Name()), run)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlockLiveness()) }()
	began := s.Now()
	defer func() { s.explainFailedRun(ctx, w.LogSources(plan.ReachableClusters()...), began, err) }() // once the listener is closed
	listener := newListener(fmt.Sprintf("run %s; journal %s\n%s\n%s", run, file.Name(), where, publishNote))
	defer listener.Close()
	ports, notifications := w.enginePorts(dnsServer, leaseOptions{
		holderInfo: s.leaseHolderInfo(), ttl: leaseTTL,
		hasFinished: s.newRunFinishedCheck(w.Topology, observed),
	}),
		s.newNotifier(plan.Deployment, run, tsigKeyEnvVars(w.Topology)...)
	ports.Journal, ports.Emit = journal.New(file, run, s.Now), func(e rollout.Event) { listener.Event(e); notifications.handleEvent(e) }
	ports.Planner, ports.ConfigMaps = checks, checks
	work := rollout.RunConfig{
		Run: run, By: record, TopologyText: text, Changes: planner.IntendedChanges(w.PlanInput(observed), plan),
		Topology: w.Topology, Profile: w.PlanInput(observed).EffectiveProfile(), Desired: w.Desired,
		Slots: planner.SeedReplicas(w.PlanInput(observed)), Templates: planner.PlannedTemplates(w.PlanInput(observed)),
		PreviousTemplates: w.PartialInput.PreviousTemplates, Stop: stop,
		LeaseTTL: leaseTTL,
		Term:     w.PlanInput(observed).LockTerm(), Trusted: planner.UnrecordedTrustBundles(w.PlanInput(observed)),
		CanContinueWithout: w.CanContinueWithout, IsContinuedManually: w.RequiresRerun, CheckTestWrite: w.Drill.checkTestWrite,
		Owner:         s.Owner,
		SkipPreflight: s.skipsPreflight || s.SkipsRepositoryCheck,
	}
	err = rollout.Run(ctx, ports, work, plan)
	listener.Finish(err)
	notifications.reportOutcome(err)
	return err
}

// prepareRunRecord returns the run's history entry and, except for maintenance runs, the topology that it applies.
func (s *Session) prepareRunRecord(w *Clusters, plan *planner.Plan) (record regions.RunRecord, topology string, err error) {
	if w.IsMaintenance {
		return s.newRunRecord(), "", nil
	}
	if topology, err = w.topologyFile.recordedText(); err != nil {
		return record, "", fmt.Errorf("cannot prepare the topology for the run history: %w", err)
	}
	record = s.newRunRecord()
	record.Topology, record.Reverts = regions.TopologyID(topology), w.RollbackFrom
	record.StatefulSetsDigest = planner.RollbackDigest(w.Topology, w.Desired)
	record.IsIncomplete = !plan.RollsOutTemplates()
	if w.AutoRollback != nil && w.AutoRollback.Err == nil {
		record.Before = w.AutoRollback.Target.To.ID
	}
	return record, topology, nil
}

// withGracefulInterrupt makes the first interrupt stop the run after the current step, and the second abort it.
func (s *Session) withGracefulInterrupt(ctx context.Context) (context.Context, <-chan struct{}, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := make(chan struct{})
	first := true
	before := s.Interrupts.swapHandler(func() {
		if first {
			first = false
			fmt.Fprintln(s.Narration, "stopping after the current step; interrupt again to abort now")
			close(stop)
			return
		}
		fmt.Fprintln(s.Narration, "aborting now")
		cancel(ErrInterrupted)
	})
	return ctx, stop, func() { s.Interrupts.swapHandler(before); cancel(nil) }
}

// NewRunID returns a unique ID that sorts by time.
func (s *Session) NewRunID() (string, error) {
	suffix := make([]byte, 3)
	if _, err := io.ReadFull(s.Random, suffix); err != nil {
		return "", fmt.Errorf("cannot generate a run ID: %w", err)
	}
	return s.Now().UTC().Format("20060102T150405Z") + "-" + hex.EncodeToString(suffix), nil
}

// openJournal creates the run's journal file and syncs its parent directories.
func (s *Session) openJournal(deployment, run string) (*os.File, error) {
	state, err := s.journalDir()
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

// leaseHolderInfo describes this process in its Leases: the command, host, PID and start time.
func (s *Session) leaseHolderInfo() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	return fmt.Sprintf("%s on %s (process %d) since %s", s.Command, host, os.Getpid(), s.Now().UTC().Format(time.RFC3339))
}

func (s *Session) journalDir() (string, error) {
	if dir := s.StateDir; dir != "" {
		return dir, nil
	}
	if dir := s.Env("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "quorate"), nil
	}
	home := s.Env("HOME")
	if home == "" {
		return "", failure.WithHint(failure.InvalidInput(errors.New("cannot determine the directory for run journals")),
			"set --state-dir, XDG_STATE_HOME or HOME")
	}
	return filepath.Join(home, ".local", "state", "quorate"), nil
}
