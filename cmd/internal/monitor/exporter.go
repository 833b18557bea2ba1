// Package monitor is the Prometheus exporter of `quorate monitor`. An [Exporter] refreshes a [Snapshot] in the background, and serves the
// metrics in metrics.go from it. A scrape never queries a cluster, and a snapshot that is not current is never served.
package monitor

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

// Snapshot is the result of one refresh.
type Snapshot struct {
	Status   *view.Status
	Topology *regions.Topology
	// States are those of the reachable clusters.
	States []regions.ClusterState
	// Expected lists the optional kinds of data that the refresh tried to read.
	Expected []DataKind
	// DatabaseBackup is when the latest backup finished according to the database, or the zero time if there is none. It is nil if the
	// database was not queried, or the query failed.
	DatabaseBackup *time.Time
}

// DataKind is a group of metrics that can be missing although their cluster is reachable.
type DataKind string

// The kinds of data.
const (
	DataHealth         DataKind = "database-health"
	DataDisk           DataKind = diskusage.KindDisk
	DataQuota          DataKind = diskusage.KindQuota
	DataBackup         DataKind = "backup"
	DataArchive        DataKind = "archive"
	DataCertificates   DataKind = "certificates"
	DataDNSCredentials DataKind = "dns-credentials" //nolint:gosec // a label value
)

// Exporter serves the metrics of one deployment. Set its exported fields, and then call Run. It is safe for concurrent use.
type Exporter struct {
	// Deployment labels the exporter's own metrics until a refresh has succeeded.
	Deployment string
	// Collect observes the deployment. An unreachable cluster is part of the snapshot, and no error.
	Collect func(context.Context) (Snapshot, error)
	// Interval is the time between the starts of two refreshes. Timeout limits each refresh.
	Interval, Timeout time.Duration
	Now               func() time.Time
	Log               *slog.Logger

	mu     sync.Mutex
	latest refreshResult
}

// refreshResult is the exporter's state after a refresh. It is replaced, and never modified.
type refreshResult struct {
	deployment          string
	families            []*dto.MetricFamily // nil unless the last refresh succeeded
	successes, failures int
	finished            time.Time // of the last refresh; before the first one, when Run started
	duration            time.Duration
	lastSuccess         time.Time       // when the last successful refresh started
	findings            map[string]bool // the problems that were logged and still apply
}

// Run refreshes the metrics until ctx is done. Refreshes never overlap.
func (e *Exporter) Run(ctx context.Context) {
	e.store(refreshResult{deployment: e.Deployment, finished: e.Now()})
	ticker := time.NewTicker(e.Interval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		e.refresh(ctx)
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

func (e *Exporter) refresh(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, e.Timeout)
	defer cancel()
	started := e.Now()
	snapshot, err := e.Collect(limited)
	if ctx.Err() != nil {
		return
	}
	if limited.Err() != nil { // even without an error: queries that were cut off would look like failed replicas
		err = fmt.Errorf("timed out after %s; increase --refresh-timeout", e.Timeout)
	}
	next := e.load()
	next.finished, next.families = e.Now(), nil
	next.duration = next.finished.Sub(started)
	if err != nil {
		next.failures++
		e.Log.ErrorContext(ctx, "refresh failed; the deployment's metrics are withheld until a refresh succeeds", "err", err)
	} else {
		check := snapshot.Status.CheckSurvival()
		next.successes++
		next.deployment, next.lastSuccess, next.families = snapshot.Status.Deployment, started, deploymentMetrics(snapshot, check)
		next.findings = e.logNewFindings(ctx, snapshot.Status, check, next.findings)
	}
	e.store(next)
}

// logNewFindings logs the causes that labels cannot carry, once per occurrence, and returns the current findings.
func (e *Exporter) logNewFindings(ctx context.Context, s *view.Status, check safety.SurvivalCheck, logged map[string]bool) map[string]bool {
	current := map[string]bool{}
	warn := func(key, message string, attributes ...any) {
		if current[key] = true; !logged[key] {
			e.Log.WarnContext(ctx, message, attributes...)
		}
	}
	for _, c := range s.Clusters {
		if !c.Reachable {
			warn("cluster "+c.Name, "cluster is unreachable", "cluster", c.Name, "err", texts.SafeLine(c.Error))
		}
	}
	if check.Result != safety.GoalMet {
		warn("check "+check.Reason, "survival check failed: "+check.Message, "result", check.Result, "reason", check.Reason)
	}
	return current
}

func (e *Exporter) load() refreshResult {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.latest
}

func (e *Exporter) store(r refreshResult) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.latest = r
}

// isOverdue reports whether the next refresh should have finished, or timed out, by now.
func (e *Exporter) isOverdue(r refreshResult) bool {
	return e.Now().Sub(r.finished) > e.Interval+e.Timeout
}

// ServeHTTP serves the metrics in the Prometheus text format.
func (e *Exporter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	latest := e.load()
	if latest.deployment == "" { // Run has not started
		latest.deployment = e.Deployment
	}
	current := latest.families != nil && !e.isOverdue(latest)
	families := exporterMetrics(latest, current)
	if current {
		families = append(families, latest.families...)
	}
	w.Header().Set("Content-Type", string(expfmt.NewFormat(expfmt.TypeTextPlain)))
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(w, family); err != nil {
			e.Log.DebugContext(r.Context(), "failed to send the metrics", "err", err)
			return
		}
	}
}
