package archive

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Report is one replica's answer to Status or Inspect. All of its text is untrusted.
type Report struct {
	Replica regions.ReplicaID `json:"-"`
	Primary bool              `json:"primary"`
	// Generation is the database's ID, and its directory in the repository.
	Generation string `json:"generation"`
	// Origin is nil unless a restore or a recovery created the generation.
	Origin *Point `json:"origin,omitempty"`
	// Problem is why this replica cannot archive or, for Inspect, why its data is unusable.
	Problem         string     `json:"problem,omitempty"`
	RepositoryError string     `json:"repository_error,omitempty"`
	SingleCopy      SingleCopy `json:"single_copy,omitempty"`
	// NeedsBackup is set unless the desired repository is known to have a backup that no gap follows.
	NeedsBackup bool `json:"needs_backup,omitempty"`

	// Only the primary reports these.
	LastBackup time.Time `json:"last_backup,omitzero"`
	Ranges     []Range   `json:"ranges,omitempty"`
	Failing    bool      `json:"failing,omitempty"`
	// WaitingBytes is the log that is not archived yet, and FreeBytes the space that is left for it.
	WaitingBytes int64 `json:"waiting_bytes,omitempty"`
	FreeBytes    int64 `json:"free_bytes,omitempty"`
	// Lag answers Request.Restored. It is nil if the command does not support that.
	Lag *Lag `json:"lag,omitempty"`

	// These are the results of Inspect. Archive is nil if it is empty or was not read.
	Position *Position `json:"position,omitempty"`
	Archive  *Position `json:"archive,omitempty"`
	Diverged bool      `json:"diverged,omitempty"`
	// Restorable is set if a backup and the log after it reach Archive.
	Restorable bool `json:"restorable,omitempty"`
	// OnlyDamaged is set if every such backup has corrupt pages.
	OnlyDamaged bool `json:"only_damaged,omitempty"`
	// FailsOver is set if the database can promote the replica by itself.
	FailsOver bool `json:"fails_over,omitempty"`
}

// Lag is how far a restored copy is behind the primary.
type Lag struct {
	// Seconds is the age of the oldest commit that the copy lacks, or 0. With UpperBound, it is the age of the copy's last commit instead.
	Seconds    float64 `json:"seconds"`
	UpperBound bool    `json:"upper_bound,omitempty"`
	// ArchivedSecondsAgo is 0 unless the primary has archived that commit.
	ArchivedSecondsAgo float64 `json:"archived_seconds_ago,omitempty"`
	// PromotedSecondsAgo is 0 if no primary has ever been promoted.
	PromotedSecondsAgo float64 `json:"promoted_seconds_ago,omitempty"`
}

// SingleCopy is the state of a recovered database that has had no standby yet.
type SingleCopy string

// The states of a database without a standby.
const (
	CommitsBlocked  SingleCopy = "blocked"
	CommitsAccepted SingleCopy = "accepted"
)

// Range is a period to any time of which the database can be restored. To is when its last log file was uploaded.
type Range struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// Open is false if a gap follows.
	Open bool `json:"open"`
}

// Position is a place in the database's log.
type Position struct {
	Timeline int64  `json:"timeline"`
	LSN      string `json:"lsn"`
	Offset   int64  `json:"offset"` // LSN as a number
}

// Compare orders positions by timeline first, because a promotion abandons the rest of the previous one.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Timeline, other.Timeline), cmp.Compare(p.Offset, other.Offset))
}

// String is safe to print.
func (p Position) String() string {
	return fmt.Sprintf("timeline %d, LSN %s", p.Timeline, texts.SafeValue(p.LSN))
}

