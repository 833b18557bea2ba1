package session

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/regions"
)

// RestoreDrillOptions define a restore drill.
type RestoreDrillOptions struct {
	// Cluster is empty for the first usable one.
	Cluster string
	// InNamespace runs the pod in the deployment's namespace, under the replicas' ServiceAccount.
	InNamespace     bool
	Source          archive.Source
	RandomTime      bool
	Query, Database string
	Objectives      restoredrill.Objectives
}

// RestoreDrill is a drill that is ready to run.
type RestoreDrill struct {
	Verified

	w       *Clusters
	options RestoreDrillOptions
	copy    *helperpod.ArchiveVerification
}

// PrepareRestoreDrill chooses a cluster, and checks the permissions. It changes nothing.
func (s *Session) PrepareRestoreDrill(ctx context.Context, d *Deployment, o RestoreDrillOptions) (*RestoreDrill, error) {
	w, observed, err := s.observeForBackups(ctx, d)
	if err != nil {
		return nil, err
	}
	mode := map[bool]access.Mode{false: access.RestoreDrill, true: access.RestoreDrillInNamespace}[o.InNamespace]
	replica, err := w.chooseVerifyReplica(ctx, mode, observed, o.Cluster)
	if err != nil {
		return nil, err
	}
	if o.Source.Generation, err = regions.RecordedDatabaseID(planner.ReachableStates(observed)); err != nil {
		return nil, err
	}
	if !archive.IsGenerationName(o.Source.Generation) {
		return nil, failure.WithHint(failure.UnsafePlan(errors.New("refused [not-installed]: a restore drill compares the copy with the "+
			"live database, but none is installed")), "to test the backups without one, run `quorate backup verify`")
	}
	client, scope := w.clientAndScope(replica.Cluster)
	drill := &RestoreDrill{Verified: Verified{Observed: observed}, w: w, options: o}
	objects, options := w.Desired[replica.Cluster], helperpod.ArchiveOptions{IsDrill: true, InNamespace: o.InNamespace}
	if w.job != nil {
		options.Task = w.job.Task
		if objects, err = w.readLiveTemplate(ctx, replica); err != nil {
			return nil, err
		}
	}
	drill.copy, err = helperpod.NewArchiveVerification(client, scope, w.Topology, w.Profile, objects, replica, options)
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	drill.Result = restoredrill.Result{
		User: s.CurrentUser(), Deployment: scope.Deployment, Cluster: replica.Cluster, Namespace: drill.copy.Scratch.NamespaceName(),
		Objectives: o.Objectives, Query: texts.SafeLine(o.Query),
	}
	drill.Result.Run, err = s.NewRunID()
	return drill, err
}

// RunRestoreDrill restores, judges the result and records it. The error is the cause of an abort, or of an incomplete clean-up. verdictErr
// turns a result into the error that notifications report.
func (s *Session) RunRestoreDrill(ctx context.Context, d *RestoreDrill, verdictErr func(restoredrill.Result) error) error {
	r, warnings := &d.Result, &warningList{out: s.Narration}
	notifications := s.newNotifier(r.Deployment, r.Run, tsigKeyEnvVars(d.w.Topology)...)
	r.AddEvent(s.Now(), "Drill started")
	err := s.removeEarlierRestoreDrills(ctx, d, warnings)
	if err == nil {
		err = s.restoreAndCheck(ctx, d)
	}
	if failed, isJob := errors.AsType[*dbclient.JobError](err); isJob {
		r.AddProblem(cmp.Or(failed.Code, restoredrill.CodeRestoreFailed), "%s", failed.Message)
		err = nil
	} else if err != nil {
		r.AddProblem(restoredrill.CodeAborted, "%v", err)
	}
	cleanupErr := s.finishVerification(ctx, d.w, &d.Verified, d.copy.Verification, warnings)
	d.w.recordRestoreDrill(context.WithoutCancel(ctx), d)
	notifications.reportOutcome(cmp.Or(err, verdictErr(*r), cleanupErr))
	return errors.Join(err, cleanupErr)
}

