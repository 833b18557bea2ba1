package view

import (
	"cmp"
	"io"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// LockReport shows which run holds the lock in each cluster.
type LockReport struct {
	FormatVersion string        `json:"format_version"`
	Deployment    string        `json:"deployment"`
	Clusters      []ClusterLock `json:"clusters"`
}

// ClusterLock is the lock of one cluster. Run and Drain are empty if the lock is free.
type ClusterLock struct {
	Cluster string `json:"cluster"`
	Run     string `json:"run,omitempty"`
	// Drain identifies the node drain that holds the lock, possibly for the run.
	Drain   string    `json:"drain,omitempty"`
	Holder  string    `json:"holder,omitempty"`
	Renewed time.Time `json:"renewed,omitzero"`
	// Expires is when another run may take the lock, unless it is renewed before.
	Expires time.Time `json:"expires,omitzero"`
}

// NewLockReport collects the locks of the reachable clusters.
func NewLockReport(deployment string, states []regions.ClusterState) LockReport {
	out := LockReport{FormatVersion: planner.FormatVersion, Deployment: deployment, Clusters: []ClusterLock{}}
	for _, state := range states {
		lock := ClusterLock{Cluster: state.Cluster}
		if lease := state.Lease; lease != nil && lease.Holder+lease.Drain != "" {
			lock.Run, lock.Holder, lock.Renewed = lease.Holder, lease.HolderInfo, lease.RenewTime.UTC()
			lock.Drain, lock.Expires = lease.Drain, lease.Expires().UTC()
		}
		out.Clusters = append(out.Clusters, lock)
	}
	return out
}

// WriteText prints one line per cluster.
func (l LockReport) WriteText(w io.Writer, now time.Time) {
	var rows [][]string
	for _, c := range l.Clusters {
		state := ""
		switch {
		case c.Run+c.Drain == "":
			rows = append(rows, []string{c.Cluster, "not locked"})
			continue
		case c.Expires.After(now):
			state = "renewed " + c.Renewed.Format(time.RFC3339)
		default:
			state = "expired " + c.Expires.Format(time.RFC3339) + "; the next quorate command that needs the lock acquires it automatically"
		}
		rows = append(rows, []string{c.Cluster, drains.Holder{Run: c.Run, Drain: c.Drain}.String(), cmp.Or(c.Holder, "unknown"), state})
	}
	writePlainTable(w, rows)
}

// WriteJSON prints one document.
func (l LockReport) WriteJSON(w io.Writer) error { return writeJSONDocument(w, l) }
