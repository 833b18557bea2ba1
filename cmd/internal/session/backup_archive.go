package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/regions"
)

// ErrNoFiles is the error for a snapshot file if the profile has an archive instead.
var ErrNoFiles = failure.WithHint(failure.InvalidInput(errors.New("this database backs up to a repository, not to a file")),
	"set spec.archive (see `quorate explain spec.archive`), and run the command without a file")

// RequireArchive fails unless the topology has a repository.
func RequireArchive(t *regions.Topology) error {
	if t.Spec.Archive != nil {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(errors.New("the topology has no backup repository")),
		"add spec.archive; see `quorate explain spec.archive`")
}

// ArchiveResult describes a backup that was taken.
type ArchiveResult struct {
	archive.Point
	From     regions.ReplicaID
	Duration time.Duration
}

// archiveClient has the profile's timeouts, and does not compare response times, because only the primary reads the repository.
func (w *Clusters) archiveClient() dbclient.Client {
	return dbclient.Client{
		Topology: w.Topology, Port: w.Profile.SeedPort, Forbidden: isForbidden,
		Exec: func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
			result, err := PodsPort{w}.Exec(ctx, id, argv)
			return result.Output(), err
		},
	}
}

// CreateArchiveBackup has the primary of the recorded database take a backup. It needs no lock, and only the primary's cluster.
func (s *Session) CreateArchiveBackup(ctx context.Context, d *Deployment) (*ArchiveResult, error) {
	w, observed, err := s.observeForBackups(ctx, d)
	if err != nil {
		return nil, err
	}
	client, started := w.archiveClient(), w.Now()
	client.Timeout = backupQueryTimeout
	primary, err := w.findPrimary(ctx, observed)
	if err != nil {
		return nil, err
	}
	result := &ArchiveResult{From: primary.Replica}
	result.Point, err = client.AwaitJob(ctx, w.Profile, dbclient.Pod{ID: primary.Replica},
		archive.Request{Operation: archive.Backup, ID: rand.Text()}, jobStallTimeout, s.jobProgress())
	if result.Duration = w.Now().Sub(started); err != nil {
		return nil, fmt.Errorf("the backup in %s did not finish: %w", primary.Replica, err)
	}
	return result, nil
}

// findPrimary queries the replicas of the active clusters, or only those of a Job's own.
func (w *Clusters) findPrimary(ctx context.Context, observed []planner.Observation) (*archive.Report, error) {
	usable, err := w.selectUsableClusters(ctx, access.Backup, observed, w.ownCluster())
	if err != nil {
		return nil, err
	}
	client, states := w.archiveClient(), planner.ReachableStates(usable)
	client.Timeout = backupQueryTimeout
	id, err := regions.RecordedDatabaseID(states)
	if err != nil {
		return nil, err
	}
	reports, err := client.ArchiveReports(ctx, w.Profile, states, archive.Request{Operation: archive.Status})
	if primary := reports.Primary(id); primary != nil {
		return primary, nil
	}
	return nil, errors.Join(errors.New("cannot take a backup, because no single replica reports that it is the primary"),
		cmp.Or(err, UnreachableError(observed)))
}

// jobStallTimeout covers a checkpoint, and the wait for the log that a backup needs.
const jobStallTimeout = 15 * time.Minute

// jobProgress returns a function that prints at most one line in five seconds.
func (s *Session) jobProgress() func(string) {
	var last string
	var printed time.Time
	return func(text string) {
		if now := s.Now(); text != last && now.Sub(printed) >= 5*time.Second {
			last, printed = text, now
			s.printProgress(text)
		}
	}
}

// Verified is the outcome of a trial restore, and the state of the clusters before it.
type Verified struct {
	restoredrill.Result
	Observed []planner.Observation
	// Completed is set if the restore and its checks have finished without an error.
	Completed bool
}

