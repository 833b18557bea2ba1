package dboutput_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

func decodeCommands(t *testing.T, text string) profiles.Profile {
	t.Helper()
	const head = "apiVersion: quorate.dev/v1alpha1\nkind: Profile\nname: db\nmodel: quorum-group\n"
	d, err := profiles.Decode([]byte(head+text), profiles.ConnectionOptions{})
	assert.NilError(t, err)
	assert.NilError(t, errors.Join(d.Validate()...))
	return d
}

func decodeTable(t *testing.T, fields string) profiles.HealthCheck {
	t.Helper()
	return *decodeCommands(t, "hooks: {healthCheck: {interval: 1s, tables: [{name: n, argv: [a], timeout: 1s, "+fields+
		"}]}}").Hooks.HealthCheck
}

// readNATSFixture returns output recorded from nats-server 2.15.3, whose servers were named s1.eu, s2.us and s3.ap.
func readNATSFixture(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "nats", name))
	assert.NilError(t, err)
	return string(data)
}

// Outputs in a replicaCase that stand for a replica without a result.
const (
	notQueried  = "(not queried)"
	queryFailed = "(failed)"
	exitedWith1 = "(exit code 1)"
)

// replicaCase has the outputs of s1.eu, s2.us and s3.ap. If lastMayBeDown is set, s3.ap is expected to be down.
type replicaCase struct {
	outputs       [3]string
	lastMayBeDown bool
	healthy       bool
}

func runReplicaCases(t *testing.T, table string, cases map[string]replicaCase) {
	t.Helper()
	check := decodeTable(t, "runOn: everyReplica, "+table)
	for name, test := range cases {
		hosts, optional := []string{"s1.eu.example.com", "s2.us.example.com", "s3.ap.example.com"}, []string(nil)
		var responses []dboutput.HealthResponse
		for i, stdout := range test.outputs {
			out, special := map[string]dboutput.Output{queryFailed: {Failure: "timed out"}, exitedWith1: {ExitCode: 1}}[stdout]
			if !special {
				out.Stdout = stdout
			}
			if stdout != notQueried {
				responses = append(responses, dboutput.HealthResponse{Host: hosts[i], Outputs: []dboutput.Output{out}})
			}
		}
		if test.lastMayBeDown {
			hosts, optional = hosts[:2], hosts[2:]
		}
		problems := dboutput.EvaluateHealthExcluding(check, 0, responses, hosts, optional)
		assert.Check(t, (len(problems) == 0) == test.healthy, "%s: %q", name, problems)
	}
}

func TestCommandMustSucceedOnEveryReplica(t *testing.T) {
	runReplicaCases(t, "", map[string]replicaCase{
		"all succeed":               {outputs: [3]string{"", "ok", "{"}, healthy: true},
		"one fails":                 {outputs: [3]string{"", "", exitedWith1}},
		"one times out":             {outputs: [3]string{"", "", queryFailed}},
		"one is not queried":        {outputs: [3]string{"", "", notQueried}},
		"none is queried":           {outputs: [3]string{notQueried, notQueried, notQueried}},
		"expected down, fails":      {outputs: [3]string{"", "", exitedWith1}, lastMayBeDown: true, healthy: true},
		"expected down, absent":     {outputs: [3]string{"", "", notQueried}, lastMayBeDown: true, healthy: true},
		"expected down, other down": {outputs: [3]string{"", queryFailed, notQueried}, lastMayBeDown: true},
	})
}

func keyValueStatus(state string, more ...string) string {
	return "version\t3.8.0, built on 2022-02-25 08:49 UTC\nstate\t" + state + "\n" + strings.Join(more, "\n")
}

func TestOwnRowsOfAllReplicasFormOneTable(t *testing.T) {
	leader, follower := keyValueStatus("leader", "lag = 0"), keyValueStatus("follower", "lag: 10")
	runReplicaCases(t, "format: keyValue, mustBeOneOf: {state: [leader, follower]}, exactlyOne: {state: leader}, mustBeAtMost: {lag: 10}",
		map[string]replicaCase{
			"healthy":              {outputs: [3]string{follower, leader, follower}, healthy: true},
			"no leader":            {outputs: [3]string{follower, follower, follower}},
			"two leaders":          {outputs: [3]string{leader, leader, follower}},
			"other state":          {outputs: [3]string{leader, follower, keyValueStatus("looking", "lag 0")}},
			"lagging":              {outputs: [3]string{leader, follower, keyValueStatus("follower", "lag 10.5")}},
			"lag is not a number":  {outputs: [3]string{leader, follower, keyValueStatus("follower", "lag NaN")}},
			"lag was renamed":      {outputs: [3]string{leader, follower, keyValueStatus("follower", "delay 0")}},
			"a sentence":           {outputs: [3]string{leader, follower, "This instance is not serving requests\n"}},
			"no output":            {outputs: [3]string{leader, follower, ""}},
			"output was truncated": {outputs: [3]string{leader, follower, follower + strings.Repeat("\n", profiles.MaxOutputBytes)}},
			"a joiner's own row":   {outputs: [3]string{leader, follower, keyValueStatus("observer")}, lastMayBeDown: true, healthy: true},
			"the leader departs":   {outputs: [3]string{follower, follower, leader}, lastMayBeDown: true, healthy: true},
			"the leader is unseen": {outputs: [3]string{follower, follower, notQueried}, lastMayBeDown: true},
		})
}

