package answers

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// AsksVoters returns the command that reads the voter count, or nil if the profile has none.
func AsksVoters(hooks kustomize.Hooks) *kustomize.Hook {
	switch {
	case hooks.Replication != nil:
		return &hooks.Replication.Show
	case hooks.Voters != nil:
		return &hooks.Voters.Hook
	}
	return nil
}

// ReadRules parses the output of VoterCountHook.
func ReadRules(hooks kustomize.Hooks, stdout string) ([]regions.Replication, error) {
	if hooks.Replication != nil {
		return ReadReplication(*hooks.Replication, stdout)
	}
	return ReadVoters(*hooks.Voters, stdout)
}

// ReadReplication parses the replication rules and returns those for user data, in the database's order.
func ReadReplication(how kustomize.Replication, stdout string) ([]regions.Replication, error) {
	read, err := readCSV(kustomize.Table{Name: "replication rules", Key: how.Name, Same: []string{how.Rule}}, stdout)
	if err != nil {
		return nil, err
	}
	internal, oneRegion := regexp.MustCompile(how.Internal), regexp.MustCompile(how.OneRegion)
	var out []regions.Replication
	for _, r := range read.rows {
		name, rule := r.text(how.Name), r.text(how.Rule)
		voters := votersIn(how.Voters, rule)
		if voters > 0 && (how.Internal == "" || !internal.MatchString(name)) {
			out = append(out, regions.Replication{Of: name, Voters: voters, OneRegion: how.OneRegion != "" && oneRegion.MatchString(rule)})
		}
	}
	if regions.VotersOf(out, how.Default) == 0 {
		return nil, fmt.Errorf("the database's replication rules do not specify the number of voters for %s", how.Default)
	}
	return out, nil
}

// ReadPlacing parses the number of ranges that would lose quorum if one region failed.
func ReadPlacing(how kustomize.Hook, stdout string) (regions.Placing, error) {
	text, err := how.Extract(stdout)
	if err != nil {
		return regions.Placing{Unknown: true}, err
	}
	left, err := strconv.Atoi(text)
	return regions.Placing{Left: left, Unknown: err != nil}, err
}

// ReadVoters counts the voting members of a database with a single quorum group.
func ReadVoters(how kustomize.Voters, stdout string) ([]regions.Replication, error) {
	rows, err := readRows(how.Rows, stdout)
	if err != nil {
		return nil, fmt.Errorf("the member list %w", err)
	}
	voters := 0
	for _, r := range rows {
		if how.Unless == "" || !r.isTrue(how.Unless) {
			voters++
		}
	}
	if voters == 0 {
		return nil, errors.New("the member list contains no voting members")
	}
	return []regions.Replication{{Of: how.Of, Voters: voters}}, nil
}

// votersIn returns the number that the first matching expression captures in a rule, or 0.
func votersIn(expressions []string, rule string) int {
	for _, expression := range expressions {
		if m := regexp.MustCompile(expression).FindStringSubmatch(rule); m != nil {
			n, _ := strconv.Atoi(m[1])
			return n
		}
	}
	return 0
}
