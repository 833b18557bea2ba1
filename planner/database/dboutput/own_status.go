package dboutput

import (
	"strconv"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// ReadOwnStatus evaluates the output of the OwnStatus and QuorumRead hooks in one replica. It does not set the report's Members.
func ReadOwnStatus(query profiles.OwnStatusQuery, id regions.ReplicaID, status, serves Output) regions.ReplicaReport {
	report := regions.ReplicaReport{Replica: id, HasQuorumRead: serves.Failure == "" && serves.ExitCode == 0}
	rows, _ := parseRows(singleRowShape(query.Shape(), status.Stdout), nil, status.Stdout, querySource{}) // a failed command prints no row
	if status.Failure == "" && len(rows) == 1 && rows[0].columnText(query.Member) != "" {
		row := rows[0]
		leader := row.columnText(query.Leader)
		report.DatabaseID, report.MemberID = row.columnText(query.DatabaseID), row.columnText(query.Member)
		report.Revision, _ = strconv.ParseInt(row.columnText(query.Revision), 10, 64) // 0 if it is missing
		report.HasLeader, report.Learner = leader != "" && leader != "0", row.isTrue(query.Learner)
		report.NoLeader = !report.HasQuorum() // the read takes longer, so it may have outlasted an election
	}
	switch {
	case report.HasQuorumRead, report.NoLeader:
	case report.Learner:
		report.Problem = "the member is a learner"
	case report.HasLeader:
		report.Problem = "the member has a leader, but a test read failed or timed out"
	case status.Failure != "":
		report.Unqueried, report.Problem = true, truncateToOneLine(status.Failure)
	default:
		report.Problem = describeCommandFailure(profiles.HealthTable{Name: "status"}, status)
	}
	return report
}