func TestCountOnLeaderIsComparedWithReplicas(t *testing.T) {
	follower, leader := keyValueStatus("follower"), func(n int) string { return keyValueStatus("leader", fmt.Sprint("synced ", n)) }
	runReplicaCases(t, "format: keyValue, where: {state: leader}, mustEqual: {synced: replicas-1}", map[string]replicaCase{
		"all synced":            {outputs: [3]string{leader(2), follower, follower}, healthy: true},
		"too few":               {outputs: [3]string{leader(1), follower, follower}},
		"too many":              {outputs: [3]string{leader(3), follower, follower}},
		"no row is selected":    {outputs: [3]string{follower, follower, follower}},
		"state is missing":      {outputs: [3]string{leader(2), follower, "role follower"}},
		"expected down":         {outputs: [3]string{leader(1), follower, notQueried}, lastMayBeDown: true, healthy: true},
		"expected down, but up": {outputs: [3]string{leader(2), follower, follower}, lastMayBeDown: true, healthy: true},
		"one more is down":      {outputs: [3]string{leader(0), follower, notQueried}, lastMayBeDown: true},
		"departing leader":      {outputs: [3]string{follower, follower, leader(0)}, lastMayBeDown: true},
	})
}

func TestNestedListsReportedByTheLeader(t *testing.T) {
	leader, follower := readNATSFixture(t, "jsz-leader.json"), readNATSFixture(t, "jsz-follower.json")
	with := func(old, text string) [3]string {
		assert.Assert(t, strings.Contains(strings.Join(strings.Fields(leader), ""), old), old)
		return [3]string{strings.ReplaceAll(strings.Join(strings.Fields(leader), ""), old, text), follower, follower}
	}
	const rules = `key: name, keyValue: "{pod}.{cluster}", partial: true, mustBeTrue: [current], mustBeEmpty: [offline],
		mustBeAtMost: {lag: 5}, optionalColumns: [offline, lag], format: json, `
	offline := with(`"name":"s3.ap",`, `"name":"s3.ap","offline":true,`)
	cases := map[string]replicaCase{
		"healthy":               {outputs: [3]string{leader, follower, follower}, healthy: true},
		"offline":               {outputs: offline},
		"offline as expected":   {outputs: offline, lastMayBeDown: true, healthy: true},
		"another is offline":    {outputs: with(`"name":"s2.us",`, `"name":"s2.us","offline":true,`), lastMayBeDown: true},
		"lagging":               {outputs: with(`"name":"s2.us",`, `"name":"s2.us","lag":6,`)},
		"column was renamed":    {outputs: with(`"current"`, `"caught_up"`)},
		"list was renamed":      {outputs: with(`"replicas"`, `"peers"`)},
		"list became an object": {outputs: with(`"replicas":[`, `"replicas":{},"peers":[`)},
	}
	runReplicaCases(t, rules+`rows: "account_details[].stream_detail[].cluster.replicas[]",
		where: {"stream_detail[].cluster.leader": '{pod}\.{cluster}'}`, cases)

	cases["an error document"] = replicaCase{outputs: [3]string{leader, follower, `{"error":"disabled"}`}}
	cases["a stale member"] = replicaCase{outputs: with(`"cluster_size":3`, `"cluster_size":4`)}
	cases["an extra row"] = replicaCase{outputs: with(`"replicas":[`, `"replicas":[{"name":"s4.eu","current":true},`)}
	runReplicaCases(t, rules+`rows: "meta_cluster.replicas[]", where: {$.meta_cluster.leader: '{pod}\.{cluster}'}, rowCount: replicas-1,
		mustEqual: {$.meta_cluster.cluster_size: replicas}`, cases)
}

func TestTableWithoutRowsNeedsEmptyPattern(t *testing.T) {
	none := readNATSFixture(t, "jsz-no-leader.json")
	const table = `format: json, rows: "account_details[].stream_detail[]", key: name, mustBeZero: [state.consumer_count]`
	renamed := strings.ReplaceAll(readNATSFixture(t, "jsz-leader.json"), "stream_detail", "details")
	runReplicaCases(t, table, map[string]replicaCase{"no streams": {outputs: [3]string{none, none, none}}})
	runReplicaCases(t, table+`, emptyPattern: '"streams": *0,'`, map[string]replicaCase{
		"no streams":       {outputs: [3]string{none, none, none}, healthy: true},
		"list was renamed": {outputs: [3]string{none, renamed, none}},
	})
}

