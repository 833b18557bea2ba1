package dboutput_test

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// layoutWithZoneConfigurations has regions a, b and c with three zones (a1, a2, …) of one node each. Each configuration is
// "TARGET: FIELD; FIELD", and RANGE default has five replicas.
func layoutWithZoneConfigurations(t *testing.T, query profiles.Replication, configurations []string) regions.Layout {
	t.Helper()
	rows := [][]string{{"target", "raw_config_sql"}}
	for _, c := range append([]string{"RANGE default: num_replicas = 5; constraints = '[]'"}, configurations...) {
		target, fields, _ := strings.Cut(c, ": ")
		rows = append(rows, []string{target, "ALTER " + target + " CONFIGURE ZONE USING\n\t" + strings.ReplaceAll(fields, "; ", ",\n\t")})
	}
	var out strings.Builder
	assert.NilError(t, csv.NewWriter(&out).WriteAll(rows))
	rules, err := dboutput.ReadReplication(query, out.String())
	assert.NilError(t, err)
	l := regions.Layout{
		Model: regions.ModelRanges, Voters: 5, SystemVoters: 5, Goal: regions.FailureRegion, Replication: regions.DistinctRules(rules),
	}
	for _, region := range []string{"a", "b", "c"} {
		for i := range 3 {
			id := regions.ReplicaID{Cluster: region, Pool: "db", Ordinal: i}
			l.Members = append(l.Members, regions.Member{ID: id, Region: region, Zone: fmt.Sprint(region, i+1)})
		}
	}
	return l
}

// regionsNeededForQuorum concatenates the regions whose loss is an outage.
func regionsNeededForQuorum(l regions.Layout) (out string) {
	for members := range slices.Chunk(l.Members, 3) {
		down := map[regions.ReplicaID]bool{}
		for _, m := range members {
			down[m.ID] = true
		}
		if !l.FaultTolerance(down).HasQuorum() {
			out += members[0].Region
		}
	}
	return out
}

