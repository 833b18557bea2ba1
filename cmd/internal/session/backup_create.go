package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

// backupQueryTimeout limits each query of a member. It is longer than for `quorate status`, so that an overloaded node does not prevent a
// backup.
const backupQueryTimeout = 30 * time.Second

// BackupRequest describes a `quorate backup create`.
type BackupRequest struct {
	// From is the member to back up. If it is zero, CreateBackup chooses one.
	From regions.ReplicaID
	// PreferCluster is tried first, if it is set.
	PreferCluster string
	// Receipt, if set, is a file to write instead of recording the backup (see RecordBackup).
	Receipt string
	// Path is the file to write. If it is empty, the snapshot is written to Stream.
	Path   string
	Stream io.Writer
}

// Snapshot describes a snapshot file and its data.
type Snapshot struct {
	snapshotfile.Info
	regions.SnapshotInfo
}

// BackupResult describes a complete backup.
type BackupResult struct {
	Deployment string
	From       regions.ReplicaID
	Snapshot   Snapshot
	Record     regions.BackupRecord
	// RecordedIn lists the clusters whose state ConfigMaps have Record. Qualifies is set if that satisfies rollout.requireBackup.
	RecordedIn []string
	Qualifies  bool
	Warnings   []string
}

// warningList prints warnings as they occur, and keeps them for JSON output.
type warningList struct {
	out   io.Writer
	lines []string
}

func (l *warningList) add(text string) {
	l.lines = append(l.lines, text)
	fmt.Fprintln(l.out, "warning: "+text)
}

func (s *Session) printProgress(line string) { fmt.Fprintln(s.Narration, line) }

// CreateBackup saves a snapshot of one member, and records it in the reachable clusters. It needs neither the lock nor a quorum.
func (s *Session) CreateBackup(ctx context.Context, request BackupRequest) (BackupResult, error) {
	warnings := &warningList{out: s.Narration}
	w, observed, err := s.observeForSnapshots(ctx, func(profiles.Profile) error {
		return cmp.Or(checkSnapshotPath(request.Path), checkReceiptPath(ctx, request))
	})
	if err != nil {
		return BackupResult{}, err
	}
	observed = startingWith(request.PreferCluster, observed)
	if request.PreferCluster != "" && observed[0].Cluster != request.PreferCluster {
		warnings.add("ignoring --prefer-cluster, because " + texts.SafeValue(request.PreferCluster) +
			" is not a cluster of the deployment")
	}
	started := w.Now()
	candidates, source, err := w.chooseBackupSource(ctx, observed, request.From, warnings)
	if err != nil {
		return BackupResult{}, err
	}
	result := BackupResult{Deployment: w.Topology.Metadata.Name, From: source.Replica}
	if request.Path == "" {
		result.Snapshot, err = s.streamSnapshot(ctx, w, source.Replica, request.Stream, warnings)
	} else {
		result.Snapshot, err = s.writeSnapshotFile(ctx, w, source, request.Path, warnings)
	}
	if err != nil {
		return BackupResult{}, err
	}
	result.Record = regions.BackupRecord{
		At: started.UTC().Truncate(time.Second), Revision: result.Snapshot.Revision, DatabaseID: source.DatabaseID,
		ToFile: request.Path != "", Quorum: source.HasQuorumRead,
	}
	if request.Receipt != "" {
		err = writeReceipt(request.Receipt, result.Deployment, result.Record, source.IsAuthoritative)
	} else if source.IsAuthoritative {
		w.recordBackup(ctx, candidates, &result, warnings)
	}
	result.Warnings = warnings.lines
	return result, err
}

// startingWith rotates the observations, unless they lack the cluster.
func startingWith(cluster string, observed []planner.Observation) []planner.Observation {
	at := max(0, slices.IndexFunc(observed, func(o planner.Observation) bool { return o.Cluster == cluster }))
	return slices.Concat(observed[at:], observed[:at])
}

// HasOwnBackupSource reports whether a Job's cluster has the primary or, without an archive, the best member for a snapshot.
func (w *Clusters) HasOwnBackupSource(ctx context.Context, observed []planner.Observation) bool {
	if w.Profile.Archive != nil {
		_, err := w.findPrimary(ctx, observed)
		return err == nil
	}
	_, source, err := w.chooseBackupSource(ctx, startingWith(w.job.Cluster, observed), regions.ReplicaID{}, &warningList{out: io.Discard})
	return err == nil && source.Replica.Cluster == w.job.Cluster
}

// SaveSnapshot saves a snapshot of one running replica to a new file, and records nothing. Its cluster need not be in the topology.
func (s *Session) SaveSnapshot(ctx context.Context, w *Clusters, from regions.ReplicaID, path string) error {
	if err := cmp.Or(RequireSnapshotSupport(w.Topology, w.Profile), checkSnapshotPath(path)); err != nil {
		return err
	}
	source := safety.BackupSource{ReplicaReport: regions.ReplicaReport{Replica: from}}
	_, err := s.writeSnapshotFile(ctx, w, source, path, &warningList{out: s.Narration})
	return err
}

