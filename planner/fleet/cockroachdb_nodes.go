package fleet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// decommissions controls how decommissioning nodes move their range replicas to other nodes.
type decommissions struct {
	moving  time.Duration // defaults to options.catchUpTime
	stalled bool          // no range replica can move
	counted time.Time     // progress is counted up to this time
	filled  float64       // the used fraction of every disk; 0 means 10%

	requiredRegion string            // a zone configuration requires a replica in this region
	withoutChecks  bool              // the version has no pre-flight checks
	drainHangs     bool              // the command times out while it drains the nodes, before it marks them as decommissioned
	drained        map[uint64]string // the UID of the pod in which each node has started draining
}

const (
	// copies is the number of range replicas on a node.
	copies = 1000
	// remembered is how long other nodes keep gossiping about a dead node (pkg/gossip, NodeDescriptorTTL).
	remembered = 2 * time.Hour
)

// enrol gives an empty volume the next node ID.
func (d *cockroachDB) enrol(p *pod) {
	if p.disk.data == nil {
		e := &entry{id: uint64(len(d.roll) + 1), replica: p.id, reported: true, since: d.now()}
		e.take(p.disk)
		d.roll = append(d.roll, e)
	}
}

// admits crashes a new node that cannot reach the others or be reached by them: each checks the ID of the node that responds (pkg/rpc,
// HeartbeatService.Ping).
func (d *cockroachDB) admits(p *pod) (waiting string) {
	if _, misled := d.network.misled(p.id, d.network.hostOf(p.id)); misled && p.disk.data == nil {
		return crashLoop
	}
	command := d.network.startOf(p).Command
	_, locality := command.Value([]string{"--locality"})
	if _, file := command.Value([]string{"--locality-file"}); file && locality { // the flags are mutually exclusive
		return crashLoop
	}
	return d.generic.admits(p)
}

// begins lets a decommissioning node participate without being ready (cockroachlabs.com, "Node Shutdown").
func (d *cockroachDB) begins(p *pod) (ready bool) {
	d.enrol(p)
	p.disk.data.host = d.network.hostOf(p.id)
	d.checkFound(p.id, p.disk.data.host)
	unready := p.disk.data.leaving || d.isDraining(p.disk.data)
	if unready {
		d.joined(p.id)
	}
	return !unready && !p.disk.data.gone
}

// checkGivenUp checks that a node's volume is discarded only while the other nodes have their data.
func (d *cockroachDB) checkGivenUp(e *entry) {
	for id, m := range d.members {
		if m.emptied && id != e.replica && e.disk.whole() {
			d.violation("the volume of %s was discarded before the data of %s was fully re-replicated: an acknowledged write could be "+
				"lost", e.replica, id)
		}
	}
}

// move moves range replicas off decommissioning nodes, up to the current time.
func (d *cockroachDB) move() {
	passed := d.since(d.counted)
	d.counted = d.now()
	if d.stalled || !d.mostRun() {
		return
	}
	for _, e := range d.roll {
		if e.leaving {
			e.handed += passed
		}
	}
}

func (d *cockroachDB) holds(e *entry) int {
	takes := d.moving
	if takes == 0 {
		takes = d.opts.rebuild
	}
	if e.handed >= takes || d.isDraining(e) {
		return 0
	}
	return copies - int(copies*e.handed/takes)
}

// nodesOf returns the nodes that a command names, and false if one of them never existed.
func (d *cockroachDB) nodesOf(argv []string) (roll, bool) {
	var out roll
	for _, arg := range argv {
		if id, err := strconv.ParseUint(arg, 10, 64); err == nil {
			out = append(out, d.roll.numbered(id))
		}
	}
	return out, len(out) > 0 && !slices.Contains(out, nil)
}

// concerned returns the cluster of the first node that a command names, since the command can run on any node.
func (d *cockroachDB) concerned(asked regions.ReplicaID, argv []string) string {
	if named, known := d.nodesOf(argv); known && argv[1] == "node" {
		return named[0].replica.Cluster
	}
	return d.generic.concerned(asked, argv)
}

// decommission simulates `node decommission --wait=none`: it marks the nodes as decommissioning, and as decommissioned once none has a
// range replica left (pkg/cli/node.go, runDecommissionNodeImpl).
func (d *cockroachDB) decommission(named roll) rollout.ExecResult {
	named = named.present()
	for _, e := range named {
		if p := d.podOf(e); p != nil && !e.leaving {
			d.logf("%s is leaving", e.replica)
			p.unready()
		}
		e.leaving = true
	}
	d.told = figures{}
	var out strings.Builder
	out.WriteString("id,is_live,replicas,is_decommissioning,membership,is_draining\n")
	for _, e := range named {
		fmt.Fprintf(&out, "%d,%t,%d,true,decommissioning,false\n", e.id, d.lives(e), d.holds(e))
	}
	if named.count(func(e *entry) bool { return d.holds(e) > 0 }) == 0 {
		if d.drainHangs {
			d.drain(named)
			return timedOut()
		}
		for _, e := range named {
			d.expel(e)
		}
	}
	return rollout.ExecResult{Stdout: out.String()}
}

// recommission cancels a decommission that has not finished.
func (d *cockroachDB) recommission(named roll) rollout.ExecResult {
	if len(named.present()) < len(named) {
		return rollout.ExecResult{Stderr: "ERROR: can only recommission a decommissioning node; found to be decommissioned", ExitCode: 1}
	}
	for _, e := range named {
		d.logf("%s stays", e.replica)
		e.leaving, e.handed = false, 0
		if p := d.podOf(e); p != nil {
			p.becomeReady()
		}
	}
	return rollout.ExecResult{Stdout: "id\tis_live\treplicas\tis_decommissioning\tmembership\tis_draining\n"}
}

func (d *cockroachDB) hosts() func(regions.ReplicaID) string {
	last := map[regions.ReplicaID]string{}
	for _, e := range d.roll {
		last[e.replica] = e.host
	}
	return func(id regions.ReplicaID) string { return last[id] }
}

// membership lists all nodes. Replica counts come from gossip, so a dead node appears to have none. Its address is listed until it is
// decommissioned.
func (d *cockroachDB) membership() string {
	d.move()
	var out strings.Builder
	out.WriteString("id,address,is_live,gossiped_replicas,membership\n")
	host := d.hosts()
	for _, e := range d.roll {
		address, live, holds, state := host(e.replica)+":26257", d.lives(e), "0", "active"
		switch {
		case live:
			holds = strconv.Itoa(d.holds(e))
		case e.gone:
			address, holds = "NULL", "NULL"
		case d.since(e.since) > remembered:
			holds = "NULL"
		}
		if e.leaving {
			state = "decommissioning"
		} else if e.gone {
			state = "decommissioned"
		}
		fmt.Fprintf(&out, "%d,%s,%t,%s,%s\n", e.id, address, live, holds, state)
	}
	return out.String()
}

func (d *cockroachDB) stores() string {
	const capacity = 100e9
	used := capacity / 10
	if d.filled > 0 {
		used = capacity * d.filled
	}
	var out strings.Builder
	out.WriteString("address,capacity,available,used,busy\n")
	host := d.hosts()
	for _, e := range d.roll {
		if d.lives(e) {
			fmt.Fprintf(&out, "%s:26257,%.0f,%.0f,%.0f,0.1\n", host(e.replica), capacity, capacity-used, used)
		}
	}
	return out.String()
}
