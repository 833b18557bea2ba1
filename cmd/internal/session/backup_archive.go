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
	"quorate.dev/quorate/internal/archive"
	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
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

// ArchiveResult describes a backup that was taken or verified.
type ArchiveResult struct {
	archive.Point
	From               regions.ReplicaID
	Cluster, Namespace string
	Duration           time.Duration
	Warnings           []string
}

// archiveClient has the profile's timeouts, and does not compare response times, because only the primary reads the repository.
func (w *Clusters) archiveClient() dbclient.Client {
	return dbclient.Client{
		Topology: w.Topology, Port: w.Profile.SeedPort, Forbidden: isForbidden,
		Exec: func(ctx context.Context, id regions.ReplicaID, argv []string) (answers.Output, error) {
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
	usable, err := w.selectUsableClusters(ctx, access.Backup, observed, "")
	if err != nil {
		return nil, err
	}
	client, states, started := w.archiveClient(), planner.ReachableStates(usable), w.Now()
	client.Timeout = backupQueryTimeout
	id, err := regions.RecordedDatabaseID(states)
	if err != nil {
		return nil, err
	}
	reports, err := client.ArchiveReports(ctx, w.Profile, states, archive.Request{Operation: archive.Status})
	primary := reports.Primary(id)
	if primary == nil {
		return nil, errors.Join(errors.New("cannot take a backup, because no single replica reports that it is the primary"),
			cmp.Or(err, UnreachableError(observed)))
	}
	result := &ArchiveResult{From: primary.Replica}
	result.Point, err = client.AwaitJob(ctx, w.Profile, dbclient.Pod{ID: primary.Replica},
		archive.Request{Operation: archive.Backup, ID: rand.Text()}, jobStallTimeout, s.jobProgress())
	if result.Duration = w.Now().Sub(started); err != nil {
		return nil, fmt.Errorf("the backup in %s did not finish: %w", primary.Replica, err)
	}
	return result, nil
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

// VerifyArchive restores from the repository in a scratch namespace, and then deletes that. If only the deletion fails, it returns both a
// result and an error.
func (s *Session) VerifyArchive(ctx context.Context, d *Deployment, cluster string, source archive.Source) (*ArchiveResult, error) {
	w, observed, err := s.observeForBackups(ctx, d)
	if err != nil {
		return nil, err
	}
	replica, err := w.chooseVerifyReplica(ctx, observed, cluster)
	if err != nil {
		return nil, err
	}
	if id, _ := regions.RecordedDatabaseID(planner.ReachableStates(observed)); archive.IsGenerationName(id) { // or the job chooses
		source.Generation = cmp.Or(source.Generation, id)
	}
	client, scope := w.clientAndScope(replica.Cluster)
	verification, err := helperpod.NewArchiveVerification(client, scope, w.Topology, w.Profile, w.Desired[replica.Cluster], replica)
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	warnings, started := &warningList{out: s.Narration}, w.Now()
	w.warnAboutScratchNamespaces(ctx, replica.Cluster, warnings)
	result := &ArchiveResult{Cluster: replica.Cluster, Namespace: verification.Scratch.Name}
	result.Point, err = verification.Run(ctx, source, jobStallTimeout, s.jobProgress())
	result.Duration = w.Now().Sub(started)
	cleanupErr := s.cleanUpVerification(ctx, w, replica.Cluster, verification.Verification, warnings)
	if failed, is := errors.AsType[*dbclient.JobError](err); is && failed.Code != "" {
		err = failure.WithHint(fmt.Errorf("%w [%s]", err, failed.Code), archive.Hint(failed.Code))
	}
	if result.Warnings = warnings.lines; err != nil {
		return nil, errors.Join(fmt.Errorf("the backup was not verified: %w", err), cleanupErr)
	}
	return result, cleanupErr
}

// QueryOrigin asks the replicas from which point the database was restored or recovered. It returns nil if none responds.
func (w *Clusters) QueryOrigin(ctx context.Context) *archive.Point {
	client := w.archiveClient()
	client.Timeout = backupQueryTimeout
	return client.Origin(ctx, w.Profile, lists.Map(regions.WithoutRemovedClusters(w.Topology).MemberReplicas(),
		func(r regions.Replica) regions.ReplicaID { return r.ID }))
}