func TestRenamedColumnFailsEveryRule(t *testing.T) {
	for rule, value := range map[string]string{
		"mustBeTrue: [a]": "true", "mustBeZero: [a]": "0", "mustBeEmpty: [a]": "null", "mustAgree: [a]": "1", "sameEverywhere: [a]": "1",
		`mustBeOneOf: {a: [""]}`: `""`, "mustBeAtMost: {a: 1}": "0", "mustEqual: {a: replicas-1}": "0", `exactlyOne: {a: ""}`: `""`,
	} {
		check := decodeTable(t, `format: json, rows: ., key: host, keyValue: "{host}", `+rule)
		for column, healthy := range map[string]bool{"a": true, "b": false} {
			out := dboutput.Output{Stdout: fmt.Sprintf(`{"host": "h", %q: %s}`, column, value)}
			problems := dboutput.EvaluateHealth(check, 0, []dboutput.HealthResponse{{Cluster: "eu", Outputs: []dboutput.Output{out}}},
				[]string{"h"})
			assert.Check(t, (len(problems) == 0) == healthy, "%s, column %s: %q", rule, column, problems)
		}
	}
}

func TestNullIsNotACount(t *testing.T) {
	runReplicaCases(t, "format: json, rows: ., mustBeZero: [a]", map[string]replicaCase{
		"null": {outputs: [3]string{`{"a": 0}`, `{"a": 0}`, `{"a": null}`}},
	})
}

func TestTablesWithTheSameNameAreEvaluatedSeparately(t *testing.T) {
	check := decodeTable(t, `format: json, key: host, keyValue: "{host}", mustBeTrue: [a]`)
	check.Tables = append(check.Tables, decodeTable(t, `format: json, key: host, keyValue: "{host}", mustBeTrue: [b]`).Tables...)
	out := dboutput.Output{Stdout: `[{"host": "h", "a": true, "b": false}]`}
	responses := []dboutput.HealthResponse{{Cluster: "eu", Outputs: []dboutput.Output{out, out}}}
	assert.Equal(t, len(dboutput.EvaluateHealth(check, 0, responses, []string{"h"})), 1)
}

func TestMemberListOnEveryReplica(t *testing.T) {
	const two = "server.1=s1.eu.example.com:2888\nserver.2=s2.us.example.com:2888\n"
	const three = two + "server.3=s3.ap.example.com:2888\nversion=1\n"
	runReplicaCases(t, `format: lines, pattern: '^server\.(?P<id>\d+)=(?P<host>[^:]+):', ignorePattern: ^version=, key: host,
		keyValue: "{host}", exact: true, sameEverywhere: [id]`, map[string]replicaCase{
		"all agree":              {outputs: [3]string{three, three, three}, healthy: true},
		"one lacks a member":     {outputs: [3]string{three, three, two}},
		"one has another ID":     {outputs: [3]string{three, three, strings.Replace(three, "server.3", "server.4", 1)}},
		"an unexpected line":     {outputs: [3]string{three, three, three + "peer.4=s4.eu.example.com:2888\n"}},
		"a joiner's list is off": {outputs: [3]string{two, two, three}, lastMayBeDown: true, healthy: true},
	})
}

