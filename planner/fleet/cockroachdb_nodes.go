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

// decommissions is how nodes that leave hand their copies to the others.
type decommissions struct {
	moving  time.Duration // how long that takes; 0: as long as it takes to catch up
	stalled bool          // no copy finds another place
	counted time.Time     // until when the copies have moved
	filled  float64       // the part of every disk that is used; 0: a tenth

	requiredRegion string            // a zone configuration requires a replica in this region
	withoutChecks  bool              // the version has no pre-flight checks
	drainHangs     bool              // the command times out while it drains the nodes, before it marks them as decommissioned
	drained        map[uint64]string // the UID of the pod in which each node has started draining
}

const (
	// copies is how many copies of ranges a node has.
	copies = 1000
	// remembered is how long the others pass on what a dead node has told them (pkg/gossip, NodeDescriptorTTL).
	remembered = 2 * time.Hour
)

// enrol gives an empty disk the next node ID.
func (d *cockroachDB) enrol(p *pod) {
	if p.disk.data == nil {
		e := &entry{id: uint64(len(d.roll) + 1), replica: p.id, reported: true, since: d.now()}
		e.take(p.disk)
		d.roll = append(d.roll, e)
	}
}

// admits ends a new node that does not find the others, or that they do not find: each checks the ID of the node that answers (pkg/rpc,
// HeartbeatService.Ping).
func (d *cockroachDB) admits(p *pod) (waiting string) {
	if _, misled := d.network.misled(p.id, d.network.hostOf(p.id)); misled && p.disk.data == nil {
		return crashLoop
	}
	command := d.network.startOf(p).Command
	_, locality := command.Value([]string{"--locality"})
	if _, file := command.Value([]string{"--locality-file"}); file && locality { // they are alternatives
		return crashLoop
	}
	return d.generic.admits(p)
}

// begins lets a node that is leaving take part without being ready (cockroachlabs.com, "Node Shutdown").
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

// checkGivenUp checks that the disk of a node is given up only while the others have their data.
func (d *cockroachDB) checkGivenUp(e *entry) {
	for id, m := range d.members {
		if m.emptied && id != e.replica && e.disk.whole() {
			d.violation("the volume of %s was discarded before the data of %s was fully re-replicated: an acknowledged write could be "+
				"lost", e.replica, id)
		}
	}
}

// move lets the copies of leaving nodes move until now.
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

// holds is how many copies a node has.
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

// nodesOf returns the nodes that a command names; false if it names one that there never was.
func (d *cockroachDB) nodesOf(argv []string) (roll, bool) {
	var out roll
	for _, arg := range argv {
		if id, err := strconv.ParseUint(arg, 10, 64); err == nil {
			out = append(out, d.roll.numbered(id))
		}
	}
	return out, len(out) > 0 && !slices.Contains(out, nil)
}

// concerned returns the cluster of the first node that a command names: any node can be told of another one.
func (d *cockroachDB) concerned(asked regions.ReplicaID, argv []string) string {
	if named, known := d.nodesOf(argv); known && argv[1] == "node" {
		return named[0].replica.Cluster
	}
	return d.generic.concerned(asked, argv)
}

// decommission plays `node decommission --wait=none`: it marks nodes as leaving, and as gone once none of them has a copy left
// (pkg/cli/node.go, runDecommissionNodeImpl).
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

// recommission takes back what decommission began, unless it has ended.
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

// hosts returns the names that replicas advertised as they last started.
func (d *cockroachDB) hosts() func(regions.ReplicaID) string {
	last := map[regions.ReplicaID]string{}
	for _, e := range d.roll {
		last[e.replica] = e.host
	}
	return func(id regions.ReplicaID) string { return last[id] }
}

// membership lists all nodes. The copies are what a node itself has told the others lately: a dead one seems to have none. Its address
// is on record until it is decommissioned.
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

// stores prints how full the disks of the nodes are.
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
