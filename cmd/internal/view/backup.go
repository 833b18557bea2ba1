package view

import (
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// SnapshotSummary is what `quorate backup create` and `quorate backup verify` both report.
type SnapshotSummary struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	// File is "-" for standard output.
	File            string   `json:"file"`
	SizeBytes       int64    `json:"size_bytes"`
	Digest          string   `json:"digest"`
	Revision        int64    `json:"revision"`
	Keys            int64    `json:"keys"`
	DurationSeconds float64  `json:"duration_seconds"`
	Warnings        []string `json:"warnings,omitempty"`
}

func (s SnapshotSummary) rows() [][]string {
	size := fmt.Sprintf("%d bytes", s.SizeBytes)
	if s.SizeBytes >= 1<<20 {
		size = formatBytes(s.SizeBytes) + " (" + size + ")"
	}
	return [][]string{
		{"Revision:", fmt.Sprint(s.Revision)},
		{"Keys:", fmt.Sprint(s.Keys)},
		{"Size:", size},
		{"Digest:", s.Digest},
		{"Duration:", time.Duration(s.DurationSeconds * float64(time.Second)).Round(100 * time.Millisecond).String()},
	}
}

// BackupReport is the result of `quorate backup create`.
type BackupReport struct {
	SnapshotSummary
	Time       time.Time         `json:"time"`
	From       regions.ReplicaID `json:"from"`
	DatabaseID string            `json:"database_id"`
	Quorum     bool              `json:"quorum"`
	RecordedIn []string          `json:"recorded_in"`
	// Qualifies is set if the backup satisfies rollout.requireBackup, whether or not that is set.
	Qualifies bool `json:"qualifies"`
}

// WriteJSON prints the report as one document.
func (r BackupReport) WriteJSON(w io.Writer) error { return writeJSONDocument(w, r) }

// WriteText prints a summary line and a table.
func (r BackupReport) WriteText(w io.Writer, style Style) {
	destination, member := r.File, r.From.String()
	if destination == "-" {
		destination = "standard output"
	}
	if !r.Quorum {
		member += style.colourise(ansiYellow, " (no quorum)")
	}
	style.writeWrapped(w, style.colourise(ansiGreen, fmt.Sprintf("Backup of %s written to %s.", r.Deployment, destination)), 2)
	style.writeIndentedTable(w, append([][]string{
		{"Member:", member}, {"Database ID:", texts.SafeValue(r.DatabaseID)},
	}, append(r.rows(), []string{"Recorded in:", cellOrDash(strings.Join(r.RecordedIn, ", "))})...))
}

// VerifyReport is the result of `quorate backup verify`.
type VerifyReport struct {
	SnapshotSummary
	Cluster   string `json:"cluster"`
	Namespace string `json:"namespace"`
}

// WriteJSON prints the report as one document.
func (r VerifyReport) WriteJSON(w io.Writer) error { return writeJSONDocument(w, r) }

// WriteText prints a summary line and a table.
func (r VerifyReport) WriteText(w io.Writer, style Style) {
	style.writeWrapped(w, style.colourise(ansiGreen, fmt.Sprintf("Verified %s: restored it in cluster %s, started the database and "+
		"counted its keys.", r.File, r.Cluster)), 2)
	style.writeIndentedTable(w, r.rows())
}
