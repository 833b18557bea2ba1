package dboutput

import (
	"errors"
	"fmt"
	"strconv"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// VoterCountHook returns the command that reads the voter count, or nil if the profile has none.
func VoterCountHook(hooks profiles.Hooks) *profiles.Hook {
	switch {
	case hooks.Replication != nil:
		return &hooks.Replication.Show
	case hooks.Voters != nil:
		return &hooks.Voters.Hook
	}
	return nil
}

// ReadVoterCounts parses the output of VoterCountHook.
func ReadVoterCounts(hooks profiles.Hooks, stdout string) ([]regions.ReplicationRule, error) {
	if hooks.Replication != nil {
		return ReadReplication(*hooks.Replication, stdout)
	}
	return CountVotingMembers(*hooks.Voters, stdout)
}

// ReadPlacement parses the number of ranges that would lose quorum if one region failed.
func ReadPlacement(query profiles.Hook, stdout string) (regions.RangePlacement, error) {
	text, err := query.Extract(stdout)
	if err != nil {
		return regions.RangePlacement{Unknown: true}, err
	}
	remaining, err := strconv.Atoi(text)
	return regions.RangePlacement{Left: remaining, Unknown: err != nil}, err
}

// CountVotingMembers counts the voting members of a database with a single quorum group.
func CountVotingMembers(query profiles.VoterCountQuery, stdout string) ([]regions.ReplicationRule, error) {
	rows, err := parseRows(query.Shape(), nil, stdout, querySource{})
	if err == nil {
		err = requireColumns(rows, query.RowOptions, query.Unless)
	}
	if err != nil {
		return nil, fmt.Errorf("quorate listed the database's members, but the output %w. Check that the pod runs a supported database "+
			"version", err)
	}
	voters := 0
	for _, r := range rows {
		if query.Unless == "" || !r.isTrue(query.Unless) {
			voters++
		}
	}
	if voters == 0 {
		return nil, errors.New("quorate listed the database's members, but the output contains no voting members. Check that the pod " +
			"runs a supported database version")
	}
	return []regions.ReplicationRule{{Of: query.Description, Voters: voters}}, nil
}
