package dboutput

import (
	"cmp"
	"fmt"
	"strconv"

	"quorate.dev/quorate/internal/profiles"
)

// Leadership is what a replica reports about itself and the leader.
type Leadership struct {
	// Member is the replica's own member ID, and is never empty.
	Member string
	// Leader is the leader's member ID. It is empty if there is no leader, or if the replica only reports that it is not the leader.
	Leader   string
	IsLeader bool
	// NoLeader is true if the query names the leader, and the replica has none.
	NoLeader bool
	// Learner is true if the replica reports that it has no vote.
	Learner bool
	// Position is the replica's position in the replicated log. It is valid only with HasPosition.
	Position    int64
	HasPosition bool
}

// ReadLeadership parses the output of the leader query in the replica whose stable DNS name is host. port is the profile's SeedPort.
func ReadLeadership(query profiles.LeaderQuery, stdout, host string, port int) (Leadership, error) {
	status, err := parseLeadership(query, stdout, querySource{host, port})
	if err != nil {
		return Leadership{}, fmt.Errorf("quorate ran the database's status command in the pod, but its output %w. Check that the pod "+
			"runs a supported database version", err)
	}
	return status, nil
}

func parseLeadership(query profiles.LeaderQuery, stdout string, source querySource) (Leadership, error) {
	rows, err := parseRows(singleRowShape(query.Shape(), stdout), []string{query.Member, query.Leader}, stdout, source)
	if err == nil {
		err = requireColumns(rows, query.RowOptions, query.IsLeader.Columns()...)
	}
	if err != nil {
		return Leadership{}, err
	}
	if len(rows) != 1 {
		return Leadership{}, fmt.Errorf("has %d rows, expected 1", len(rows))
	}
	self, err := ownMemberID(query, rows[0], source)
	if err != nil {
		return Leadership{}, err
	}
	status := Leadership{Member: self, Leader: rows[0].columnText(query.Leader)}
	if status.Leader == "0" {
		status.Leader = ""
	}
	if status.IsLeader = status.Leader == self; len(query.IsLeader) > 0 {
		status.IsLeader = rows[0].meets(query.IsLeader, source)
	}
	if status.IsLeader {
		status.Leader = cmp.Or(status.Leader, self)
	}
	status.NoLeader = query.Leader != "" && status.Leader == ""
	return status.withProgress(query, rows[0]), nil
}

func (status Leadership) withProgress(query profiles.LeaderQuery, row tableRow) Leadership {
	if position, err := strconv.ParseInt(row.columnText(query.Position), 10, 64); query.Position != "" && err == nil && position >= 0 {
		status.Position, status.HasPosition = position, true
	}
	status.Learner = query.Learner != "" && row.isTrue(query.Learner)
	return status
}

// ownMemberID validates the ID, because it becomes an argument of the transfer command.
func ownMemberID(query profiles.LeaderQuery, row tableRow, source querySource) (string, error) {
	id := profiles.ExpandPlaceholders(cmp.Or(query.MemberValue, "{host}"), source.host, source.port)
	if query.Member != "" {
		if id = row.columnText(query.Member); id == "" || id == "0" {
			return "", fmt.Errorf("has no field \"%s\"", query.Member)
		}
	}
	if !profiles.IsValidMemberID(id) {
		return "", fmt.Errorf("has the invalid member ID %q (%s)", truncateText(id), profiles.MemberIDRule)
	}
	return id, nil
}
