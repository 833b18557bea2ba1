package regions

import (
	"slices"
	"time"
)

// BackupRecord is a snapshot that `quorate backup create` has saved.
type BackupRecord struct {
	// At is when the snapshot was requested, by the clock of the machine that ran quorate.
	At         time.Time `json:"at"`
	Revision   int64     `json:"revision"`
	DatabaseID string    `json:"databaseID"`
	// ToFile is false for standard output, unless `quorate backup record` has confirmed that the data was stored.
	ToFile bool `json:"toFile"`
	// Quorum is set if the snapshot came from a voting member with a quorum.
	Quorum bool `json:"quorum"`
}

// Qualifies reports whether the backup can satisfy rollout.requireBackup.
func (b BackupRecord) Qualifies() bool { return b.ToFile && b.Quorum }

// BackupRecords are the backups that one state ConfigMap lists, newest first: for each database ID the latest one, and the latest one
// that qualifies.
type BackupRecords []BackupRecord

// maxRecordedBackups covers three database IDs, so that the backups of a database count again after its restore is undone.
const maxRecordedBackups = 6

// maxBackupClockSkew is how far in the future a backup may be dated. A later one would satisfy rollout.requireBackup for too long.
const maxBackupClockSkew = 5 * time.Minute

// With returns the list with a new backup, and without those that it makes obsolete.
func (all BackupRecords) With(b BackupRecord) BackupRecords {
	out := append(BackupRecords{b}, slices.DeleteFunc(slices.Clone(all), func(old BackupRecord) bool {
		return old.DatabaseID == b.DatabaseID && (b.Qualifies() || !old.Qualifies())
	})...)
	return out[:min(len(out), maxRecordedBackups)]
}

// Merge is like With, but keeps later backups. Uploads can finish in another order than their snapshots were taken.
func (all BackupRecords) Merge(b BackupRecord, now time.Time) BackupRecords {
	out := all.With(b)
	for _, other := range slices.Backward(all.ofDatabase(b.DatabaseID, now)) {
		if other.At.After(b.At) {
			out = out.With(other)
		}
	}
	return out
}

// IsInFuture reports whether the backup is dated later than clock skew explains.
func (b BackupRecord) IsInFuture(now time.Time) bool { return b.At.Sub(now) > maxBackupClockSkew }

// MarshalJSON writes the versioned document.
func (all BackupRecords) MarshalJSON() ([]byte, error) { return encodeVersionedList("backups", all) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (all *BackupRecords) UnmarshalJSON(data []byte) error {
	return decodeVersionedList("backups", data, all)
}

// RecordedBackups returns the backups of a database that any of the clusters lists, newest first. A single cluster can forge them, so
// they are only for display.
func RecordedBackups(states []ClusterState, databaseID string, now time.Time) BackupRecords {
	var out BackupRecords
	for _, s := range states {
		out = append(out, s.Stored.Backups.ofDatabase(databaseID, now)...)
	}
	slices.SortStableFunc(out, func(a, b BackupRecord) int { return b.At.Compare(a.At) })
	return out
}

// ofDatabase returns the plausibly dated backups of one database.
func (all BackupRecords) ofDatabase(id string, now time.Time) BackupRecords {
	return slices.DeleteFunc(slices.Clone(all), func(b BackupRecord) bool {
		return id == "" || b.DatabaseID != id || b.IsInFuture(now)
	})
}

// LatestQualifyingBackup returns the latest time at or after which a majority of the voters record a qualifying backup of a database, or
// the zero time. The voters need not record the same backup, because different clusters may have been unreachable each time.
func (v StateQuorum) LatestQualifyingBackup(states []ClusterState, databaseID string, now time.Time) time.Time {
	const recorded = "recorded"
	for _, candidate := range RecordedBackups(states, databaseID, now) {
		votes := v.countVotes(states, func(r *StateConfigMap) string {
			if slices.ContainsFunc(r.Backups.ofDatabase(databaseID, now), func(b BackupRecord) bool {
				return b.Qualifies() && !b.At.Before(candidate.At)
			}) {
				return recorded
			}
			return ""
		})
		if value, _ := votes.majorityValue(); value == recorded {
			return candidate.At
		}
	}
	return time.Time{}
}
