package safety

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// BackupSource is the member from which a snapshot is taken.
type BackupSource struct {
	regions.ReplicaReport
	// IsAuthoritative is false if the member may not have the deployment's data, so that its snapshot must not be recorded.
	IsAuthoritative bool
	Warnings        []string
}

// BackupCandidates are the replicas that a snapshot can be taken from.
type BackupCandidates struct {
	reports []regions.ReplicaReport // of all reachable clusters
	// Active are the reachable clusters that were neither removed nor fenced.
	Active []regions.ClusterState
	// DatabaseID is the ID that the active clusters record, if any. idConflict is set if they disagree.
	DatabaseID string
	idConflict error
	// splitBrain has the groups in the active clusters, if more than one has a quorum.
	splitBrain []quorum.Group
}

// NewBackupCandidates assesses the replicas of all reachable clusters.
func NewBackupCandidates(t *regions.Topology, states []regions.ClusterState, reports []regions.ReplicaReport) BackupCandidates {
	c := BackupCandidates{reports: reports, Active: ActiveClusters(states)}
	c.DatabaseID, c.idConflict = regions.RecordedDatabaseID(c.Active)
	assessment := quorum.Assess(quorum.Input{Topology: t, States: c.Active, Reports: lists.Filter(reports, c.isInActiveCluster)})
	if assessment.Verdict == quorum.SplitBrain {
		c.splitBrain = assessment.Groups
	}
	return c
}

// ActiveClusters omits the tombstoned and fenced clusters, which the topology file still lists right after a recovery.
func ActiveClusters(states []regions.ClusterState) []regions.ClusterState {
	tombstones := regions.RecordedTombstones(states)
	return lists.Filter(states, func(s regions.ClusterState) bool {
		_, removed := tombstones.Find(s)
		return !removed && (s.Stored.Restore == nil || s.Stored.Restore.Phase != regions.RestoreFenced)
	})
}

func (c BackupCandidates) isInActiveCluster(r regions.ReplicaReport) bool {
	return slices.ContainsFunc(c.Active, func(s regions.ClusterState) bool { return s.Cluster == r.Replica.Cluster })
}

// canSaveSnapshot reports whether the replica responds to clients. A learner rejects snapshot requests.
func canSaveSnapshot(r regions.ReplicaReport) bool { return r.DatabaseID != "" && !r.Learner }

// exclusionReason explains why a responding member is not part of the deployment's database. It returns "" if it is.
func (c BackupCandidates) exclusionReason(r regions.ReplicaReport) string {
	switch {
	case !c.isInActiveCluster(r):
		return fmt.Sprintf("%s is in a cluster that was removed from the deployment", r.Replica)
	case c.idConflict == nil && c.DatabaseID != "" && r.DatabaseID != c.DatabaseID:
		return fmt.Sprintf("%s has database ID %s, but the recorded ID is %s", r.Replica, texts.SafeValue(r.DatabaseID),
			texts.SafeValue(c.DatabaseID))
	}
	return ""
}

// ambiguity returns an error if more than one set of members could be the deployment's database.
func (c BackupCandidates) ambiguity() error {
	members := lists.Filter(c.reports, func(r regions.ReplicaReport) bool { return canSaveSnapshot(r) && c.exclusionReason(r) == "" })
	switch {
	case len(c.splitBrain) > 0:
		return fmt.Errorf("split brain: these groups each have a quorum, and their data may differ: %s",
			strings.Join(lists.Map(c.splitBrain, func(g quorum.Group) string {
				return fmt.Sprintf("%s (revision %d)", strings.Join(lists.Map(g.Replicas, regions.ReplicaID.String), ", "), g.Revision)
			}), "; "))
	case c.idConflict != nil:
		return c.idConflict
	case slices.ContainsFunc(members, func(r regions.ReplicaReport) bool { return r.DatabaseID != members[0].DatabaseID }):
		return errors.New("no database ID is recorded, and the members report different IDs")
	}
	return nil
}

const hintChooseMember = "choose the member with --from CLUSTER/POD. `quorate status` shows the state of each member"

// Choose returns a voter with a quorum, or else the member with the highest revision.
func (c BackupCandidates) Choose() (BackupSource, error) {
	if err := c.ambiguity(); err != nil {
		return BackupSource{}, &Error{Err: fmt.Errorf("cannot choose a member to back up: %w", err), Hint: hintChooseMember, Unsafe: true}
	}
	var members []regions.ReplicaReport
	var skipped []string
	for _, r := range lists.Filter(c.reports, canSaveSnapshot) {
		if reason := c.exclusionReason(r); reason != "" {
			skipped = append(skipped, reason)
		} else {
			members = append(members, r)
		}
	}
	switch {
	case len(members) == 0 && len(skipped) > 0:
		return BackupSource{}, &Error{
			Err: errors.New("no member of this deployment's database responds: " + strings.Join(skipped, "; ")), Unsafe: true,
			Hint: "to back up one of those replicas anyway, " + hintChooseMember,
		}
	case len(members) == 0:
		return BackupSource{}, noRespondingMemberError("no voting member responds", c.reports)
	}
	best := slices.MaxFunc(members, func(a, b regions.ReplicaReport) int { return cmp.Compare(a.Revision, b.Revision) })
	if at := slices.IndexFunc(members, func(r regions.ReplicaReport) bool { return r.HasQuorumRead }); at >= 0 {
		best = members[at]
	}
	source := newBackupSource(best)
	for _, reason := range skipped {
		source.Warnings = append(source.Warnings, reason+". Its data is not in this backup")
	}
	return source, nil
}

// Use returns the member that the user has chosen, if it responds.
func (c BackupCandidates) Use(id regions.ReplicaID) (BackupSource, error) {
	own := lists.Filter(c.reports, func(r regions.ReplicaReport) bool { return r.Replica == id })
	if len(own) == 0 || !canSaveSnapshot(own[0]) {
		return BackupSource{}, noRespondingMemberError(id.String()+" is not a responding voting member", own)
	}
	source, doubt := newBackupSource(own[0]), c.exclusionReason(own[0])
	if err := c.ambiguity(); err != nil && doubt == "" {
		doubt = err.Error()
	}
	if doubt != "" {
		source.IsAuthoritative = false
		source.Warnings = append(source.Warnings, doubt+". This backup will not be recorded as a backup of the deployment")
	}
	return source, nil
}

func newBackupSource(r regions.ReplicaReport) BackupSource {
	source := BackupSource{ReplicaReport: r, IsAuthoritative: true}
	if !r.HasQuorumRead {
		source.Warnings = []string{fmt.Sprintf("%s could not confirm a quorum, so its snapshot may lack writes that other members have "+
			"acknowledged. This backup does not satisfy rollout.requireBackup", r.Replica)}
	}
	return source
}

func noRespondingMemberError(summary string, reports []regions.ReplicaReport) error {
	lines := []string{"cannot take a snapshot: " + summary}
	for _, r := range reports {
		problem := cmp.Or(texts.SafeLine(r.Problem), "no response")
		if r.Learner {
			problem = "a learner cannot provide a snapshot"
		}
		lines = append(lines, r.Replica.String()+": "+problem)
	}
	return &Error{
		Err: errors.New(strings.Join(lines, "\n  ")),
		Hint: "run `quorate status`, which shows the state of each member and the next step. A member that restarted without a quorum " +
			"does not respond to clients; its data is still on its volume",
	}
}
