package session

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

// backupReceipt describes a snapshot that is not recorded until it has been stored.
type backupReceipt struct {
	FormatVersion string    `json:"format_version"`
	Deployment    string    `json:"deployment"`
	Time          time.Time `json:"time"`
	Revision      int64     `json:"revision"`
	DatabaseID    string    `json:"database_id"`
	Quorum        bool      `json:"quorum"`
	// Recordable is false if the member may not belong to the deployment's database, as during a split brain.
	Recordable *bool `json:"recordable"`
}

// checkReceiptPath accepts an empty path. It keeps a mistyped flag from replacing a snapshot or a topology.
func checkReceiptPath(ctx context.Context, request BackupRequest) error {
	if request.Receipt == "" {
		return nil
	}
	receipt, _ := filepath.Abs(request.Receipt) // without a working directory, the checks below fail
	snapshot, _ := filepath.Abs(request.Path)
	info, err := os.Lstat(receipt)
	switch {
	case receipt == snapshot || request.Receipt == "-":
		err = errors.New("it must be a file of its own")
	case err != nil:
		_, err = os.Stat(filepath.Dir(receipt))
	case !info.Mode().IsRegular():
		err = errors.New("it is not a regular file")
	case info.Size() > 0:
		_, err = readReceipt(ctx, receipt)
	}
	if err != nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot write --receipt %s: %w", request.Receipt, err)),
			"name a new file in an existing directory, or an earlier receipt")
	}
	return nil
}

func writeReceipt(path, deployment string, r regions.BackupRecord, recordable bool) error {
	data, err := json.Marshal(backupReceipt{"1.0", deployment, r.At, r.Revision, r.DatabaseID, r.Quorum, &recordable})
	if err != nil {
		return err
	}
	pending, err := atomicfile.Prepare(path, append(data, '\n'), nil)
	if err == nil {
		err = pending.Replace(path)
	}
	if err != nil {
		return fmt.Errorf("the snapshot is complete, but its receipt %s was not written: %w", path, err)
	}
	return nil
}

func readReceipt(ctx context.Context, path string) (r backupReceipt, err error) {
	data, err := ReadFile(ctx, path)
	switch {
	case err != nil:
	case json.Unmarshal(texts.Decode(data), &r) != nil || r.Recordable == nil || r.Time.IsZero():
		err = errors.New("the file is not a backup receipt")
	case !strings.HasPrefix(r.FormatVersion, "1."):
		err = fmt.Errorf("the receipt has format version %q, but this version of quorate only reads 1.x", r.FormatVersion)
	}
	return r, err
}

// toRecord refuses a receipt that says nothing about the current database.
func (r backupReceipt) toRecord(deployment, databaseID string, now time.Time) (regions.BackupRecord, error) {
	record := regions.BackupRecord{At: r.Time.UTC(), Revision: r.Revision, DatabaseID: r.DatabaseID, ToFile: true, Quorum: r.Quorum}
	problem, hint := "", "run `quorate status`, and then create a new backup"
	switch {
	case r.Deployment != deployment:
		problem, hint = "it is for deployment "+texts.SafeValue(r.Deployment), "pass that deployment's topology file with -f"
	case !*r.Recordable:
		problem = "its member may not have belonged to the deployment's database"
	case r.DatabaseID != databaseID || databaseID == "":
		problem = "it has database ID " + texts.SafeValue(r.DatabaseID) + ", but the clusters record " + texts.SafeValue(databaseID)
	case record.IsInFuture(now):
		problem, hint = "its time is in the future", "correct the clock of the machine that created it, and create a new backup"
	default:
		return record, nil
	}
	return record, failure.WithHint(failure.UnsafePlan(errors.New("refused to record the backup, because "+problem)), hint)
}

// RecordBackup records the backup that a receipt describes. It fails unless at least one cluster has recorded it.
func (s *Session) RecordBackup(ctx context.Context, path string) (result BackupResult, err error) {
	receipt, err := readReceipt(ctx, path)
	if err != nil {
		return result, failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot read %s: %w", path, err)),
			"pass the file that `quorate backup create --receipt FILE` wrote")
	}
	w, observed, err := s.observeForSnapshots(ctx, func(profiles.Profile) error { return nil })
	if err != nil {
		return result, err
	}
	if _, err := w.selectUsableClusters(ctx, access.Backup, observed, ""); err != nil {
		return result, err
	}
	candidates, warnings := safety.NewBackupCandidates(w.Topology, planner.ReachableStates(observed), nil), &warningList{out: s.Narration}
	result.Deployment = w.Topology.Metadata.Name
	if result.Record, err = receipt.toRecord(result.Deployment, candidates.DatabaseID, w.Now()); err != nil {
		return result, err
	}
	if !receipt.Quorum {
		warnings.add("the snapshot is from a member without a quorum, so it does not satisfy rollout.requireBackup")
	}
	if result.Warnings = warnings.lines; s.DryRun {
		return result, nil
	}
	w.recordBackup(ctx, candidates, &result, warnings)
	if result.Warnings = warnings.lines; len(result.RecordedIn) == 0 {
		return result, failure.WithHint(errors.New("the backup could not be recorded in any cluster"),
			"fix the cause in the warnings above, then re-run the command. It needs the permissions of `quorate rbac --mode backup`")
	}
	return result, nil
}
