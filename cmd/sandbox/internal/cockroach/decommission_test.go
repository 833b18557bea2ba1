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

func replica(n int) database.Replica {
	pod := fmt.Sprint("bank-", n)
	return database.Replica{
		Cluster: "use1", Namespace: "bank", Pod: pod, PodUID: pod + "-uid", Disk: pod + "-disk", Address: pod + ":26257",
		Seeds: []string{"join-0"},
	}
}

// running returns a client in pod bank-0 of an initialised database. Pod bank-N is node N+1.
func running(t *testing.T, nodes int) *Client {
	t.Helper()
	w := &database.World{Settings: database.Settings{DeadAfter: 5 * time.Minute, HandOverFor: time.Minute}}
	for n := range nodes {
		w.Start(replica(n), now, now, newID)
	}
	if err := w.Init("bank-0-uid", now, newID); err != nil {
		t.Fatal(err)
	}
	return &Client{World: w, PodUID: "bank-0-uid", Now: now}
}

func (c *Client) node(words string) Result {
	return c.Run(append(strings.Fields("node "+words), "--insecure", "--format=csv"))
}

// cells returns the given columns of a command's CSV output, one string per row.
func cells(t *testing.T, printed Result, columns ...string) []string {
	t.Helper()
	table, _, _ := strings.Cut(printed.Stdout, "\n\n")
	rows, err := csv.NewReader(strings.NewReader(table)).ReadAll()
	if err != nil || len(rows) == 0 {
		t.Fatalf("no table in %+v: %v", printed, err)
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

func want(t *testing.T, got []string, rows ...string) {
	t.Helper()
	if !slices.Equal(got, rows) {
		t.Errorf("got %q, want %q", got, rows)
	}
}

func TestNodesLeaveOnceTheCommandFindsThemEmpty(t *testing.T) {
	c := running(t, 5)
	status := func() []string {
		return cells(t, c.node("status --decommission"), "gossiped_replicas", "membership", "is_live")[3:]
	}
	want(t, cells(t, c.node("decommission 4 5 --wait=none"), "replicas", "membership"), "52 decommissioning", "52 decommissioning")
	if c.World.Ready("bank-3-uid", c.Now) || !c.World.Ready("bank-2-uid", c.Now) {
		t.Error("expected exactly the decommissioning nodes to be unready")
	}
	c.Now = c.Now.Add(30 * time.Second)
	c.node("decommission 4 5 --wait=none")
	want(t, status(), "26 decommissioning true", "26 decommissioning true")
	c.Now = c.Now.Add(time.Hour)
	want(t, status(), "0 decommissioning true", "0 decommissioning true")
	for range 2 {
		if got := c.node("decommission 4 5 --wait=none"); got.Code != 0 {
			t.Errorf("%+v", got)
		}
		want(t, status(), "0 decommissioned false", "0 decommissioned false")
	}
	want(t, cells(t, c.node("status --ranges"), "id", "ranges_underreplicated"), "1 0", "2 0", "3 0")

	c.World.Stop("bank-4-uid", c.Now)
	c.World.Start(replica(4), c.Now, c.Now, newID)
	c.World.Settle(c.Now)
	if c.World.Ready("bank-4-uid", c.Now) || c.node("ls --host=bank-4").Code == 0 {
		t.Error("the disk of a decommissioned node rejoined")
	}
	c.World.Stop("bank-2-uid", c.Now)
	if !c.World.Ready("bank-0-uid", c.Now) {
		t.Error("two of three have no quorum: decommissioned nodes still count")
	}
}

func TestChecksBeforeADecommission(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, voters int
		down, leave   string
		code          int
	}{
		"three remain":     {nodes: 4, leave: "4"},
		"two would remain": {nodes: 4, leave: "3 4", code: 1},
		"one of the three remaining nodes is down": {nodes: 4, down: "bank-1-uid", leave: "4", code: 1},
		"the decommissioning node is down":         {nodes: 4, down: "bank-3-uid", leave: "4"},
		"five voters on three nodes":               {nodes: 5, voters: 5, leave: "5"},
		"five voters and five nodes, one down":     {nodes: 6, voters: 5, down: "bank-1-uid", leave: "6", code: 1},
		"an unknown node":                          {nodes: 4, leave: "4 9", code: 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := running(t, test.nodes)
			c.World.Databases[0].Voters = test.voters
			c.World.Stop(test.down, now)
			got := c.node("decommission --wait=none " + test.leave)
			began := slices.Contains(cells(t, c.node("status --decommission"), "membership"), database.Decommissioning)
			if got.Code != test.code || began != (test.code == 0) {
				t.Errorf("began: %t, %+v", began, got)
			}
		})
	}
}

func TestOnlyANodeThatIsStillLeavingIsRecommissioned(t *testing.T) {
	c := running(t, 5)
	c.node("decommission 4 5 --wait=none")
	c.Now = c.Now.Add(time.Hour)
	c.node("decommission 5 --wait=none")
	want(t, cells(t, c.node("recommission 3 4"), "membership"), "active", "active")
	if !c.World.Ready("bank-3-uid", c.Now) {
		t.Error("the recommissioned node is not ready")
	}
	if got := c.node("recommission 5"); got.Code != 1 {
		t.Errorf("%+v", got)
	}
}

// `node status` shows what each node gossips. The range metadata and the node status records remain accurate when a node is down.
func TestASilentNodeTellsNothingOfItself(t *testing.T) {
	c := running(t, 5)
	c.World.Stop("bank-3-uid", now)
	c.World.Stop("bank-4-uid", now)
	want(t, cells(t, c.node("decommission 4 --wait=none"), "replicas"), "52")
	want(t, cells(t, c.node("status 4 --decommission"), "address", "gossiped_replicas"), "bank-3:26257 0")
	c.Now = c.Now.Add(3 * time.Hour)
	c.node("decommission 4 --wait=none")
	want(t, cells(t, c.node("status --decommission"), "address", "gossiped_replicas", "membership")[3:],
		"NULL NULL decommissioned", "NULL NULL active")
	joined := c.Run([]string{"sql", "--insecure", "--format=csv", "--execute=SELECT * FROM crdb_internal.gossip_liveness AS l LEFT JOIN …"})
	want(t, cells(t, joined, "address", "is_live")[2:], "bank-2:26257 t", "NULL f", "bank-4:26257 f")
}
