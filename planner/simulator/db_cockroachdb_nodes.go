package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// decommissionState controls how decommissioning nodes move their range replicas to other nodes.
type decommissionState struct {
	moveDuration time.Duration // defaults to options.catchUpTime
	stalled      bool          // no range replica can move, for a decommission or to rebalance
	movedUntil   time.Time     // progress is counted up to this time
	diskUsage    float64       // the used fraction of every disk; 0 means 10%

	requiredRegion string            // a zone configuration requires a replica in this region
	noPrechecks    bool              // the version has no pre-flight checks
	drainHangs     bool              // the command times out while it drains the nodes, before it marks them as decommissioned
	dropsAddresses bool              // a node that is dead for longer than gossipTTL is listed without its address
	drained        map[uint64]string // the UID of the pod in which each node has started draining
}

const (
	// rangeReplicasPerNode is the number of range replicas on a node.
	rangeReplicasPerNode = 1000
	// gossipTTL is how long other nodes keep gossiping about a dead node (pkg/gossip, NodeDescriptorTTL).
	gossipTTL = 2 * time.Hour
)

// assignNodeID gives an empty volume the next node ID.
func (d *fakeCockroachDB) assignNodeID(p *fakePod) {
	if p.dataVolume.member == nil {
		e := &databaseMember{id: uint64(len(d.members) + 1), replica: p.id, started: true, changedAt: d.sim.now()}
		e.bindToVolume(p.dataVolume)
		d.members = append(d.members, e)
	}
}

// startProcess crashes a new node that cannot reach the others or be reached by them: each checks the ID of the node that responds
// (pkg/rpc, HeartbeatService.Ping).
func (d *fakeCockroachDB) startProcess(p *fakePod) (waiting string) {
	if _, unreachable := d.sim.network.findUnreachablePeer(p.id, d.sim.network.advertisedHost(p.id)); unreachable &&
		p.dataVolume.member == nil {
		return reasonCrashLoop
	}
	command := d.sim.network.startupConfigOf(p).Command
	_, locality := command.FlagValue([]string{"--locality"})
	if _, file := command.FlagValue([]string{"--locality-file"}); file && locality { // the flags are mutually exclusive
		return reasonCrashLoop
	}
	return d.genericDatabase.startProcess(p)
}

// finishStartup lets a decommissioning node participate without being ready (cockroachlabs.com, "Node Shutdown").
func (d *fakeCockroachDB) finishStartup(p *fakePod) (ready bool) {
	d.assignNodeID(p)
	p.dataVolume.member.peerHost = d.sim.network.advertisedHost(p.id)
	d.sim.checkPeersResolve(p.id, p.dataVolume.member.peerHost)
	unready := p.dataVolume.member.decommissioning || d.isDraining(p.dataVolume.member)
	if unready {
		d.onReplicaUp(p.id)
	}
	return !unready && !p.dataVolume.member.removed
}

// checkVolumeDiscard checks that a node's volume is discarded only while the other nodes have their data.
func (d *fakeCockroachDB) checkVolumeDiscard(e *databaseMember) {
	for id, m := range d.replicaStatuses {
		if m.dataLost && id != e.replica && e.volume.isIntact() {
			d.sim.reportViolation("the volume of %s was discarded before the data of %s was fully re-replicated: an acknowledged write "+
				"could be "+
				"lost", e.replica, id)
		}
	}
}

// advanceDecommissions moves range replicas off decommissioning nodes, up to the current time.
func (d *fakeCockroachDB) advanceDecommissions() {
	elapsed := d.sim.since(d.movedUntil)
	d.movedUntil = d.sim.now()
	if elapsed == 0 || d.stalled || !d.sim.hasQuorum() {
		return
	}
	for _, e := range d.members {
		if e.decommissioning {
			e.movedFor += elapsed
		}
	}
}

func (d *fakeCockroachDB) rangeReplicaCount(e *databaseMember) int {
	duration := d.moveDuration
	if duration == 0 {
		duration = d.sim.opts.catchUpTime
	}
	if e.movedFor >= duration || d.isDraining(e) {
		return 0
	}
	return rangeReplicasPerNode - int(rangeReplicasPerNode*e.movedFor/duration)
}

// parseNodeArgs returns the nodes that a command names, and false if one of them never existed.
func (d *fakeCockroachDB) parseNodeArgs(argv []string) (databaseMembers, bool) {
	var out databaseMembers
	for _, arg := range argv {
		if id, err := strconv.ParseUint(arg, 10, 64); err == nil {
			out = append(out, d.members.byID(id))
		}
	}
	return out, len(out) > 0 && !slices.Contains(out, nil)
}

