// Package restoredrill judges a trial restore, for `quorate drill run restore` and the report of `quorate backup verify`. Start with
// [Result.Judge].
package restoredrill

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// Objectives are not checked if they are zero.
type Objectives struct {
	RecoveryTime  time.Duration `json:"recovery_time_ns,omitempty"`
	RecoveryPoint time.Duration `json:"recovery_point_ns,omitempty"`
}

// DefaultRecoveryPoint leaves room for a few of PostgreSQL's archive_timeout, which is a minute.
const DefaultRecoveryPoint = 5 * time.Minute

// The codes of a Problem, besides those of archive.Hint.
const (
	CodeAborted              = "aborted"
	CodeRestoreFailed        = "restore-failed"
	CodeWALMissing           = archive.CodeWALMissing
	CodeArchivingFails       = "archiving-fails"
	CodeRecoveryTime         = "recovery-time"
	CodeRecoveryPoint        = "recovery-point"
	CodeRecoveryPointUnknown = "recovery-point-unknown"
	CodeCopyUnchecked        = "copy-unchecked"
)

// Problem is a reason why a restore has not passed.
type Problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (p Problem) String() string { return p.Message + " [" + p.Code + "]" }

// Event is an entry of the timeline.
type Event struct {
	At   time.Time `json:"at"`
	What string    `json:"what"`
}

// Snapshot describes a snapshot file that was restored.
type Snapshot struct {
	File      string `json:"file"`
	Digest    string `json:"digest,omitempty"`
	SizeBytes int64  `json:"size_bytes,omitempty"`
	Revision  int64  `json:"revision,omitempty"`
	Keys      int64  `json:"keys"`
}

// Result is what a trial restore has measured. All of its text is safe to print.
type Result struct {
	// Run is empty for `quorate backup verify`.
	Run        string `json:"run,omitempty"`
	User       string `json:"who,omitempty"`
	Deployment string `json:"deployment"`
	Cluster    string `json:"cluster"`
	Namespace  string `json:"namespace"`

	Summary    string        `json:"sentence"`
	Verdict    drill.Verdict `json:"verdict"`
	Problems   []Problem     `json:"problems,omitempty"`
	Objectives Objectives    `json:"objectives"`

	// RecoveryTime lasts from the creation of the volume until the restored database has accepted connections; 0 if it never did.
	RecoveryTime time.Duration `json:"recovery_time_ns,omitempty"`
	// RecoveryPoint is the age of the oldest commit that the copy lacked when it was restored; nil if it was not measured. After
	// the restore of an earlier time, the end of the archive stands in for the copy.
	RecoveryPoint *time.Duration `json:"recovery_point_ns,omitempty"`
	Restored      *archive.Point `json:"restored,omitempty"`
	Snapshot      *Snapshot      `json:"snapshot,omitempty"`
	Query         string         `json:"query,omitempty"`

	// PodStarted lasts from the start of the drill until the pod could begin to read the repository.
	PodStarted time.Duration `json:"-"`

	Timeline    []Event  `json:"timeline"`
	NotMeasured []string `json:"not_measured"`
	Warnings    []string `json:"warnings,omitempty"`
}

// Began returns the time of the first event.
func (r *Result) Began() time.Time { return r.Timeline[0].At }

// AddEvent extends the timeline.
func (r *Result) AddEvent(at time.Time, what string) {
	r.Timeline = append(r.Timeline, Event{at.UTC().Truncate(time.Millisecond), what})
}

// AddProblem records why the restore does not pass.
func (r *Result) AddProblem(code, format string, args ...any) {
	r.Problems = append(r.Problems, Problem{code, texts.SafeLine(fmt.Sprintf(format, args...))})
}

// IsOfEarlierTime reports whether the restore stopped before the end of the archive on purpose.
func (r *Result) IsOfEarlierTime() bool {
	return r.Restored != nil && r.Restored.Request != nil && !r.Restored.Request.Time.IsZero()
}

// Comparison is the primary's report on a restored copy.
type Comparison struct {
	// Primary is nil if Err says why there is none.
	Primary *archive.Report
	Err     error
	// Delay lasts from the end of the restore until the request, and Elapsed from the start of the drill until the response.
	Delay, Elapsed time.Duration
}

// wasArchivedBeforeRestore reports whether the restore must have found the segment. The primary measured its age some time before the
// response, so a segment that was archived just before the pod started may not count.
func (r *Result) wasArchivedBeforeRestore(lag archive.Lag, c Comparison) bool {
	return lag.ArchivedSecondsAgo > (c.Elapsed - r.PodStarted).Seconds()
}

// ComparedPoint returns what the primary must compare its WAL with.
func (r *Result) ComparedPoint() *archive.Point {
	return &archive.Point{LSN: cmp.Or(r.Restored.ArchiveEnd, r.Restored.LSN), Time: r.Restored.Time}
}

// CompareWithLive sets the recovery point, and adds the problems that the primary shows.
func (r *Result) CompareWithLive(c Comparison) {
	primary := c.Primary
	switch {
	case primary == nil:
		r.AddProblem(CodeRecoveryPointUnknown, "cannot compare the copy with the live database: %v", c.Err)
		return
	case primary.Problem != "":
		r.AddProblem(CodeArchivingFails, "the primary %s cannot archive: %s", primary.Replica, primary.Problem)
	case primary.Failing:
		r.AddProblem(CodeArchivingFails, "archiving fails on the primary %s, with %d MiB of WAL waiting", primary.Replica,
			primary.WaitingBytes>>20)
	}
	if primary.Lag == nil {
		r.AddProblem(CodeRecoveryPointUnknown, "the scripts of the primary %s cannot compare the copy with the live database. Run "+
			"`quorate apply` to update them", primary.Replica)
		return
	}
	r.judgeLag(*primary.Lag, c)
}

