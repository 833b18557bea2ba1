package answers

import (
	"fmt"

	"quorate.dev/quorate/kustomize"
)

// ReadLeader returns a replica's member ID and that of its leader, which may be the same. self is non-empty on success. leader is empty
// if the replica has no leader.
func ReadLeader(query kustomize.LeaderQuery, stdout string) (self string, leader string, err error) {
	rows, err := parseJSONRows(query.Rows, stdout)
	if err != nil {
		return "", "", fmt.Errorf("the output of the leader query %w", err)
	}
	if len(rows) != 1 {
		return "", "", fmt.Errorf("the output of the leader query has %d rows, expected 1", len(rows))
	}
	self, leader = rows[0].columnText(query.Member), rows[0].columnText(query.Leader)
	if self == "" || self == "0" {
		return "", "", fmt.Errorf("the output of the leader query has no field \"%s\"", query.Member)
	}
	if leader == "0" {
		leader = ""
	}
	return self, leader, nil
}
