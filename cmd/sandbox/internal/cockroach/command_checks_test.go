package cockroach

import (
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

func TestClusterNameIsVerified(t *testing.T) {
	for flags, code := range map[string]int{
		"": 1, "--cluster-name=other": 1, "--disable-cluster-name-verification": 1,
		"--cluster-name=bank": 0, "--cluster-name=other --disable-cluster-name-verification": 0,
	} {
		c := newClientWithRunningNodes(t, 4)
		for _, m := range c.Simulation.Databases[0].Members {
			m.ClusterName = "bank"
		}
		for _, command := range []string{"decommission 4 --wait=none ", "recommission 4 ", "drain 4 "} {
			if got := c.runNodeCommand(command + flags); got.ExitCode != code {
				t.Errorf("%s%s: %+v", command, flags, got)
			}
		}
	}
}

func TestDecommissionDryRunAndSkippedChecks(t *testing.T) {
	c := newClientWithRunningNodes(t, 4)
	membership := func() []string { return selectColumns(t, c.runNodeCommand("status 4 --decommission"), "membership") }
	if got := c.runNodeCommand("decommission 4 --dry-run"); got.ExitCode != 0 {
		t.Errorf("%+v", got)
	}
	assertRows(t, membership(), database.MembershipActive)
	c.Run([]string{"sql", "--insecure", `--execute=ALTER RANGE default CONFIGURE ZONE USING constraints = '{"+region=mars": 1}'`})
	if got := c.runNodeCommand("decommission 4 --dry-run"); got.ExitCode != 1 {
		t.Errorf("%+v", got)
	}
	for range 2 { // the constraint still keeps the node from finishing
		if got := c.runNodeCommand("decommission 4 --wait=none --checks=skip"); got.ExitCode != 0 {
			t.Errorf("%+v", got)
		}
		c.Now = c.Now.Add(time.Hour)
	}
	assertRows(t, membership(), database.MembershipDecommissioning)
}

func TestDrainedNodeNeedsRestart(t *testing.T) {
	c := newClientWithRunningNodes(t, 4)
	c.runNodeCommand("decommission 4 --wait=none")
	c.Now = c.Now.Add(time.Hour)
	c.runNodeCommand("drain 4")
	assertRows(t, selectColumns(t, c.runNodeCommand("recommission 4"), "replicas", "membership", "is_draining"), "0 active true")
	if c.Simulation.IsPodReady("bank-3-uid", c.Now) {
		t.Error("a draining node is ready")
	}
	c.Simulation.StopNode("bank-3-uid", c.Now)
	c.Simulation.StartNode(newTestReplica(3), c.Now, c.Now, newTestClusterID)
	if !c.Simulation.IsPodReady("bank-3-uid", c.Now) {
		t.Error("the node is unready after its restart")
	}
}

func TestQueriesNeedAnotherDatabaseAfterDefaultDBIsDropped(t *testing.T) {
	c := newClientWithRunningNodes(t, 3)
	c.Run([]string{"sql", "--insecure", "--execute=DROP DATABASE defaultdb"})
	for path, code := range map[string]int{"/": 1, "/system": 0} {
		url := "--url=postgresql://root@localhost" + path + "?sslmode=disable"
		got := c.Run([]string{"sql", url, "-e", "SELECT crdb_internal.node_id()"})
		if got.ExitCode != code {
			t.Errorf("%s: %+v", path, got)
		}
	}
}