func (r *Result) judgeLag(lag archive.Lag, c Comparison) {
	if r.wasArchivedBeforeRestore(lag, c) && !r.Restored.StoppedAtGap {
		r.AddProblem(CodeWALMissing, "the repository lacks the WAL after LSN %s, which the primary archived before the restore began",
			r.ComparedPoint().LSN)
	}
	behind, limit := max(0, time.Duration(lag.Seconds*float64(time.Second))-c.Delay).Round(time.Millisecond), r.Objectives.RecoveryPoint
	switch {
	case limit == 0 || behind <= limit:
		r.RecoveryPoint = &behind
	case lag.UpperBound:
		r.AddProblem(CodeRecoveryPointUnknown, "the copy was up to %s behind, but the primary's WAL does not show its next commit",
			Round(behind))
	case lag.PromotedSecondsAgo > 0 && lag.PromotedSecondsAgo < c.Elapsed.Seconds() && behind < c.Elapsed+limit:
		r.AddProblem(CodeRecoveryPointUnknown, "the primary changed during the restore, which then could not follow it. Re-run the drill")
	default:
		r.RecoveryPoint = &behind
		r.AddProblem(CodeRecoveryPoint, "the backup was %s behind the live database, which exceeds the recovery point objective of %s",
			Round(behind), limit)
	}
}

// Judge sets the verdict, the summary and what was not measured.
func (r *Result) Judge() {
	if r.Restored != nil {
		r.judgeRepository(*r.Restored)
	}
	if limit := r.Objectives.RecoveryTime; limit > 0 && r.RecoveryTime > limit {
		r.AddProblem(CodeRecoveryTime, "the restore took %s, which exceeds the recovery time objective of %s", Round(r.RecoveryTime), limit)
	}
	r.Verdict = drill.Passed
	for _, p := range r.Problems {
		switch p.Code {
		case CodeAborted:
			r.worsenVerdict(drill.Aborted)
		case CodeRecoveryPointUnknown, CodeCopyUnchecked:
			r.worsenVerdict(drill.Inconclusive)
		default:
			r.Verdict = drill.Failed
		}
	}
	r.NotMeasured, r.Summary = r.listNotMeasured(), r.summarise()
}

// judgeRepository adds the damage that the restore has met. Corrupt pages before an earlier time may have been repaired long ago.
func (r *Result) judgeRepository(p archive.Point) {
	if p.StoppedAtGap {
		r.AddProblem(CodeWALMissing, "%s", p.DescribeGap())
	}
	for _, skipped := range p.Skipped {
		if skipped.Code != archive.CodeDamagedPages {
			r.AddProblem(archive.CodeUnreadableBackup, "%s", skipped)
		} else if !r.IsOfEarlierTime() {
			r.AddProblem(archive.CodeDamagedPages, "%s", skipped)
		}
	}
}

func (r *Result) worsenVerdict(v drill.Verdict) {
	if r.Verdict != drill.Failed {
		r.Verdict = v
	}
}

func (r *Result) listNotMeasured() []string {
	out := []string{"the time to install replicas in all regions, and to move applications to them"}
	if r.IsOfEarlierTime() {
		out = append(out, "the replay of the WAL after the restored time")
	}
	if r.RecoveryPoint == nil {
		out = append(out, "the recovery point: the copy was not compared with a live database")
	}
	if r.Snapshot == nil && (r.Restored == nil || r.Restored.Pages == 0) {
		out = append(out, "whether every page of the copy is intact")
	}
	if r.Restored == nil || r.Restored.QueryResult == "" {
		out = append(out, "whether the data is right for your application")
	}
	return out
}

func (r *Result) summarise() string {
	who, _, _ := strings.Cut(r.User, "@")
	text := "On " + r.Began().Format("2 January 2006 at 15:04 UTC") + ", " + cmp.Or(texts.SafeValue(who), "an unrecorded user")
	if r.RecoveryTime == 0 {
		return text + " tried to restore " + r.Deployment + " in cluster " + r.Cluster + ", but the restore did not finish."
	}
	text += fmt.Sprintf(" restored %s in cluster %s in %s", r.Deployment, r.Cluster, Round(r.RecoveryTime))
	switch {
	case r.IsOfEarlierTime():
		return text + ", to its state at " + r.Restored.Request.Time.UTC().Format(time.RFC3339) + "."
	case r.RecoveryPoint == nil:
		return text + "."
	case *r.RecoveryPoint == 0:
		return text + ": the copy had every commit of the live database."
	}
	return text + ": the copy was " + Round(*r.RecoveryPoint).String() + " behind the live database."
}

// Reasons returns the problems as text.
func (r *Result) Reasons() []string { return lists.Map(r.Problems, Problem.String) }

// Record returns what the clusters keep.
func (r *Result) Record() regions.RestoreDrillRecord {
	return regions.RestoreDrillRecord{
		Run: r.Run, Began: r.Began(), User: r.User, Cluster: r.Cluster, Verdict: string(r.Verdict),
		Problems:     lists.SortedUnique(lists.Map(r.Problems, func(p Problem) string { return p.Code })),
		RecoveryTime: r.RecoveryTime, RecoveryPoint: r.RecoveryPoint,
	}
}

// Round rounds up to a tenth of a second, so that a result is never understated.
func Round(d time.Duration) time.Duration {
	const tenth = 100 * time.Millisecond
	return (d + tenth - 1).Truncate(tenth)
}
