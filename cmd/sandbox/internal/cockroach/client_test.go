package cockroach

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

var testTime = time.Date(2026, 1, 2, 3, 4, 5, 250_000_000, time.UTC)

const testClusterID = "11111111-2222-3333-4444-555555555555"

func newTestClusterID() string { return testClusterID }

// newThreeNodeSimulation returns a database with two running nodes and one stopped node.
func newThreeNodeSimulation(t *testing.T, initialised bool) *database.Simulation {
	t.Helper()
	w := &database.Simulation{Settings: database.Settings{UnderReplicatedFor: time.Second, DeadAfter: 5 * time.Minute}}
	for _, pod := range []string{"bank-0", "bank-1", "bank-2"} {
		w.StartNode(database.Replica{
			Cluster: "use1", Namespace: "bank", Pod: pod, PodUID: pod + "-uid", VolumeID: pod + "-disk", IP: "10.64.0.1",
			Address: pod + ".use1.bank.example.com:26257", Seeds: []string{"join-0"},
			Locality: "region=us-east1,zone=us-east1-b", Build: "v25.4.1",
		}, testTime.Add(-time.Minute), testTime.Add(-time.Minute), newTestClusterID)
	}
	if initialised {
		if err := w.InitCluster("bank-0-uid", testTime.Add(-time.Minute), newTestClusterID); err != nil {
			t.Fatal(err)
		}
	}
	w.StopNode("bank-2-uid", testTime.Add(-time.Second))
	return w
}

const cannotDialMessage = "ERROR: cannot dial server.\nIs the server running?\n" +
	"If the server is running, check --host client-side and --advertise server-side.\n\n"

