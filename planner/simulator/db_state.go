package simulator

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// databaseState is the state that all simulated databases share: one database across all clusters, stored on the replicas' volumes.
type databaseState struct {
	sim             *Simulator
	id              string // the database's own cluster ID
	initialised     bool
	initCount       int
	versions        dataVersions
	replicaStatuses map[regions.ReplicaID]*replicaStatus
	members         databaseMembers   // empty for a database without member IDs
	destroyed       bool              // a run has deleted some of its volumes
	dnsRecords      map[string]string // name → address
	staleDNS        staleDNSServer
	execDenied      map[regions.ReplicaID]bool // replicas in which exec fails
	partitioned     map[regions.ReplicaID]bool // ready replicas that no other member can reach
	// groups are the replication groups of a database without range rules. laggingInGroups lag there, unseen by the health check.
	groups          [][]int
	laggingInGroups map[regions.ReplicaID]bool
	judgedVoters
}

// replicaStatus is the database's view of one replica.
type replicaStatus struct {
	up               bool
	member           *databaseMember // as which it last came up
	version          string          // the minor version with which it last came up
	dataLost         bool            // it lost its volume and has not been re-replicated yet
	underReplication []timeInterval
}

// timeInterval is open-ended while to is zero.
type timeInterval struct{ from, to time.Time }

// metricsLag is the maximum age of the metrics that a database reports about its members.
const metricsLag = 10 * time.Second

// underReplicatingAt returns the replicas that caused ranges to be under-replicated at a given time.
func (d *databaseState) underReplicatingAt(at time.Time) []regions.ReplicaID {
	var out []regions.ReplicaID
	for id, m := range d.replicaStatuses {
		if slices.ContainsFunc(m.underReplication, func(t timeInterval) bool {
			return !at.Before(t.from) && (t.to.IsZero() || at.Before(t.to))
		}) {
			out = append(out, id)
		}
	}
	return out
}

func (d *databaseState) countUpReplicas() int {
	n := 0
	for _, m := range d.replicaStatuses {
		if m.up {
			n++
		}
	}
	return n
}

// upReplicas returns the topology's replicas first, in its order.
func (d *databaseState) upReplicas() []regions.ReplicaID {
	var out, others []regions.ReplicaID
	for _, r := range d.sim.topology.Replicas() {
		if m := d.replicaStatuses[r.ID]; m != nil && m.up {
			out = append(out, r.ID)
		}
	}
	if len(out) == d.countUpReplicas() {
		return out
	}
	for id, m := range d.replicaStatuses {
		if m.up && !slices.Contains(out, id) {
			others = append(others, id)
		}
	}
	slices.SortFunc(others, regions.ReplicaID.Compare)
	return append(out, others...)
}

// reachableReplicas returns the replicas that are up and not partitioned.
func (d *databaseState) reachableReplicas() []regions.ReplicaID {
	return slices.DeleteFunc(d.upReplicas(), func(id regions.ReplicaID) bool { return d.partitioned[id] || d.sim.network.isCutOff(id) })
}

// networkFaultOf returns what a drill blocks a replica from reaching.
func (d *databaseState) networkFaultOf(id regions.ReplicaID) planner.Fault {
	if failure := d.sim.clusters[id.Cluster].drillFault; failure != nil {
		return failure.blocked
	}
	return ""
}

// canConnect reports whether a command in a replica can connect to its cluster's API server, if it names that, or else to a replica in
// another region.
func (d *databaseState) canConnect(id regions.ReplicaID, argv []string) bool {
	if strings.Contains(strings.Join(argv, " "), "kubernetes.default.svc") {
		return d.networkFaultOf(id) != planner.FaultAPI
	}
	failure := d.sim.clusters[id.Cluster].drillFault
	return failure == nil || !slices.Contains(failure.partitioned, id)
}

func (d *databaseState) initialiseDatabase(id regions.ReplicaID) {
	d.initCount++
	d.initialised = true
	d.sim.logf("initialised in %s", id)
	if d.initCount > 1 {
		d.sim.reportViolation("the database was initialised %d times", d.initCount)
	}
	for _, r := range d.sim.topology.MemberReplicas() {
		c := d.sim.clusters[r.ID.Cluster]
		p := c.pods[r.ID.Pod()]
		if p != nil && p.terminating && d.sim.since(p.manuallyDeletedAt) <= 3*maxRequestLatency {
			continue // deleted while the command was in flight, which a run cannot know
		}
		if p == nil || p.phase != "Running" || p.terminating {
			d.sim.reportViolation("the database was initialised while %s was not running", r.ID)
			continue
		}
		if d.dnsRecords[p.dnsName()] != p.ip {
			d.sim.reportViolation("the database was initialised while %s had no DNS record", r.ID)
		}
	}
	for _, name := range d.sim.clusterNames() {
		for _, p := range d.sim.clusters[name].sortedPods() {
			if p.phase == "Running" && p.waiting == "" {
				p.scheduleReadinessProbe()
			}
		}
	}
}

func timeoutResult() rollout.ExecResult {
	return rollout.ExecResult{Stderr: "Error: context deadline exceeded", ExitCode: 1}
}