// VerifyArchive restores from the repository in a scratch namespace, and then deletes that. Once it has begun, it returns a result even
// with an error.
func (s *Session) VerifyArchive(ctx context.Context, d *Deployment, cluster string, source archive.Source) (*Verified, error) {
	w, observed, err := s.observeForBackups(ctx, d)
	if err != nil {
		return nil, err
	}
	replica, err := w.chooseVerifyReplica(ctx, access.BackupVerify, observed, cluster)
	if err != nil {
		return nil, err
	}
	if id, _ := regions.RecordedDatabaseID(planner.ReachableStates(observed)); archive.IsGenerationName(id) { // or the job chooses
		source.Generation = cmp.Or(source.Generation, id)
	}
	client, scope := w.clientAndScope(replica.Cluster)
	verification, err := helperpod.NewArchiveVerification(client, scope, w.Topology, w.Profile, w.Desired[replica.Cluster], replica,
		helperpod.ArchiveOptions{})
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	result, warnings := s.beginVerification(w, observed, replica.Cluster, verification.Verification), &warningList{out: s.Narration}
	w.warnAboutScratchNamespaces(ctx, replica.Cluster, warnings)
	if err = s.restoreCopy(ctx, verification, archive.Request{Source: &source}, &result.Result); err == nil {
		err = s.checkCopy(ctx, verification, archive.Request{}, &result.Result, s.jobProgress())
	}
	code := restoredrill.CodeAborted
	if failed, is := errors.AsType[*dbclient.JobError](err); is {
		code = cmp.Or(failed.Code, restoredrill.CodeRestoreFailed)
	}
	if result.Completed = err == nil; err != nil {
		result.AddProblem(code, "%v", err)
		if hint := archive.Hint(code); hint != "" {
			err = failure.WithHint(fmt.Errorf("%w [%s]", err, code), hint)
		}
		err = fmt.Errorf("the backup was not verified: %w", err)
	}
	return result, errors.Join(err, s.finishVerification(ctx, w, result, verification.Verification, warnings))
}

// restoreCopy starts the pod and restores, and adds what it has measured to the result.
func (s *Session) restoreCopy(ctx context.Context, v *helperpod.ArchiveVerification, request archive.Request, r *restoredrill.Result,
) error {
	started, progress := s.Now(), s.jobProgress()
	if err := v.Start(ctx, progress); err != nil {
		return err
	}
	r.AddEvent(s.Now(), "Pod started on an empty volume")
	r.PodStarted = s.Now().Sub(r.Began())
	request.Operation, request.Keep = archive.Verify, true
	point, err := v.RunJob(ctx, request, jobStallTimeout, progress)
	if err != nil {
		return err
	}
	if !request.Source.Time.IsZero() {
		point.Request = request.Source
	}
	r.Restored, r.RecoveryTime = new(point.Printable()), s.Now().Sub(started).Round(time.Millisecond)
	r.AddEvent(s.Now(), "Backup restored and WAL replayed")
	return nil
}

// checkCopy checks the pages of a restored copy, and runs the request's query, if the profile can.
func (s *Session) checkCopy(ctx context.Context, v *helperpod.ArchiveVerification, request archive.Request, r *restoredrill.Result,
	progress func(string),
) error {
	if !r.Restored.Kept {
		return nil
	}
	request.Operation, r.Restored.Kept = archive.CheckCopy, false
	checked, err := v.RunJob(ctx, request, jobStallTimeout, progress)
	if err == nil {
		r.Restored.Pages, r.Restored.QueryResult = checked.Pages, texts.SafeLine(checked.QueryResult)
		r.AddEvent(s.Now(), "Copy checked")
	}
	return err
}

// QueryOrigin asks the replicas from which point the database was restored or recovered.
func (w *Clusters) QueryOrigin(ctx context.Context) (*archive.Point, error) {
	client := w.archiveClient()
	client.Timeout = backupQueryTimeout
	return client.Origin(ctx, w.Profile)
}
