package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// RestoreStatus is an unfinished restore or recovery, or else the latest finished one.
type RestoreStatus struct {
	ID     string               `json:"id"`
	Phase  regions.RestorePhase `json:"phase"`
	Time   time.Time            `json:"time"`
	Undone bool                 `json:"undone,omitempty"`
	// Snapshot is the digest of the snapshot file. From is the surviving replica whose volume supplied the data instead.
	Snapshot      string            `json:"snapshot,omitempty"`
	From          regions.ReplicaID `json:"from,omitzero"`
	Revision      int64             `json:"revision"`
	Keys          int64             `json:"keys"`
	StartRevision int64             `json:"start_revision"`
	// run is the last run that worked on it.
	run string
}

// newRestoreStatus returns nil if no cluster records a restore.
func newRestoreStatus(states []regions.ClusterState) *RestoreStatus {
	var latest *regions.RestoreRecord
	for _, state := range states {
		switch r := state.Stored.Restore; {
		case r == nil || r.Phase == regions.RestoreFenced:
		case latest == nil, r.IsUnfinished() && !latest.IsUnfinished(), r.IsUnfinished() == latest.IsUnfinished() && r.At.After(latest.At):
			latest = r
		}
	}
	if latest == nil {
		return nil
	}
	out := &RestoreStatus{ID: latest.ID, Phase: latest.Phase, Time: latest.At.UTC(), Undone: latest.Undone, Snapshot: latest.Snapshot}
	out.run = latest.Run
	if data := latest.Data; data != nil {
		out.From, out.Revision, out.Keys, out.StartRevision = data.From, data.Revision, data.Keys, data.StartRevision
	}
	return out
}

func (r *RestoreStatus) isUnfinished() bool { return r != nil && r.Phase != regions.RestoreDone }

// describeFinished returns "" unless the restore is finished.
func (r *RestoreStatus) describeFinished(now time.Time) string {
	switch {
	case r == nil || r.isUnfinished():
		return ""
	case r.Undone:
		return "undone at " + condition.FormatTime(r.Time, now)
	case r.Revision == 0: // a recovery that kept the running replicas
		return condition.FormatTime(r.Time, now)
	}
	return fmt.Sprintf("%s, revision %d (%s) from %s", condition.FormatTime(r.Time, now), r.Revision,
		texts.CountAs(int(r.Keys), "key", "keys"),
		r.describeSource())
}

func (r *RestoreStatus) describeSource() string {
	if r.Snapshot != "" {
		return "snapshot " + texts.SafeValue(shortenDigest(r.Snapshot))
	}
	return "the volume of " + texts.SafeValue(r.From.String())
}

// describeUnfinished returns nil unless the restore is unfinished.
func (r *RestoreStatus) describeUnfinished() *condition.ProblemWithHint {
	if !r.isUnfinished() {
		return nil
	}
	const undo = "quorate backup restore --undo"
	what, command := "the restore of "+r.describeSource(), "quorate backup restore FILE"
	switch {
	case r.Undone:
		what, command = "the undo of a restore", undo
	case r.Snapshot == "":
		what, command = "the recovery", "quorate recover --lost REGION,…"
	}
	out := &condition.ProblemWithHint{
		Summary: what + " is not finished (phase " + texts.SafeValue(string(r.Phase)) + "), so all other runs are refused",
		Next:    "re-run `" + command + "` with the same arguments to finish it",
	}
	if !r.Undone {
		out.Next += ". To return to the previous volumes instead, run `" + undo + "`"
	}
	return out
}

// describeFencedClusters returns nil if no reachable cluster is fenced.
func (s *Status) describeFencedClusters() *condition.ProblemWithHint {
	clusters := lists.Filter(s.Clusters, func(c ClusterStatus) bool { return c.Fenced })
	fenced := lists.Map(clusters, func(c ClusterStatus) string { return c.Name })
	if len(fenced) == 0 {
		return nil
	}
	out := &condition.ProblemWithHint{
		Summary: "a recovery has fenced " + strings.Join(fenced, ", ") + ", so the replicas there must not start again",
		Next:    "re-run that `quorate recover` or `quorate backup restore` command with the same arguments to finish it",
	}
	tombstones := regions.RecordedTombstones(s.states)
	if !slices.ContainsFunc(fenced, func(name string) bool { return !tombstones.Has(name) }) {
		out.Next = "remove " + strings.Join(fenced, ", ") + " from the topology file, then run `quorate apply --clean-up " +
			strings.Join(fenced, " --clean-up ") + "`"
	}
	return out
}

// isRestoreBlockingRuns reports whether runs are refused until a restore or recovery is finished, so that advice to start one is wrong.
func (s *Status) isRestoreBlockingRuns() bool {
	return s.Restore.isUnfinished() || slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return c.Fenced })
}