func TestFaultToleranceOfZoneConfigurations(t *testing.T) {
	t.Parallel()
	const (
		db, table, index = "DATABASE d: ", "TABLE d.public.t: ", "INDEX d.public.t@i: "
		partition        = `PARTITION "p OF q" OF INDEX d.public.t@i: `
		surviveRegion    = "num_replicas = 5; num_voters = 5; constraints = '{+region=a: 1, +region=b: 1, +region=c: 1}'; " +
			"voter_constraints = '{+region=a: 2}'; lease_preferences = '[[+region=a]]'"
	)
	query := cockroachReplicationHooks(t)
	for _, test := range []struct {
		needed         string
		margin         int
		configurations []string
	}{
		{"", 2, []string{db + "gc.ttlseconds = 600; lease_preferences = '[[+region=a]]'", table + "constraints = '{}'"}},
		{"", 2, []string{db + surviveRegion, partition + "num_voters = 5; voter_constraints = '{+region=b: 2, +region=c: 2}'"}},
		{"", 2, []string{db + strings.ReplaceAll(surviveRegion, "region=", "region=other-")}},
		{"", 2, []string{db + "constraints = '[-zone=a1]'"}},
		{"", 2, []string{db + "constraints = '{+ssd: 2}'"}},

		{"a", 2, []string{db + "constraints = '[+region=a]'"}},
		{"a", 2, []string{db + "num_replicas = 5; constraints = '{+region=a: 3}'"}},
		{"a", 1, []string{db + "num_replicas = 3; constraints = '{+region=a: 2, +region=b: 1}'"}},
		{"b", 2, []string{db + "voter_constraints = '{+region=b: 3}'"}},
		{"a", 2, []string{db + "constraints = '{+zone=a1: 1, +zone=a2: 1, +zone=a3: 1}'"}},
		{"a", 2, []string{db + `constraints = '{"+region=a,+ssd": 2, +region=a: 1}'`}},
		{"a", 2, []string{db + `constraints = e'{\'+region=a,+ssd\': 3}'`}},
		{"bc", 2, []string{db + "constraints = '[-region=a]'"}},
		{"c", 1, []string{db + "num_replicas = 3; constraints = '[-region=a, -region=b]'"}},
		{"abc", 1, []string{db + "num_replicas = 5; num_voters = 3; voter_constraints = '[+region=a]'"}},

		{"a", 1, []string{"RANGE liveness: num_replicas = 3; constraints = '[+region=a]'"}},
		{"b", 1, []string{"DATABASE system: num_replicas = 3", "TABLE system.public.jobs: constraints = '[+region=b]'"}},
		{"", 1, []string{"RANGE meta: num_replicas = 3"}},

		// Two voters in a region are a majority only of the inherited count.
		{"a", 1, []string{db + "num_replicas = 3", partition + "constraints = '{+region=a: 2}'"}},
		{"a", 1, []string{table + "num_replicas = 3", partition + "constraints = '{+region=a: 2}'"}},
		{"", 1, []string{table + "num_replicas = 3", index + "num_replicas = 5", partition + "constraints = '{+region=a: 2}'"}},
		{"", 1, []string{"DATABASE other: num_replicas = 3", table + "constraints = '{+region=a: 2}'"}},
		{"a", 1, []string{`DATABASE "x.y": num_replicas = 3`, `INDEX "x.y".s."t@u"@i: constraints = '{+region=a: 2}'`}},
		{"a", 1, []string{db + "constraints = '{+region=a: 2}'", index + "num_replicas = 3"}},
		{"", 1, []string{db + "constraints = '{+region=a: 2}'", index + "num_replicas = 3; constraints = '[]'"}},
		{"a", 1, []string{db + "num_voters = 3", table + "num_replicas = 7; voter_constraints = '{+region=a: 2}'"}},

		{"abc", 2, []string{db + "constraints = '[+ssd]'"}},
		{"abc", 2, []string{db + "constraints = '[+region=elsewhere]'"}},
		{"abc", 2, []string{db + "constraints = '[+zone=elsewhere]'"}},
		{"abc", 2, []string{db + "constraints = '{+region=a: 1, something new}'"}},
		{"abc", 2, []string{db + "constraints = NEW SYNTAX"}},
	} {
		l := layoutWithZoneConfigurations(t, query, test.configurations)
		got := l.FaultTolerance(nil)
		assert.Check(t, regionsNeededForQuorum(l) == test.needed && got.QuorumMargin == test.margin &&
			got.Survives[regions.FailureRegion] == (test.needed == ""),
			"%q: needs regions %q, and %s", test.configurations, regionsNeededForQuorum(l), got)
	}
}

func TestZoneConstraintsReduceZoneTolerance(t *testing.T) {
	t.Parallel()
	query := cockroachReplicationHooks(t)
	for constraints, want := range map[string]regions.Failure{
		"[+region=a]": regions.FailureZone, "[+zone=a1]": regions.FailureNode, "{+zone=a1: 2}": regions.FailureNode,
		"[+region=a, +ssd]": regions.FailureNode, "{+zone=a1: 1}": regions.FailureRegion,
	} {
		l := layoutWithZoneConfigurations(t, query,
			[]string{"DATABASE d: num_replicas = 3", "TABLE d.s.t: constraints = '" + constraints + "'"})
		l.Members = append(l.Members, regions.Member{ID: regions.ReplicaID{Cluster: "a", Pool: "db", Ordinal: 3}, Region: "a", Zone: "a1"})
		assert.Check(t, l.LargestTolerated(0) == want, "%s: %s", constraints, l.FaultTolerance(nil))
	}
}

// A copy of an earlier built-in profile has only the oneRegion pattern.
func TestPinnedRuleCountsWithoutConstraintSyntax(t *testing.T) {
	t.Parallel()
	query := cockroachReplicationHooks(t)
	query.Parents, query.Constraints = nil, nil
	for _, c := range []string{"DATABASE d: constraints = '[+region=a]'", "RANGE liveness: num_replicas = 3; constraints = '[+region=a]'"} {
		assert.Equal(t, regionsNeededForQuorum(layoutWithZoneConfigurations(t, query, []string{c})), "abc", c)
	}
}