// Point is the result of a job: a backup, or the state that a restore or recovery has reached.
type Point struct {
	// Generation is the one that was written or read.
	Generation string `json:"generation"`
	Backup     string `json:"backup,omitempty"`
	Type       string `json:"type,omitempty"`
	SizeBytes  int64  `json:"size_bytes,omitempty"`
	// Time is the end of a backup, or the last commit that was replayed. It is zero if that is unknown.
	Time time.Time `json:"time,omitzero"`
	LSN  string    `json:"lsn,omitempty"`
	// StoppedAtGap is set if the archive has later commits, which cannot be restored. MissingWAL names the gap's first file.
	StoppedAtGap bool   `json:"stopped_at_gap,omitempty"`
	MissingWAL   string `json:"missing_wal,omitempty"`
	// Damaged is set if Backup has corrupt pages. Skipped lists the later backups that reach the target but are damaged, latest first.
	Damaged bool            `json:"damaged,omitempty"`
	Skipped []SkippedBackup `json:"skipped,omitempty"`
	// Disabled lists the subscriptions and scheduled jobs that were disabled in the copy.
	Disabled []string `json:"disabled,omitempty"`
	// Request is what the user asked to restore.
	Request *Source `json:"request,omitempty"`
	// ArchiveEnd is the LSN up to which the archive can be restored. Verify sets it if it has restored an earlier time.
	ArchiveEnd string `json:"archive_end,omitempty"`
	// Kept is set if the copy awaits CheckCopy, which returns the number of Pages with a valid checksum, and the query's first row.
	Kept        bool   `json:"kept,omitempty"`
	Pages       int64  `json:"pages,omitempty"`
	QueryResult string `json:"query_result,omitempty"`
}

// The codes that quorate itself uses. Hint has all of them.
const (
	CodeWALMissing       = "wal-missing"
	CodeDamagedBackup    = "damaged-backup"
	CodeDamagedPages     = "damaged-pages"
	CodeUnreadableBackup = "unreadable-backup"
)

// SkippedBackup is a backup that a restore did not use. Code is CodeDamagedPages or CodeUnreadableBackup.
type SkippedBackup struct {
	Backup string `json:"backup"`
	Code   string `json:"code"`
}

// String is safe to print.
func (s SkippedBackup) String() string {
	cause := "has corrupt pages"
	if s.Code != CodeDamagedPages {
		cause = "has a damaged or missing file"
	}
	return "backup " + texts.SafeValue(s.Backup) + " " + cause + ", so an earlier one was restored"
}

// GapError is the result of a restore that has finished, but ended at a gap in the archive.
type GapError struct{ Point Point }

func (e GapError) Error() string {
	return "the database is running, but is incomplete: restored " + e.Point.String() + ", and " + e.Point.DescribeGap() + " [" +
		CodeWALMissing + "]"
}

// DescribeGap states what is missing after a restore that has stopped at a gap, and is safe to print.
func (p Point) DescribeGap() string {
	missing := "the WAL after LSN " + texts.SafeValue(p.LSN)
	if p.MissingWAL != "" {
		missing = "WAL file " + texts.SafeValue(p.MissingWAL)
	}
	return "the archive lacks " + missing + ", so later commits cannot be restored"
}

// String describes a restored state, and is safe to print.
func (p Point) String() string {
	text := "generation " + texts.SafeValue(p.Generation) + " up to LSN " + texts.SafeValue(p.LSN)
	if !p.Time.IsZero() {
		text += ", with the commits until " + p.Time.UTC().Format(time.RFC3339Nano)
	}
	return text
}

// Printable returns the point with all its text made safe.
func (p Point) Printable() Point {
	for _, text := range []*string{&p.Generation, &p.Backup, &p.Type, &p.LSN, &p.ArchiveEnd, &p.MissingWAL} {
		*text = texts.SafeLine(*text)
	}
	p.Disabled = lists.Map(p.Disabled, texts.SafeLine)
	p.Skipped = lists.Map(p.Skipped, func(s SkippedBackup) SkippedBackup {
		return SkippedBackup{texts.SafeLine(s.Backup), texts.SafeLine(s.Code)}
	})
	return p
}

// Remarks returns what the user must know about a restored state.
func (p Point) Remarks() []string {
	out := lists.Map(p.Disabled, func(what string) string { return "disabled in the copy: " + texts.SafeLine(what) })
	out = append(out, lists.Map(p.Skipped, SkippedBackup.String)...)
	if p.Damaged {
		out = append(out, "backup "+texts.SafeValue(p.Backup)+" has corrupt pages, which the copy may have too")
	}
	if p.StoppedAtGap {
		out = append(out, p.DescribeGap())
	}
	return out
}