func TestCommandOutputAndExitCodes(t *testing.T) {
	const host = "--host=bank-0.use1.bank.example.com"
	id := []string{"sql", "--insecure", host, "--format=csv", "--execute=SELECT crdb_internal.cluster_id()"}
	tests := map[string]struct {
		uninitialised bool
		args          []string
		want          CommandResult
	}{
		"init": {
			true,
			[]string{"init", "--insecure", host + ":26257"},
			CommandResult{Stdout: "Cluster successfully initialized\n"},
		},
		"init on localhost": {true, []string{"init", "--insecure"}, CommandResult{Stdout: "Cluster successfully initialized\n"}},
		"a second init": {
			false,
			[]string{"init", "--insecure", host},
			CommandResult{Stderr: "ERROR: cluster has already been initialized\nFailed running \"init\"\n", ExitCode: 1},
		},
		"a user and a database": {
			false,
			[]string{
				"sql", "--insecure", host,
				"--execute=CREATE USER shop; CREATE DATABASE shop; GRANT ALL ON DATABASE shop TO shop; SHOW USERS",
			},
			CommandResult{Stdout: "CREATE ROLE\nCREATE DATABASE\nGRANT\nusername\nadmin\nroot\nshop\n"},
		},
		"a user twice": {
			false,
			[]string{"sql", "--insecure", host, "--execute=CREATE USER root"},
			CommandResult{Stderr: "ERROR: a role/user named root already exists\nSQLSTATE: 42710\nFailed running \"sql\"\n", ExitCode: 1},
		},
		"an unknown host name": {
			true,
			[]string{"init", "--insecure", "--host", "nobody:1"},
			CommandResult{Stderr: cannotDialMessage + "dial tcp: lookup nobody: no such host\nFailed running \"init\"\n", ExitCode: 1},
		},
		"a node that is down": {
			false,
			[]string{"sql", "--insecure", "--host=bank-2.use1.bank.example.com", "-e", "SELECT 1"},
			CommandResult{
				Stderr: cannotDialMessage + "dial tcp bank-2.use1.bank.example.com:26257: connect: connection refused\n" +
					"Failed running \"sql\"\n",
				ExitCode: 1,
			},
		},
		"sql before init": {true, id, CommandResult{
			Stderr: cannotDialMessage + "failed to connect to `user=root database=`: 10.64.0.1:26257 " +
				"(bank-0.use1.bank.example.com): failed to receive message: timeout: context deadline exceeded\nFailed running \"sql\"\n",
			ExitCode: 1,
		}},
		"the cluster's id": {false, id, CommandResult{Stdout: "crdb_internal.cluster_id\n" + testClusterID + "\n"}},
		"an alias":         {false, []string{"sql", "--insecure", "-e", "select 1 as one;"}, CommandResult{Stdout: "one\n1\n"}},
		"by URL": {
			false, []string{
				"sql", "--url", "postgresql://root@10.64.0.1:26257/?sslmode=disable", "-e", "SELECT crdb_internal.node_id()",
			}, CommandResult{Stdout: "crdb_internal.node_id\n1\n"},
		},
		"node ls as a table": {
			false, []string{"node", "ls", "--insecure", "--format=table"}, CommandResult{Stdout: "  id \n-----\n  1  \n  2  \n  3  \n" +
				"(3 rows)\n"},
		},
		"an unsupported statement": {
			false,
			[]string{"sql", "--insecure", "-e", "SELECT 1; DROP TABLE x"},
			CommandResult{
				Stdout: "?column?\n1\n", Stderr: "ERROR: the sandbox's simulated database does not support this statement: DROP TABLE " +
					"x\nSQLSTATE: 0A000\nFailed running \"sql\"\n", ExitCode: 1,
			},
		},
		"without --insecure": {
			false,
			[]string{"node", "status", host},
			CommandResult{
				Stderr: "ERROR: problem using security settings: no certificates found; does certs dir exist?\nFailed running \"node " +
					"status\"\n", ExitCode: 1,
			},
		},
		"an unknown flag": {
			false,
			[]string{"init", "--nonsense"},
			CommandResult{Stderr: "ERROR: unknown flag: --nonsense\nFailed running \"init\"\n", ExitCode: 1},
		},
		"an unsupported command": {
			false,
			[]string{"debug", "zip", "--insecure"},
			CommandResult{
				Stderr: "ERROR: the sandbox's simulated database does not support the command \"debug zip --insecure\"\nFailed " +
					"running \"debug\"\n", ExitCode: 1,
			},
		},
		"no command": {
			false, nil, CommandResult{
				Stderr: "ERROR: the sandbox's simulated database does not support the command \"\"\nFailed running \"\"\n", ExitCode: 1,
			},
		},
		"an unsupported format": {
			false,
			[]string{"node", "ls", "--insecure", "--format=html"},
			CommandResult{
				Stderr: "ERROR: invalid argument \"html\" for \"--format\" flag: the sandbox supports csv, tsv and table\nFailed running " +
					"\"node ls\"\n", ExitCode: 1,
			},
		},
		"a node that does not exist": {
			false,
			[]string{"node", "status", "9", "--insecure"},
			CommandResult{Stderr: "ERROR: node 9 doesn't exist\nFailed running \"node status\"\n", ExitCode: 1},
		},
		"version": {false, []string{"version"}, CommandResult{Stdout: "Build Tag:        v25.4.1\nBuild Type:       simulated\n"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			client := &Client{
				Simulation: newThreeNodeSimulation(t, !test.uninitialised), PodUID: "bank-0-uid", Now: testTime,
				NewClusterID: newTestClusterID,
			}
			if got := client.Run(test.args); got != test.want {
				t.Errorf("got  %+v\nwant %+v", got, test.want)
			}
		})
	}
}

