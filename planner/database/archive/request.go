// Package archive is the protocol between quorate and a profile's archive command, which backs up to and restores from a repository that
// quorate never contacts (docs/decisions/postgresql.md). request.go has what the command receives, and report.go what it prints. The
// package is pure.
package archive

import (
	"regexp"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// FormatVersion is the version of Request. Minor versions only add keys.
const FormatVersion = "1.0"

// Operation is what the command does.
type Operation string

// These operations print a Report.
const (
	Status  Operation = "status"
	Inspect Operation = "inspect" // compares a survivor with the archive
)

// These operations print a Job. The first request starts the job in the background, and each further one with the same ID polls it.
const (
	Backup     Operation = "backup"
	Restore    Operation = "restore" // initialises the database from the archive
	Recover    Operation = "recover" // initialises the database from the copy of a survivor's volume
	Verify     Operation = "verify"  // restores onto a scratch volume
	CheckCopy  Operation = "check"   // checks and deletes the copy that Verify has kept
	CheckEmpty Operation = "check-empty"
)

// Source selects the data to restore.
type Source struct {
	// Generation may be empty if the repository has only one.
	Generation string `json:"generation,omitempty"`
	// Time is zero for the latest state. It is in UTC, so that sources are comparable.
	Time time.Time `json:"time,omitzero"`
	// AllowDamaged accepts a backup with corrupt pages if no sound one reaches the time.
	AllowDamaged bool `json:"allow_damaged,omitempty"`
}

// String describes the source in a sentence.
func (s Source) String() string {
	text := "the latest state"
	if !s.Time.IsZero() {
		text = "the state at " + s.Time.Format(time.RFC3339Nano)
	}
	if s.Generation != "" {
		text += " of generation " + texts.SafeValue(s.Generation)
	}
	return text
}

// Side is the data that a recovery keeps if the survivor and the archive have diverged.
type Side string

// The sides.
const (
	SideSurvivor Side = "survivor"
	SideArchive  Side = "archive"
)

// RecoveryOptions are the user's choices for a recovery.
type RecoveryOptions struct {
	// SkipArchive promotes the survivor without reading the repository.
	SkipArchive bool `json:"skip_archive,omitempty"`
	Prefer      Side `json:"prefer,omitempty"`
	// AllowSingleCopy lets the database commit until it has a standby.
	AllowSingleCopy bool `json:"allow_single_copy,omitempty"`
	// AllowDamaged is Source.AllowDamaged for SideArchive.
	AllowDamaged bool `json:"allow_damaged,omitempty"`
}

// Request is an operation and its arguments. A plan stores it without an ID.
type Request struct {
	Operation Operation `json:"operation"`
	// ID identifies the caller of a job.
	ID     string  `json:"id,omitempty"`
	Source *Source `json:"source,omitempty"`
	// IfMissing skips a backup if the generation has one that no gap follows.
	IfMissing bool `json:"if_missing,omitempty"`
	// WaitSeconds is how long a status waits for the repository.
	WaitSeconds int `json:"wait_seconds,omitempty"`
	RecoveryOptions
	// Restored asks a status for the primary's Lag.
	Restored *Point `json:"restored,omitempty"`
	// Random makes Verify restore the time at this fraction of the recoverable ranges. Keep asks it to keep the copy.
	Random *float64 `json:"random,omitempty"`
	Keep   bool     `json:"keep,omitempty"`
	// Query has the statements that CheckCopy runs in Database. Each must pass.
	Query    string `json:"query,omitempty"`
	Database string `json:"database,omitempty"`
}

// Hook returns the command that sends the request, together with the topology's configuration.
func (r Request) Hook(a *profiles.Archive, t *regions.Topology) profiles.Hook {
	return dbconfig.WithJSON(a.Run, profiles.PlaceholderRequest, struct {
		FormatVersion string `json:"format_version"`
		Request
		Configuration dbconfig.Desired `json:"configuration"`
	}{FormatVersion, r, dbconfig.DesiredOf(t)})
}

// Check is the request of a profile's archive.check. One check visits the clusters in turn.
type Check struct {
	// ID is the same in all clusters, and differs between checks.
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	// Previous is the latest cluster in which the check has passed, and Last is true if none follows.
	Previous string `json:"previous,omitempty"`
	Last     bool   `json:"last,omitempty"`
	// Generation is the running database's ID, if there is one.
	Generation string `json:"generation,omitempty"`
}

// Hook returns the command that runs the check for the topology's repository.
func (c Check) Hook(a *profiles.Archive, t *regions.Topology) profiles.Hook {
	return dbconfig.WithJSON(*a.Check, profiles.PlaceholderRequest, struct {
		FormatVersion string `json:"format_version"`
		Check
		Archive *regions.Archive `json:"archive"`
	}{FormatVersion, c, t.Spec.Archive})
}

var generationPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9-]{0,127}$`)

// IsGenerationName reports whether text can name a directory of the repository, and nothing outside it.
func IsGenerationName(text string) bool { return generationPattern.MatchString(text) }