func TestReadMembersFromOtherShapes(t *testing.T) {
	const withLeader = `format: json, rows: data.meta_cluster.replicas, member: peer, address: name, live: current,
		extraRow: {name: $.data.meta_cluster.leader, peer: $.data.meta_cluster.peer, current: "true"}`
	const byKey = `format: json, rows: config.*, member: $key, address: host, extract: {addresses: '^\["(?P<host>[^/]+)/'}`
	const byName = `format: json, member: id, address: id, learner: learner`
	leader := readNATSFixture(t, "ping-jsz-leader.json")
	for name, test := range map[string]struct{ list, stdout, want string }{
		"leader and followers": {withLeader, leader, "w69QLKYn=s2.us I546fAC4=s3.ap LarG2opo=s1.eu"},
		"a follower's list":    {withLeader, `{"data":` + readNATSFixture(t, "jsz-follower.json") + "}", ""},
		"no leader":            {withLeader, `{"data":` + readNATSFixture(t, "jsz-no-leader.json") + "}", ""},
		"only the leader":      {withLeader, `{"data":{"meta_cluster":{"leader":"a","peer":"b","replicas":[]}}}`, ""},
		"a map":                {byKey, `{"config":{"2":{"addresses":["b/ip:1"]},"1":{"addresses":["a/ip:1"]}}}`, "1=a 2=b"},
		"map was renamed":      {byKey, `{"view":{"1":{"addresses":["a/10.0.0.1:2888"]}}}`, ""},
		"address has changed":  {byKey, `{"config":{"1":{"addresses":"a:2888"}}}`, ""},
		"a name":               {byName, `[{"id":"db@db-0.eu_1","learner":false}]`, "db@db-0.eu_1=db@db-0.eu_1"},
		"learner was renamed":  {byName, `[{"id":"a","observer":true}]`, ""},
		"ID is a flag":         {byName, `[{"id":"-f","learner":false}]`, ""},
		"ID is a path":         {byName, `[{"id":"a/../b","learner":false}]`, ""},
		"ID is a list":         {byName, `[{"id":"a,b","learner":false}]`, ""},
		"ID has a line break":  {byName, `[{"id":"a\n","learner":false}]`, ""},
		"ID is too long":       {byName, `[{"id":"` + strings.Repeat("a", 254) + `","learner":false}]`, ""},
	} {
		query := decodeCommands(t, "members: {list: {argv: [a], timeout: 1s, "+test.list+"}}").Members.List
		members, err := dboutput.ReadMembers(*query, test.stdout)
		got := strings.Join(lists.Map(members, func(m regions.DatabaseMember) string { return m.ID + "=" + m.Host }), " ")
		assert.Check(t, got == test.want && (err != nil) == (test.want == ""), "%s: %q, %v", name, got, err)
	}
}

func TestReadLeadershipByNameOrCondition(t *testing.T) {
	const byName = `leader: meta_cluster.leader, memberValue: "{pod}.{cluster}"`
	const byState = `format: keyValue, isLeader: {state: leader}`
	const host = "s1.eu.example.com"
	leader := readNATSFixture(t, "jsz-leader.json")
	for name, test := range map[string]struct {
		query, stdout string
		want          dboutput.Leadership // zero for an error
	}{
		"named leader":  {byName, leader, dboutput.Leadership{Member: "s1.eu", Leader: "s1.eu", IsLeader: true}},
		"other leader":  {byName, strings.ReplaceAll(leader, "s1.eu", "s2.us"), dboutput.Leadership{Member: "s1.eu", Leader: "s2.us"}},
		"no leader":     {byName, readNATSFixture(t, "jsz-no-leader.json"), dboutput.Leadership{Member: "s1.eu", NoLeader: true}},
		"leader state":  {byState, "state leader", dboutput.Leadership{Member: host, Leader: host, IsLeader: true}},
		"other state":   {byState, "state pre-leader", dboutput.Leadership{Member: host}},
		"renamed state": {byState, "role leader", dboutput.Leadership{}},
		"unsafe ID":     {"rows: ., member: id, leader: id", `{"id": "--force"}`, dboutput.Leadership{}},
	} {
		query := decodeCommands(t, "hooks: {leadershipTransfer: {query: {argv: [a], timeout: 1s, "+test.query+
			"}}}").Hooks.LeadershipTransfer.Query
		got, err := dboutput.ReadLeadership(query, test.stdout, host, 0)
		assert.Check(t, got == test.want && (err != nil) == (test.want == dboutput.Leadership{}), "%s: %+v, %v", name, got, err)
	}
}

func TestKeyValueMatchesAnyGeneration(t *testing.T) {
	list := func(third string) string {
		return `[{"name":"s1.eu-0","up":true},{"name":"s2.us-1798316049","up":true},{"name":"` + third + `","up":true}]`
	}
	same := func(output string) [3]string { return [3]string{output, output, output} }
	runReplicaCases(t, `format: json, key: name, keyValue: "{pod}.{cluster}-{generation}", exact: true, mustBeTrue: [up]`,
		map[string]replicaCase{
			"different generations": {outputs: same(list("s3.ap-7")), healthy: true},
			"no generation":         {outputs: same(list("s3.ap-"))},
			"a replica twice":       {outputs: same(list("s2.us-7")), lastMayBeDown: true},
		})
}

func TestEveryYAMLSpellingMatchesJSONBoolean(t *testing.T) {
	t.Parallel()
	const follower = `{"leads": false, "stale": false}`
	runReplicaCases(t, "format: json, rows: ., exactlyOne: {leads: True}, mustBeOneOf: {stale: [FALSE]}", map[string]replicaCase{
		"Boolean":                {outputs: [3]string{`{"leads": true, "stale": false}`, follower, follower}, healthy: true},
		"the same text":          {outputs: [3]string{`{"leads": "True", "stale": false}`, follower, follower}, healthy: true},
		"text is case-sensitive": {outputs: [3]string{`{"leads": "true", "stale": false}`, follower, follower}},
		"the other Boolean":      {outputs: [3]string{`{"leads": true, "stale": true}`, follower, follower}},
	})
}