func TestNodeStatusListsEveryNodeOfEveryCluster(t *testing.T) {
	client := &Client{Simulation: newThreeNodeSimulation(t, true), PodUID: "bank-1-uid", Now: testTime, NewClusterID: newTestClusterID}
	got := client.Run([]string{"node", "status", "--ranges", "--format=csv", "--insecure", "--host=bank-0.use1.bank.example.com:26257"})
	want := `id,address,sql_address,build,started_at,updated_at,locality,is_available,is_live,replicas_leaders,replicas_leaseholders,ranges,ranges_unavailable,ranges_underreplicated
1,bank-0.use1.bank.example.com:26257,bank-0.use1.bank.example.com:26257,v25.4.1,2026-01-02 03:03:05.25 +0000 UTC,2026-01-02 03:04:05.25 +0000 UTC,"region=us-east1,zone=us-east1-b",true,true,17,17,52,0,3
2,bank-1.use1.bank.example.com:26257,bank-1.use1.bank.example.com:26257,v25.4.1,2026-01-02 03:03:05.25 +0000 UTC,2026-01-02 03:04:05.25 +0000 UTC,"region=us-east1,zone=us-east1-b",true,true,17,17,52,0,3
3,bank-2.use1.bank.example.com:26257,bank-2.use1.bank.example.com:26257,v25.4.1,2026-01-02 03:03:05.25 +0000 UTC,2026-01-02 03:04:04.25 +0000 UTC,"region=us-east1,zone=us-east1-b",false,false,0,0,52,0,0
`
	if got.Stdout != want || got.ExitCode != 0 {
		t.Errorf("code %d, stderr %q\n got %s\nwant %s", got.ExitCode, got.Stderr, got.Stdout, want)
	}
	all := client.Run([]string{"node", "status", "1", "--all", "--format=tsv", "--insecure"})
	if lines := strings.Split(strings.TrimSpace(all.Stdout), "\n"); len(lines) != 2 || strings.Count(lines[0], "\t") != 22 ||
		strings.Count(lines[1], "\t") != 22 {
		t.Errorf("--all of one node does not have 23 columns: %q", all.Stdout)
	}
}

func TestSQLTimesOutWithoutQuorum(t *testing.T) {
	w := newThreeNodeSimulation(t, true)
	w.StopNode("bank-1-uid", testTime)
	client := &Client{Simulation: w, PodUID: "bank-0-uid", Now: testTime, NewClusterID: newTestClusterID}
	if got := client.Run([]string{"node", "status", "--insecure"}); got.ExitCode != 1 || !strings.Contains(got.Stderr,
		"statement timeout") {
		t.Errorf("one of three nodes answered: %+v", got)
	}
}

func TestInitChangesStateButNodeListDoesNot(t *testing.T) {
	client := &Client{Simulation: newThreeNodeSimulation(t, false), PodUID: "bank-0-uid", Now: testTime, NewClusterID: newTestClusterID}
	if client.Run([]string{"node", "ls", "--insecure"}); client.Changed {
		t.Error("node ls changed the state")
	}
	if client.Run([]string{"init", "--insecure"}); !client.Changed {
		t.Error("init is not recorded as a change")
	}
}

// An upgrade is finalized automatically, or by a statement if auto-upgrade is disabled. The simulated licence requires telemetry for
// both.
func TestUpgradeFinalization(t *testing.T) {
	w := newThreeNodeSimulation(t, true)
	client := &Client{Simulation: w, PodUID: "bank-0-uid", Now: testTime, NewClusterID: newTestClusterID}
	run := func(statement string) CommandResult {
		return client.Run([]string{"sql", "--insecure", "--format=csv", "--execute=" + statement})
	}
	version := func() string { return strings.Fields(run("SHOW CLUSTER SETTING version").Stdout)[1] }
	upgrade := func(build string) {
		for _, d := range w.Databases {
			for _, m := range d.Members {
				m.Build = build
			}
		}
	}
	if got := version(); got != "25.4" {
		t.Fatalf("the data has version %s", got)
	}
	run("SET CLUSTER SETTING cluster.auto_upgrade.enabled = false")
	upgrade("v26.2.0")
	if got := version(); got != "25.4" {
		t.Errorf("upgraded to %s automatically", got)
	}
	run("SET CLUSTER SETTING cluster.preserve_downgrade_option = '25.4'")
	if got := run("SET CLUSTER SETTING version = '26.2'"); got.ExitCode == 0 {
		t.Error("finalized despite preserve_downgrade_option")
	}
	run("RESET CLUSTER SETTING cluster.preserve_downgrade_option")
	if got := run("SET CLUSTER SETTING version = '26.2'"); got.ExitCode != 0 || version() != "26.2" {
		t.Errorf("%+v, and it has version %s", got, version())
	}
	run("SET CLUSTER SETTING cluster.auto_upgrade.enabled = true")
	run("SET CLUSTER SETTING diagnostics.reporting.enabled = false")
	upgrade("v26.4.0")
	if got := version(); got != "26.2" {
		t.Errorf("upgraded to %s without telemetry", got)
	}
	run("SET CLUSTER SETTING diagnostics.reporting.enabled = true")
	if got := version(); got != "26.4" {
		t.Errorf("the version is still %s", got)
	}
}