// affectedCluster returns the cluster of the first node that a command names, since the command can run on any node.
func (d *fakeCockroachDB) affectedCluster(queried regions.ReplicaID, argv []string) string {
	if nodes, known := d.parseNodeArgs(argv); known && argv[1] == "node" {
		return nodes[0].replica.Cluster
	}
	return d.genericDatabase.affectedCluster(queried, argv)
}

// decommissionNodes simulates `node decommission --wait=none`: it marks the nodes as decommissioning, and as decommissioned once none has a
// range replica left (pkg/cli/node.go, runDecommissionNodeImpl).
func (d *fakeCockroachDB) decommissionNodes(nodes databaseMembers) rollout.ExecResult {
	nodes = nodes.currentMembers()
	for _, e := range nodes {
		if p := d.runningPodOf(e); p != nil && !e.decommissioning {
			d.sim.logf("%s is leaving", e.replica)
			p.markUnready()
		}
		e.decommissioning = true
	}
	d.cachedStatus = nodeStatusReport{}
	var out strings.Builder
	out.WriteString("id,is_live,replicas,is_decommissioning,membership,is_draining\n")
	for _, e := range nodes {
		fmt.Fprintf(&out, "%d,%t,%d,true,decommissioning,false\n", e.id, d.isMemberLive(e), d.rangeReplicaCount(e))
	}
	if nodes.countCurrent(func(e *databaseMember) bool { return d.rangeReplicaCount(e) > 0 }) == 0 {
		if d.drainHangs {
			d.drainNodes(nodes)
			return timeoutResult()
		}
		for _, e := range nodes {
			d.removeFromMembership(e)
		}
	}
	return rollout.ExecResult{Stdout: out.String()}
}

// recommissionNodes cancels a decommission that has not finished.
func (d *fakeCockroachDB) recommissionNodes(nodes databaseMembers) rollout.ExecResult {
	if len(nodes.currentMembers()) < len(nodes) {
		return rollout.ExecResult{Stderr: "ERROR: can only recommission a decommissioning node; found to be decommissioned", ExitCode: 1}
	}
	for _, e := range nodes {
		d.sim.logf("%s stays", e.replica)
		e.decommissioning, e.movedFor = false, 0
		if p := d.runningPodOf(e); p != nil {
			p.scheduleReadinessProbe()
		}
	}
	return rollout.ExecResult{Stdout: "id\tis_live\treplicas\tis_decommissioning\tmembership\tis_draining\n"}
}

func (d *fakeCockroachDB) lastAdvertisedHosts() func(regions.ReplicaID) string {
	last := map[regions.ReplicaID]string{}
	for _, e := range d.members {
		last[e.replica] = e.peerHost
	}
	return func(id regions.ReplicaID) string { return last[id] }
}

// formatMembership lists all nodes. Replica counts come from gossip, so a dead node appears to have none. Its address is listed until it is
// decommissioned.
func (d *fakeCockroachDB) formatMembership() string {
	d.advanceDecommissions()
	var out strings.Builder
	out.WriteString("id,address,is_live,gossiped_replicas,membership\n")
	host := d.lastAdvertisedHosts()
	for _, e := range d.members {
		address, live, replicas, state := host(e.replica)+":26257", d.isMemberLive(e), "0", "active"
		switch {
		case live:
			replicas = strconv.Itoa(d.rangeReplicaCount(e))
		case e.removed, d.dropsAddresses && d.sim.since(e.changedAt) > gossipTTL:
			address, replicas = "NULL", "NULL"
		case d.sim.since(e.changedAt) > gossipTTL:
			replicas = "NULL"
		}
		if e.decommissioning {
			state = "decommissioning"
		} else if e.removed {
			state = "decommissioned"
		}
		fmt.Fprintf(&out, "%d,%s,%t,%s,%s\n", e.id, address, live, replicas, state)
	}
	return out.String()
}

func (d *fakeCockroachDB) formatStoreUsage() string {
	const capacity = 100e9
	used := capacity / 10
	if d.diskUsage > 0 {
		used = capacity * d.diskUsage
	}
	var out strings.Builder
	out.WriteString("address,capacity,available,used,busy\n")
	host := d.lastAdvertisedHosts()
	for _, e := range d.members {
		if d.isMemberLive(e) {
			fmt.Fprintf(&out, "%s:26257,%.0f,%.0f,%.0f,0.1\n", host(e.replica), capacity, capacity-used, used)
		}
	}
	return out.String()
}