// RequireSnapshotSupport fails unless the profile has snapshot commands and the topology has a helper image.
func RequireSnapshotSupport(t *regions.Topology, p profiles.Profile) error {
	if p.Archive != nil {
		return ErrNoFiles
	}
	if err := snapshotfile.RequireSupport(p); err != nil || t.HelperImage() != "" {
		return err
	}
	return failure.WithHint(failure.InvalidInput(helperpod.ErrNoImage), "add `helperImage: IMAGE` under spec in the topology file, "+
		"then re-run the command. You do not need to apply that change")
}

// observeForSnapshots runs an offline check, and then observes the clusters. A context that points to another cluster is an error, unless
// that cluster is empty or the expected one was removed from the deployment.
func (s *Session) observeForSnapshots(ctx context.Context, check func(profiles.Profile) error) (*Clusters, []planner.Observation, error) {
	d, err := s.LoadDeployment(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := RequireSnapshotSupport(d.Topology, d.Profile); err != nil {
		return nil, nil, err
	}
	if err := check(d.Profile); err != nil {
		return nil, nil, err
	}
	return s.observeForBackups(ctx, d)
}

func (s *Session) observeForBackups(ctx context.Context, d *Deployment) (*Clusters, []planner.Observation, error) {
	w, observed, err := s.ConnectAndObserve(ctx, d, false)
	if err != nil {
		return nil, nil, err
	}
	observed = w.markEmptyClustersUnreachable(observed)
	tombstones := regions.RecordedTombstones(planner.ReachableStates(observed))
	err = w.VerifyClusterIdentities(lists.Filter(observed, func(o planner.Observation) bool { return !tombstones.Has(o.Cluster) }))
	return w, observed, err
}

// requireModePermissions refuses, before any change, if a permission of the mode is missing in one of the observed clusters.
func (w *Clusters) requireModePermissions(ctx context.Context, mode access.Mode, observed []planner.Observation) error {
	if w.job != nil { // it has its own role
		return nil
	}
	missing := make([][]access.Requirement, len(observed))
	var group sync.WaitGroup
	for i, o := range observed {
		group.Go(func() {
			cluster, _ := w.Topology.ClusterByName(o.Cluster)
			needs := access.Requirements(mode, w.PermissionContext(cluster))
			missing[i] = access.MissingRequirements(needs, w.queryMissingPermissions(ctx, o, needs))
		})
	}
	group.Wait()
	var problems *multierror.Error
	for i, o := range observed {
		if len(missing[i]) > 0 {
			problems = multierror.Append(problems, w.missingPermissionsError(o.Cluster, mode, missing[i]))
		}
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refused: missing permissions (nothing was changed): %w", err)),
			"obtain these permissions, then re-run the command")
	}
	return ctx.Err()
}

// selectUsableClusters returns the named cluster, or all active ones if name is empty. It fails if none of them is reachable.
func (w *Clusters) selectUsableClusters(
	ctx context.Context, mode access.Mode, observed []planner.Observation, name string,
) ([]planner.Observation, error) {
	if name != "" {
		observed = lists.Filter(observed, func(o planner.Observation) bool { return o.Cluster == name })
	}
	if len(observed) == 0 {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("cluster %q is not in %s", name, w.File)),
			"run `quorate status` to list the clusters and their replicas")
	}
	active := lists.Map(safety.ActiveClusters(planner.ReachableStates(observed)), func(s regions.ClusterState) string { return s.Cluster })
	usable := lists.Filter(observed, func(o planner.Observation) bool {
		return o.Unreachable == "" && (name != "" || slices.Contains(active, o.Cluster))
	})
	if len(usable) > 0 {
		return usable, nil
	}
	// A cluster also counts as unreachable if reading it is forbidden.
	return nil, cmp.Or(w.requireModePermissions(ctx, mode, observed), UnreachableError(observed), errNoActiveCluster())
}

func errNoActiveCluster() error {
	return failure.WithHint(failure.UnsafePlan(errors.New("every cluster in the topology was fenced or removed from the deployment")),
		"use the current topology file, or name a cluster with the command's --from or --cluster flag")
}

func (w *Clusters) chooseBackupSource(
	ctx context.Context, observed []planner.Observation, from regions.ReplicaID, warnings *warningList,
) (candidates safety.BackupCandidates, source safety.BackupSource, err error) {
	usable, err := w.selectUsableClusters(ctx, access.Backup, observed, from.Cluster)
	if err == nil {
		err = w.requireModePermissions(ctx, access.Backup, usable)
	}
	if err != nil {
		return candidates, source, err
	}
	if unreachable := UnreachableError(observed); unreachable != nil {
		warnings.add("continuing without the clusters that are " + unreachable.Error())
	}
	client, states := w.database(), planner.ReachableStates(observed)
	client.Timeout = backupQueryTimeout
	reports := client.ReplicaReports(ctx, w.PlanInput(observed).EffectiveProfile(), states)
	if ctx.Err() != nil {
		return candidates, source, context.Cause(ctx)
	}
	if candidates = safety.NewBackupCandidates(w.Topology, states, reports); from == (regions.ReplicaID{}) {
		source, err = candidates.Choose()
	} else {
		source, err = candidates.Use(from)
	}
	for _, text := range source.Warnings {
		warnings.add(text)
	}
	return candidates, source, WithSafetyHint(err)
}

