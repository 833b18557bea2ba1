package view

import (
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

// ArchiveStatus is what the primary reports about the repository.
type ArchiveStatus struct {
	// Known is false if no single primary has reported. Only Problems can then be set.
	Known      bool            `json:"known"`
	LastBackup time.Time       `json:"last_backup,omitzero"`
	Ranges     []archive.Range `json:"ranges"`
	// Gap is set if the latest commits cannot be restored until the next backup.
	Gap             bool   `json:"gap"`
	Failing         bool   `json:"failing"`
	WaitingBytes    int64  `json:"waiting_bytes"`
	FreeBytes       int64  `json:"free_bytes"`
	RepositoryError string `json:"repository_error,omitempty"`
	// Problems name the replicas that could not archive if they were the primary.
	Problems []string `json:"problems,omitempty"`
}

// AddArchive adds the reports of the replicas that belong to the recorded database.
func (s *Status) AddArchive(reports archive.Reports) {
	reports = lists.Filter(reports, func(r archive.Report) bool { return r.Generation == s.DatabaseID })
	primary := reports.Primary("")
	if primary != nil && describeSingleCopy(primary.SingleCopy) != "" {
		s.SingleCopy = primary.SingleCopy
	}
	if s.topology.Spec.Archive == nil || s.DatabaseID == "" {
		return
	}
	s.Archive = &ArchiveStatus{Ranges: []archive.Range{}}
	if p := primary; p != nil {
		s.Archive = &ArchiveStatus{
			Known: true, LastBackup: p.LastBackup, Ranges: append([]archive.Range{}, p.Ranges...), Failing: p.Failing,
			Gap: len(p.Ranges) > 0 && !p.Ranges[len(p.Ranges)-1].Open, WaitingBytes: p.WaitingBytes, FreeBytes: p.FreeBytes,
			RepositoryError: texts.SafeLine(p.RepositoryError),
		}
	}
	for _, r := range lists.Filter(reports, func(r archive.Report) bool { return r.Problem != "" }) {
		s.Archive.Problems = append(s.Archive.Problems, r.Replica.String()+": "+texts.SafeLine(r.Problem))
	}
}

func describeSingleCopy(state archive.SingleCopy) string {
	const next = ". Add regions to the topology, and run `quorate apply`"
	return map[archive.SingleCopy]string{
		archive.CommitsBlocked:  "none since the recovery, so commits wait" + next,
		archive.CommitsAccepted: "none since the recovery, so commits have a single copy" + next,
	}[state]
}

// withoutSizes lets watch mode ignore what changes with every commit.
func (a *ArchiveStatus) withoutSizes() *ArchiveStatus {
	if a == nil {
		return nil
	}
	out := *a
	out.WaitingBytes, out.FreeBytes = 0, 0
	return &out
}

func (a *ArchiveStatus) isRepositoryKnown() bool {
	return a != nil && a.Known && a.RepositoryError == ""
}

func (a *ArchiveStatus) describeLastBackup(now time.Time) string {
	switch {
	case !a.isRepositoryKnown():
		return ""
	case a.LastBackup.IsZero():
		return "none. Run `quorate backup create`"
	}
	return fmt.Sprintf("%s ago (%s)", duration.HumanDuration(max(0, now.Sub(a.LastBackup))), condition.FormatTime(a.LastBackup, now))
}

func (a *ArchiveStatus) describeRanges() string {
	if a == nil || !a.Known {
		return ""
	}
	if a.RepositoryError != "" {
		return "unknown: " + a.RepositoryError
	}
	text := strings.Join(lists.Map(a.Ranges, func(r archive.Range) string {
		return r.From.UTC().Format(time.RFC3339) + " to " + r.To.UTC().Format(time.RFC3339)
	}), ", ")
	if a.Gap {
		text += ". A gap follows, so later commits cannot be restored. Run `quorate backup create`"
	}
	return text
}

func (a *ArchiveStatus) describeArchiving() string {
	switch {
	case a == nil:
		return ""
	case len(a.Problems) > 0:
		return strings.Join(a.Problems, "; ")
	case !a.Known:
		return "unknown, because no primary has reported"
	case a.Failing:
		return fmt.Sprintf("failing, with %d MiB of log waiting and %d MiB free. Check the repository and its Secret",
			a.WaitingBytes>>20, a.FreeBytes>>20)
	}
	return "working"
}

// ArchiveReport is the result of `quorate backup create` or `verify` with an archive.
type ArchiveReport struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	archive.Point
	DurationSeconds float64 `json:"duration_seconds"`
	// From is the primary that took the backup. Cluster and Namespace are where one was verified.
	From      regions.ReplicaID `json:"from,omitzero"`
	Cluster   string            `json:"cluster,omitempty"`
	Namespace string            `json:"namespace,omitempty"`
	Warnings  []string          `json:"warnings,omitempty"`
}

// WriteJSON writes the report as one JSON document.
func (r ArchiveReport) WriteJSON(w io.Writer) error { return writeJSONDocument(w, r) }

// WriteText writes the report as sentences.
func (r ArchiveReport) WriteText(w io.Writer, style Style) {
	text := fmt.Sprintf("Backup %s (%s, %d MiB) of generation %s was taken on %s in %.0fs.", texts.SafeValue(r.Backup),
		texts.SafeValue(r.Type), r.SizeBytes>>20, texts.SafeValue(r.Generation), r.From, r.DurationSeconds)
	if r.Cluster != "" {
		text = fmt.Sprintf("Restored %s, in %.0fs in %s.", r.Point, r.DurationSeconds, r.Cluster)
	}
	for _, line := range append([]string{text}, r.Remarks()...) {
		WriteWrappedLines(w, style, line)
	}
}
