package dbclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

func leaderHooks(t *testing.T, rules string) profiles.Hooks {
	t.Helper()
	d, err := profiles.Decode([]byte(`
name: db
model: quorum-group
hooks:
  leadershipTransfer: {query: {argv: [role], isLeader: {role: leader}}}
  healthCheck:
    tables:
      - {name: alive, runOn: leader, argv: [ping]}
      - {name: followers, runOn: leader, argv: [list], format: csv, key: pod, keyValue: "{pod}", mustBeTrue: [up], `+rules+`}
`), profiles.ConnectionOptions{})
	assert.NilError(t, errors.Join(append(d.Validate(), err)...))
	return d.Hooks
}

func TestLeaderTables(t *testing.T) {
	t.Parallel()
	const partial = "partial: true, rowCount: replicas-1"
	for name, c := range map[string]struct {
		rules string
		roles string // of db-0 to db-2: leader, follower or error
		rows  string // printed by a leader; empty if the command fails
		down  int    // the replica that is expected to be down, or -1
		want  string
	}{
		"healthy":                         {partial, "flf", "db-0,t db-2,t", -1, ""},
		"unhealthy follower":              {partial, "flf", "db-0,t db-2,f", -1, "db-2: up is"},
		"missing follower":                {partial, "flf", "db-0,t", -1, "returned 1 rows, expected 2"},
		"excused follower":                {partial, "flf", "db-0,t db-2,f", 2, ""},
		"no leader":                       {partial, "fff", "", -1, "no queried replica is the leader"},
		"failed query":                    {partial, "fle", "db-0,t db-2,t", -1, "db-2.eu: the leader query failed"},
		"excused query":                   {partial, "fle", "db-0,t", 2, ""},
		"excused query, no leader":        {partial, "ffe", "", 2, "no queried replica is the leader"},
		"two leaders":                     {partial, "llf", "db-2,t", -1, "returned 1 rows, expected 2"},
		"departing leader":                {partial, "flf", "db-0,t db-2,t", 1, ""},
		"departing leader fails":          {partial, "flf", "", 1, "failed with exit code 1"},
		"departing leader, bad follower":  {partial, "flf", "db-0,t db-2,f", 1, "db-2: up is"},
		"member list":                     {"exact: true", "flf", "db-0,t db-1,t db-2,t", -1, ""},
		"member list of departing leader": {"exact: true", "flf", "db-0,t db-1,t", 1, "db-2.eu is not yet in"},
	} {
		h, leaderQueries := leaderHooks(t, c.rules), 0
		client := Client{Sequential: true, Exec: func(_ context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
			role := map[byte]string{'l': "leader", 'f': "follower"}[c.roles[id.Ordinal]]
			if argv[0] == "role" {
				if leaderQueries++; role == "" {
					return dboutput.Output{}, errors.New("refused")
				}
				return dboutput.Output{Stdout: fmt.Sprintf(`{"role":%q}`, role)}, nil
			}
			assert.Check(t, role == "leader", "%s: %s ran in %s", name, argv[0], id)
			if c.rows == "" {
				return dboutput.Output{ExitCode: 1}, nil
			}
			return dboutput.Output{Stdout: "pod,up\n" + strings.ReplaceAll(c.rows, " ", "\n")}, nil
		}}
		var pods []Pod
		var hosts, down []string
		for n := range 3 {
			pods = append(pods, Pod{regions.ReplicaID{Cluster: "eu", Pool: "db", Ordinal: n}, fmt.Sprintf("db-%d.eu", n)})
			if n == c.down {
				down = append(down, pods[n].Host)
			} else {
				hosts = append(hosts, pods[n].Host)
			}
		}
		responses, _ := client.QueryHealth(t.Context(), *h.HealthCheck, h.LeadershipTransfer, "eu", pods)
		problems := dboutput.EvaluateHealthExcluding(*h.HealthCheck, 0, responses, hosts, down)
		found := slices.ContainsFunc(problems, func(p string) bool { return strings.Contains(p, c.want) })
		assert.Check(t, found == (c.want != ""), "%s: %q", name, problems)
		assert.Check(t, leaderQueries == 3, "%s: %d leader queries", name, leaderQueries)
	}
}

func TestFindLeader(t *testing.T) {
	t.Parallel()
	replica := func(cluster string) regions.ReplicaID { return regions.ReplicaID{Cluster: cluster, Pool: "db"} }
	delays := map[string]time.Duration{"slow-leader": time.Second, "unreachable": time.Hour}
	client := Client{Exec: func(_ context.Context, id regions.ReplicaID, _ []string) (dboutput.Output, error) {
		time.Sleep(delays[id.Cluster]) // like a connection upgrade, it ignores cancellation
		return dboutput.Output{Stdout: fmt.Sprintf(`{"role":%q}`, strings.TrimPrefix(id.Cluster, "slow-"))}, nil
	}}
	query := leaderHooks(t, "partial: true").LeadershipTransfer.Query
	for _, c := range []struct {
		clusters, suspect, want string
		took                    time.Duration
	}{
		{"unreachable follower slow-leader", "", "slow-leader", time.Second},
		{"leader slow-leader", "leader", "slow-leader", time.Second},
		{"leader unreachable", "leader", "leader", suspectWait},
		{"follower", "", "", 0},
		{"follower unreachable", "", "", 30 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			search := LeaderSearch{
				Query: query, Suspect: replica(c.suspect), HostOf: func(context.Context, regions.ReplicaID) string { return "host" },
			}
			for cluster := range strings.FieldsSeq(c.clusters) {
				search.Replicas = append(search.Replicas, replica(cluster))
			}
			began := time.Now()
			id, err := client.FindLeader(t.Context(), search)
			assert.Check(t, id.Cluster == c.want && errors.Is(err, ErrNoLeader) == (c.want == ""), "%+v: %s, %v", c, id, err)
			assert.Check(t, time.Since(began) == c.took, "%+v: took %s", c, time.Since(began))
			time.Sleep(time.Hour)
		})
	}
}
