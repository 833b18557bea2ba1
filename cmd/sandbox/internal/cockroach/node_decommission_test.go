package cockroach

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

func newTestReplica(n int) database.Replica {
	pod := fmt.Sprint("bank-", n)
	return database.Replica{
		Cluster: "use1", Namespace: "bank", Pod: pod, PodUID: pod + "-uid", VolumeID: pod + "-disk", Address: pod + ":26257",
		Seeds: []string{"join-0"},
	}
}

// newClientWithRunningNodes returns a client in pod bank-0 of an initialised database. Pod bank-N is node N+1.
func newClientWithRunningNodes(t *testing.T, nodes int) *Client {
	t.Helper()
	w := &database.Simulation{Settings: database.Settings{DeadAfter: 5 * time.Minute, DecommissionDuration: time.Minute}}
	for n := range nodes {
		w.StartNode(newTestReplica(n), testTime, testTime, newTestClusterID)
	}
	if err := w.InitCluster("bank-0-uid", testTime, newTestClusterID); err != nil {
		t.Fatal(err)
	}
	return &Client{Simulation: w, PodUID: "bank-0-uid", Now: testTime}
}

func (c *Client) runNodeCommand(args string) CommandResult {
	return c.Run(append(strings.Fields("node "+args), "--insecure", "--format=csv"))
}

// selectColumns returns the given columns of a command's CSV output, one string per row.
func selectColumns(t *testing.T, result CommandResult, columns ...string) []string {
	t.Helper()
	table, _, _ := strings.Cut(result.Stdout, "\n\n")
	rows, err := csv.NewReader(strings.NewReader(table)).ReadAll()
	if err != nil || len(rows) == 0 {
		t.Fatalf("no table in %+v: %v", result, err)
	}
	var out []string
	for _, row := range rows[1:] {
		var line []string
		for _, column := range columns {
			line = append(line, row[slices.Index(rows[0], column)])
		}
		out = append(out, strings.Join(line, " "))
	}
	return out
}

func assertRows(t *testing.T, got []string, rows ...string) {
	t.Helper()
	if !slices.Equal(got, rows) {
		t.Errorf("got %q, want %q", got, rows)
	}
}

func TestDecommissionCompletesWhenNoReplicasRemain(t *testing.T) {
	c := newClientWithRunningNodes(t, 5)
	status := func() []string {
		return selectColumns(t, c.runNodeCommand("status --decommission"), "gossiped_replicas", "membership", "is_live")[3:]
	}
	assertRows(t, selectColumns(t, c.runNodeCommand("decommission 4 5 --wait=none"), "replicas", "membership"), "52 decommissioning",
		"52 decommissioning")
	if c.Simulation.IsPodReady("bank-3-uid", c.Now) || !c.Simulation.IsPodReady("bank-2-uid", c.Now) {
		t.Error("expected exactly the decommissioning nodes to be unready")
	}
	c.Now = c.Now.Add(30 * time.Second)
	c.runNodeCommand("decommission 4 5 --wait=none")
	assertRows(t, status(), "26 decommissioning true", "26 decommissioning true")
	c.Now = c.Now.Add(time.Hour)
	assertRows(t, status(), "0 decommissioning true", "0 decommissioning true")
	for range 2 {
		if got := c.runNodeCommand("decommission 4 5 --wait=none"); got.ExitCode != 0 {
			t.Errorf("%+v", got)
		}
		assertRows(t, status(), "0 decommissioned false", "0 decommissioned false")
	}
	assertRows(t, selectColumns(t, c.runNodeCommand("status --ranges"), "id", "ranges_underreplicated"), "1 0", "2 0", "3 0")

	c.Simulation.StopNode("bank-4-uid", c.Now)
	c.Simulation.StartNode(newTestReplica(4), c.Now, c.Now, newTestClusterID)
	c.Simulation.JoinPendingNodes(c.Now)
	if c.Simulation.IsPodReady("bank-4-uid", c.Now) || c.runNodeCommand("ls --host=bank-4").ExitCode == 0 {
		t.Error("the disk of a decommissioned node rejoined")
	}
	c.Simulation.StopNode("bank-2-uid", c.Now)
	if !c.Simulation.IsPodReady("bank-0-uid", c.Now) {
		t.Error("two of three have no quorum: decommissioned nodes still count")
	}
}

func TestDecommissionPreChecks(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, voters      int
		down, decommission string
		code               int
	}{
		"three remain":     {nodes: 4, decommission: "4"},
		"two would remain": {nodes: 4, decommission: "3 4", code: 1},
		"one of the three remaining nodes is down": {nodes: 4, down: "bank-1-uid", decommission: "4", code: 1},
		"the decommissioning node is down":         {nodes: 4, down: "bank-3-uid", decommission: "4"},
		"five voters on three nodes":               {nodes: 5, voters: 5, decommission: "5"},
		"five voters and five nodes, one down":     {nodes: 6, voters: 5, down: "bank-1-uid", decommission: "6", code: 1},
		"an unknown node":                          {nodes: 4, decommission: "4 9", code: 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := newClientWithRunningNodes(t, test.nodes)
			c.Simulation.Databases[0].Voters = test.voters
			c.Simulation.StopNode(test.down, testTime)
			got := c.runNodeCommand("decommission --wait=none " + test.decommission)
			began := slices.Contains(selectColumns(t, c.runNodeCommand("status --decommission"), "membership"),
				database.MembershipDecommissioning)
			if got.ExitCode != test.code || began != (test.code == 0) {
				t.Errorf("began: %t, %+v", began, got)
			}
		})
	}
}

func TestRecommissionRejectsDecommissionedNode(t *testing.T) {
	c := newClientWithRunningNodes(t, 5)
	c.runNodeCommand("decommission 4 5 --wait=none")
	c.Now = c.Now.Add(time.Hour)
	c.runNodeCommand("decommission 5 --wait=none")
	assertRows(t, selectColumns(t, c.runNodeCommand("recommission 3 4"), "membership"), "active", "active")
	if !c.Simulation.IsPodReady("bank-3-uid", c.Now) {
		t.Error("the recommissioned node is not ready")
	}
	if got := c.runNodeCommand("recommission 5"); got.ExitCode != 1 {
		t.Errorf("%+v", got)
	}
}

// `node status` shows what each node gossips. The range metadata and the node status records remain accurate when a node is down.
func TestUnreachableNodeGossipsNoReplicas(t *testing.T) {
	c := newClientWithRunningNodes(t, 5)
	c.Simulation.StopNode("bank-3-uid", testTime)
	c.Simulation.StopNode("bank-4-uid", testTime)
	assertRows(t, selectColumns(t, c.runNodeCommand("decommission 4 --wait=none"), "replicas"), "52")
	assertRows(t, selectColumns(t, c.runNodeCommand("status 4 --decommission"), "address", "gossiped_replicas"), "bank-3:26257 0")
	c.Now = c.Now.Add(3 * time.Hour)
	c.runNodeCommand("decommission 4 --wait=none")
	assertRows(t, selectColumns(t, c.runNodeCommand("status --decommission"), "address", "gossiped_replicas", "membership")[3:],
		"NULL NULL decommissioned", "NULL NULL active")
	joined := c.Run([]string{"sql", "--insecure", "--format=csv", "--execute=SELECT * FROM crdb_internal.gossip_liveness AS l LEFT JOIN …"})
	assertRows(t, selectColumns(t, joined, "address", "is_live")[2:], "bank-2:26257 t", "NULL f", "bank-4:26257 f")
}
