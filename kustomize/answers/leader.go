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
		return "", "", fmt.Errorf("quorate ran the database's status command in the pod, but its output %w. Check that the pod runs a "+
			"supported database version", err)
	}
	if len(rows) != 1 {
		return "", "", fmt.Errorf("quorate ran the database's status command in the pod, but its output has %d rows, expected 1. Check "+
			"that the pod runs a supported database version", len(rows))
	}
	self, leader = rows[0].columnText(query.Member), rows[0].columnText(query.Leader)
	if self == "" || self == "0" {
		return "", "", fmt.Errorf("quorate ran the database's status command in the pod, but its output has no field \"%s\". Check that "+
			"the pod runs a supported database version", query.Member)
	}
	if leader == "0" {
		leader = ""
	}
	return self, leader, nil
}
