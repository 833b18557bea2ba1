package session

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

// MonitorAccess limits a session to the requests that the RBAC mode monitor allows. Its fields enable requests that need more.
type MonitorAccess struct {
	QueryDatabase bool // needs the RBAC mode monitor-exec
	QueryKubelets bool // needs nodes/proxy
	// Limiter is shared by all refreshes.
	Limiter *QueryLimiter
}

// errQueriesDisabled counts as a missing permission (isForbidden), so the results are those of a user without pods/exec.
var errQueriesDisabled = errors.New("database queries are disabled; remove --query-database=false")

// denyExec is the [kube.ExecGuard] of a monitor that may not query the database.
type denyExec struct{}

// AuthorizeExec always fails.
func (denyExec) AuthorizeExec(context.Context, string) error { return errQueriesDisabled }

// restrictClients returns the options unchanged if m is nil.
func (m *MonitorAccess) restrictClients(options kube.Options) kube.Options {
	if m == nil {
		return options
	}
	options.NonInteractive, options.SkipDiagnostics = true, true
	if !m.QueryDatabase {
		options.ExecGuard = denyExec{}
	}
	return options
}

// CloseConnections closes the tunnels to pods and the idle connections to the API servers, in a process that outlives its clients.
func (w *Clusters) CloseConnections() {
	w.CloseTunnels()
	for _, c := range w.ByName {
		c.CloseIdleConnections()
	}
}

// QueryBackupTime returns when the latest backup finished according to the database, or the zero time if there is none. It returns nil if
// the query fails. It never runs rollout.backupCommand.
func (w *Clusters) QueryBackupTime(ctx context.Context, observed []planner.Observation) *time.Time {
	finished, err := w.collector().DatabaseBackupTime(ctx, w.PlanInput(observed))
	if err != nil {
		w.Log.DebugContext(ctx, "could not query the database's latest backup", "err", err)
		return nil
	}
	return &finished
}