// removeEarlierRestoreDrills also ends a drill that is still running. Only a failure in this drill's own place is an error.
func (s *Session) removeEarlierRestoreDrills(ctx context.Context, d *RestoreDrill, warnings *warningList) error {
	if s.Job != nil { // see RemoveOwnScratch
		return nil
	}
	for _, state := range planner.ReachableStates(d.Observed) {
		client, scope := d.w.clientAndScope(state.Cluster)
		for _, inNamespace := range []bool{false, true} {
			earlier, err := helperpod.FindRestoreDrill(ctx, client, scope,
				helperpod.ArchiveOptions{IsDrill: true, InNamespace: inNamespace})
			if earlier != nil {
				s.printProgress("removing an earlier restore drill in " + state.Cluster)
				err = s.cleanUpVerification(ctx, d.w, state.Cluster, earlier, warnings)
			}
			if err != nil && state.Cluster == d.Result.Cluster && inNamespace == d.options.InNamespace {
				return err
			} else if err != nil && (earlier != nil || !isForbidden(err)) {
				warnings.add(fmt.Sprintf("a copy of the data from an earlier restore drill may remain in %s: %v", state.Cluster, err))
			}
		}
	}
	return context.Cause(ctx)
}

// RemoveOwnScratch deletes the copy that a killed Job of this restore drill has left in this cluster. Each cluster's Job does that in every
// period, because no other may. A failure is only a warning, but then makes a drill here fail.
func (s *Session) RemoveOwnScratch(ctx context.Context, inNamespace bool) {
	warnings := &warningList{out: s.Narration}
	w, err := s.OpenClusters(ctx)
	if err != nil || w.ByName[s.Job.Cluster] == nil {
		return // the election reports it
	}
	client, scope := w.clientAndScope(s.Job.Cluster)
	earlier, err := helperpod.FindRestoreDrill(ctx, client, scope,
		helperpod.ArchiveOptions{IsDrill: true, InNamespace: inNamespace, Task: s.Job.Task})
	if earlier != nil {
		err = s.cleanUpVerification(ctx, w, s.Job.Cluster, earlier, warnings)
	}
	if err != nil {
		warnings.add(fmt.Sprintf("a copy of the data from an earlier restore drill may remain: %v", err))
	}
}

func (s *Session) restoreAndCheck(ctx context.Context, d *RestoreDrill) error {
	r, o, progress := &d.Result, d.options, s.jobProgress()
	request := archive.Request{Source: &o.Source}
	if o.RandomTime {
		var random [4]byte
		if _, err := io.ReadFull(s.Random, random[:]); err != nil {
			return fmt.Errorf("cannot choose a random time: %w", err)
		}
		request.Random = new(float64(binary.BigEndian.Uint32(random[:])) / (1 << 32))
	}
	if err := s.restoreCopy(ctx, d.copy, request, r); err != nil {
		return err
	}
	comparison := d.w.compareWithPrimary(ctx, r)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.CompareWithLive(comparison)
	err := s.checkCopy(ctx, d.copy, archive.Request{Query: o.Query, Database: o.Database}, r, progress)
	if err == nil && r.Restored.Pages == 0 {
		r.AddProblem(restoredrill.CodeCopyUnchecked, "the copy has no page checksums, or the profile's archive.run cannot check it")
	}
	return err
}

// compareWithPrimary reads the clusters again, because a restore can take hours.
func (w *Clusters) compareWithPrimary(ctx context.Context, r *restoredrill.Result) (c restoredrill.Comparison) {
	restored := w.Now()
	observed, err := w.Observe(ctx, false)
	if c.Err, c.Delay = err, w.Now().Sub(restored); err != nil {
		return c
	}
	reports, err := w.archiveClient().ArchiveReports(ctx, w.Profile, planner.ReachableStates(observed),
		archive.Request{Operation: archive.Status, Restored: r.ComparedPoint()})
	c.Primary, c.Elapsed = reports.Primary(r.Restored.Generation), w.Now().Sub(r.Began())
	c.Err = cmp.Or(err, UnreachableError(observed), errors.New("no single replica is the primary"))
	return c
}

// recordRestoreDrill needs no lock, because it changes only its own key. A failed write only prints a note.
func (w *Clusters) recordRestoreDrill(ctx context.Context, d *RestoreDrill) {
	for _, state := range planner.ReachableStates(d.Observed) {
		err := stateConfigMapPort{w}.Update(ctx, state.Cluster, func(r *regions.StateConfigMap) error {
			if !r.Exists {
				return errors.New("it has no state ConfigMap")
			}
			r.RestoreDrills = r.RestoreDrills.With(d.Result.Record())
			return nil
		})
		if err != nil {
			fmt.Fprintf(w.Narration, "note: could not record this drill in %s: %v\n", state.Cluster, err)
		}
	}
}