// streamSnapshot writes a snapshot to out, and verifies the checksum of the bytes that it has written.
func (s *Session) streamSnapshot(
	ctx context.Context, w *Clusters, from regions.ReplicaID, out io.Writer, warnings *warningList,
) (snapshot Snapshot, err error) {
	verifier, err := snapshotfile.NewVerifier(w.Profile)
	if err != nil {
		return snapshot, err
	}
	client, scope := w.clientAndScope(from.Cluster)
	snapshot.SnapshotInfo, err = helperpod.Backup{
		Topology: w.Topology, Profile: w.Profile, Replica: from, Client: client, Scope: scope,
		Progress: s.printProgress, Warn: warnings.add,
	}.Stream(ctx, io.MultiWriter(verifier, out))
	if err != nil {
		return snapshot, err
	}
	if snapshot.Info, err = verifier.Finish(); err != nil {
		return snapshot, fmt.Errorf("the snapshot of %s %w", from, err)
	}
	return snapshot, nil
}

// checkSnapshotPath accepts an empty path. The snapshot replaces the directory entry, which must not be a device or a symbolic link.
func checkSnapshotPath(path string) error {
	if path == "" {
		return nil
	}
	invalid := func(problem, hint string) error {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot write the snapshot to %q: %s", path, problem)), hint)
	}
	if dir, err := os.Stat(filepath.Dir(path)); err != nil || !dir.IsDir() {
		return invalid("the directory "+filepath.Dir(path)+" does not exist or cannot be read",
			"create the directory, or choose another path")
	}
	switch info, err := os.Lstat(path); {
	case err != nil, info.Mode().IsRegular():
		return nil // any other error occurs again when the file is created
	case info.IsDir():
		return invalid("it is a directory", "pass a file name, such as "+filepath.Join(path, "snapshot.db"))
	default:
		return invalid("it is a symbolic link, a pipe or a device", "pass the path of a regular file, or - for standard output")
	}
}

// refuseReplacement protects an existing file from a snapshot that would not count as a backup. An empty file has nothing to lose.
func refuseReplacement(path string, source safety.BackupSource) error {
	if info, err := os.Lstat(path); err != nil || info.Size() == 0 || source.HasQuorumRead && source.IsAuthoritative {
		return nil
	}
	return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refused to replace the existing file, because a snapshot of %s may lack "+
		"acknowledged writes", source.Replica)), "pass the name of a new file")
}

// writeSnapshotFile replaces a file atomically, with mode 0600, once the snapshot is complete and verified.
func (s *Session) writeSnapshotFile(
	ctx context.Context, w *Clusters, source safety.BackupSource, path string, warnings *warningList,
) (snapshot Snapshot, err error) {
	pending, err := atomicfile.Prepare(path, nil, func(file *os.File) (err error) {
		if err := refuseReplacement(path, source); err != nil {
			return err
		}
		snapshot, err = s.streamSnapshot(ctx, w, source.Replica, file, warnings)
		return cmp.Or(err, refuseReplacement(path, source)) // another backup may have written the file meanwhile
	})
	if err == nil {
		err = pending.Replace(path)
	}
	if err != nil {
		return snapshot, fmt.Errorf("%s was not written: %w", path, err)
	}
	return snapshot, atomicfile.SyncDir(filepath.Dir(path))
}

// recordBackup writes result.Record to the active clusters that have a state ConfigMap. A failure is only a warning, because the backup is
// complete.
func (w *Clusters) recordBackup(ctx context.Context, candidates safety.BackupCandidates, result *BackupResult, warnings *warningList) {
	states, record := slices.Clone(candidates.Active), result.Record
	errs := make([]error, len(states))
	var group sync.WaitGroup
	for i := range states {
		group.Go(func() {
			errs[i] = stateConfigMapPort{w}.Update(ctx, states[i].Cluster, func(r *regions.StateConfigMap) error {
				if !r.Exists {
					return errors.New("the cluster has no state ConfigMap")
				}
				r.Backups = r.Backups.Merge(record, w.Now())
				return nil
			})
		})
	}
	group.Wait()
	for i, err := range errs {
		if err != nil {
			warnings.add(fmt.Sprintf("could not record this backup in %s: %v", states[i].Cluster, err))
			continue
		}
		states[i].Stored.Backups = states[i].Stored.Backups.Merge(record, w.Now())
		result.RecordedIn = append(result.RecordedIn, states[i].Cluster)
	}
	if rollout := w.Topology.Spec.Rollout; record.Qualifies() && len(rollout.BackupCommand) == 0 {
		latest := regions.NewStateQuorum(w.Topology, nil).LatestQualifyingBackup(states, candidates.DatabaseID, w.Now())
		if result.Qualifies = !latest.Before(record.At); !result.Qualifies && rollout.MaxBackupAge() > 0 {
			warnings.add("this backup does not satisfy rollout.requireBackup, because it is not recorded in a majority of clusters")
		}
	}
}