// JobState is how far a job has got.
type JobState string

// The states of a job.
const (
	Running JobState = "running"
	Done    JobState = "done"
	Failed  JobState = "failed"
)

// Job is the answer to a request for a long operation.
type Job struct {
	State JobState `json:"state"`
	// Progress changes as long as the job advances.
	Progress int64  `json:"progress"`
	Message  string `json:"message"`
	// Code is set if the job failed for one of the reasons in Hint.
	Code   string `json:"code,omitempty"`
	Result Point  `json:"result"`
}

// Hint returns the next step for a job's failure code, or "" if the code is unknown.
func Hint(code string) string {
	return map[string]string{
		"no-backup":             "check spec.archive.repository and --generation",
		"ambiguous-generation":  "re-run the command with --generation NAME",
		"unrecoverable-time":    "re-run the command with a --time in one of these ranges",
		"target-not-reached":    "re-run the command with an earlier --time. Without it, every archived commit is restored, even a mistake",
		"has-data":              "restore into a deployment with another name and DNS zone",
		"diverged":              "re-run the command with --prefer survivor or --prefer archive. The other side's later commits are lost",
		"unreadable-repository": "check spec.archive.repository, and the credentials and cipher-pass in its Secret",
		"unreadable-backup":     "check the access to the repository. If the backup is damaged, take another with `quorate backup create`",
		"wal-missing":           "take a new backup with `quorate backup create`, and find out what has deleted files from the repository",
		"damaged-pages":         "run `quorate status` to check the primary for corrupt pages. After its repair, take another backup",
		"query-failed":          "check --query and --query-database against the live database",
		"damaged-backup": "choose a time that an undamaged backup covers (--time; in a drill, --restore-time), or recover with " +
			"--prefer survivor. To accept corrupt pages, pass --allow-damaged-backup to `quorate backup restore` or `quorate recover`",
	}[code]
}

// ParseJob fails for any output that is not a job's state.
func ParseJob(stdout string) (j Job, err error) {
	if err = json.Unmarshal([]byte(stdout), &j); err == nil && !slices.Contains([]JobState{Running, Done, Failed}, j.State) {
		err = errors.New("it has no state")
	}
	return j, invalidOutput(err)
}

// ParseReport fails if a key is missing that every report has.
func ParseReport(id regions.ReplicaID, stdout string) (Report, error) {
	var keys struct{ Primary *bool }
	r := Report{Replica: id}
	err := cmp.Or(json.Unmarshal([]byte(stdout), &r), json.Unmarshal([]byte(stdout), &keys))
	if err == nil && keys.Primary == nil {
		err = errors.New(`it has no key "primary"`)
	}
	return r, invalidOutput(err)
}

func invalidOutput(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the output of archive.run is invalid: %w", err)
}

// Reports has one report for each replica that responded, in rollout order.
type Reports []Report

// Primary returns the report of the only primary of a generation, or nil. Any generation matches "".
func (rs Reports) Primary(generation string) *Report {
	found := lists.Filter(rs, func(r Report) bool { return r.Primary && (generation == "" || r.Generation == generation) })
	if len(found) != 1 {
		return nil
	}
	return &found[0]
}

// NeedBackup reports whether any replica asks for a backup.
func (rs Reports) NeedBackup() bool {
	return slices.ContainsFunc(rs, func(r Report) bool { return r.NeedsBackup })
}

// Origin returns how the database was created, or nil.
func (rs Reports) Origin() *Point {
	for _, r := range rs {
		if r.Origin != nil {
			return r.Origin
		}
	}
	return nil
}

// MostRecent returns the report with the highest position in a generation, or nil.
func (rs Reports) MostRecent(generation string) *Report {
	found := lists.Filter(rs, func(r Report) bool { return r.Position != nil && r.Generation == generation })
	if len(found) == 0 {
		return nil
	}
	return new(slices.MaxFunc(found, func(a, b Report) int { return a.Position.Compare(*b.Position) }))
}
