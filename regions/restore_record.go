package regions

import (
	"fmt"
	"time"

	"quorate.dev/quorate/internal/texts"
)

// RestoreRecord is the latest replacement of a database's volumes by `quorate backup restore` or `quorate recover`, as one cluster
// stores it (docs/decisions/membership-and-recovery.md). It names only that cluster's volumes. It holds the intent; progress is observed on
// the PVCs.
type RestoreRecord struct {
	// ID identifies the restore. It is part of the staging PVCs' names, and of the token from which the database derives its new ID.
	ID string `json:"id"`
	// Snapshot is the SHA-256 digest of the snapshot file. It is empty if the data comes from a surviving member's volume.
	Snapshot string       `json:"snapshot,omitempty"`
	Phase    RestorePhase `json:"phase"`
	// Undone is set once the user has asked for the previous volumes again.
	Undone bool `json:"undone,omitempty"`
	// Run, Epoch and At describe the last run that worked on the restore.
	Run   string    `json:"run"`
	Epoch int       `json:"epoch,omitempty"`
	At    time.Time `json:"at"`
	// Members are the replicas of the restored database in all clusters.
	Members []ReplicaID `json:"members,omitempty"`
	// PreviousID and Previous are the database ID and the volumes from before the restore, to which an undo returns.
	PreviousID string              `json:"previousID,omitempty"`
	Previous   []RetainedVolumeRef `json:"previous,omitempty"`
	// PreviousImage is the database image that ran on the previous volumes, and Image the one that restored the incoming ones. Either
	// may be unknown.
	PreviousImage string `json:"previousImage,omitempty"`
	Image         string `json:"image,omitempty"`
	// NewCA is set if the restore creates a CA, which a resumed run must still announce.
	NewCA bool `json:"newCA,omitempty"`
	// Incoming are the volumes that get the replicas' PVC names. They are recorded once every cluster's volumes are verified.
	Incoming []RetainedVolumeRef `json:"incoming,omitempty"`
	// Data describes the restored data. It is nil until the volumes are verified.
	Data *RestoredData `json:"data,omitempty"`
}

// RestorePhase is how far a restore has got in one cluster.
type RestorePhase string

// The phases of a restore.
const (
	RestoreSwitching RestorePhase = "switching" // the replicas are stopped, and their volumes are exchanged
	RestoreStarting  RestorePhase = "starting"  // every cluster has its incoming volumes, so the replicas may start
	RestoreDone      RestorePhase = "done"
	RestoreFenced    RestorePhase = "fenced" // the cluster was declared lost, and its replicas must not start again
)

// RestoredData describes the data of a restored database.
type RestoredData struct {
	// Revision is the last revision that the data contains, and Keys its number of keys.
	Revision int64 `json:"revision"`
	Keys     int64 `json:"keys"`
	// StartRevision is the bumped revision at which the restored database starts.
	StartRevision int64 `json:"startRevision"`
	// From is the surviving replica whose volume supplied the data. It is unset for a snapshot file.
	From ReplicaID `json:"from,omitzero"`
	// Position replaces the revisions and the keys for a database with an archive. It is that of the volume, before any replay.
	Position string `json:"position,omitempty"`
}

// String names the revision and its source.
func (d RestoredData) String() string {
	text := fmt.Sprintf("revision %d with %s", d.Revision, texts.Count(int(d.Keys), "key"))
	if d.Position != "" {
		text = texts.SafeLine(d.Position)
	}
	if d.From != (ReplicaID{}) {
		text += " from the volume of " + texts.SafeValue(d.From.String())
	}
	return text
}

// IsUnfinished reports whether the cluster's replicas may be started only by the restore or its undo.
func (r *RestoreRecord) IsUnfinished() bool { return r != nil && r.Phase != RestoreDone }

// restoreDocument is RestoreRecord without its JSON methods.
type restoreDocument RestoreRecord

// MarshalJSON writes the versioned document.
func (r RestoreRecord) MarshalJSON() ([]byte, error) {
	return encodeVersionedList("restores", []restoreDocument{restoreDocument(r)})
}

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (r *RestoreRecord) UnmarshalJSON(data []byte) error {
	var list []restoreDocument
	if err := decodeVersionedList("restores", data, &list); err != nil || len(list) == 0 {
		return err
	}
	*r = RestoreRecord(list[0])
	return nil
}

// SnapshotInfo describes a database snapshot or a data directory.
type SnapshotInfo struct {
	Revision int64
	Keys     int64
}

// VolumeReport describes the data on a stopped member's volume, including the committed entries that are only in its write-ahead log.
type VolumeReport struct {
	SnapshotInfo
	// Problem is why the database cannot read the volume, for example because it is empty. The other fields are then unset.
	Problem      string
	DatabaseID   string
	AppliedIndex int64
	// Corrupt is set if the data has a corruption alarm for this member, or one that names no member.
	Corrupt bool
}
