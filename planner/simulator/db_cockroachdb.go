package simulator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// fakeCockroachDB simulates CockroachDB, which replicates ranges and is initialised by a command. Its metrics are recomputed every ten
// seconds, so they lag.
type fakeCockroachDB struct {
	genericDatabase
	foreignCluster string // a cluster whose replicas belong to another database
	cachedStatus   nodeStatusReport
	clusterSettings
	decommissionState
}

func newFakeCockroachDB(base genericDatabase) fakeDatabase {
	base.id = cockroachClusterID
	return &fakeCockroachDB{genericDatabase: base}
}

// nodeStatusReport is the output of `node status` at one point in time.
type nodeStatusReport struct {
	at   time.Time
	text string
}

const cockroachClusterID = "11111111-2222-3333-4444-555555555555"

// systemRangeVoters is the replication factor of the system ranges (cockroachlabs.com, "Replication Controls").
const systemRangeVoters = 5

func (d *fakeCockroachDB) replication() judge.Config {
	config := d.rangeRules(cmp.Or(d.voters, defaultVoters), systemRangeVoters)
	if d.hasData {
		config.MoveTime, config.Stalled = cmp.Or(d.moveDuration, config.MoveTime), d.stalled
	}
	return config
}

func (d *fakeCockroachDB) onReplicaDown(id regions.ReplicaID) {
	d.cachedStatus = nodeStatusReport{}
	d.genericDatabase.onReplicaDown(id)
}

func (d *fakeCockroachDB) onReplicaUp(id regions.ReplicaID) {
	d.cachedStatus = nodeStatusReport{}
	d.genericDatabase.onReplicaUp(id)
	d.dataVersion() // all replicas may now run a newer version
}

func (d *fakeCockroachDB) execCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch {
	case slices.Contains(argv, "bash"):
		return d.genericDatabase.execCommand(id, argv)
	case d.hasData && !d.sim.answersQueries():
		return d.noQuorumResult(id)
	case d.partitioned[id], d.networkFaultOf(id) == planner.FaultDNS:
		return rollout.ExecResult{Stderr: "ERROR: the database does not answer: context deadline exceeded", ExitCode: 1}
	case !d.clusterNameMatches(id, argv):
		return rollout.ExecResult{Stderr: "ERROR: the cluster name does not match that of the node", ExitCode: 1}
	case argv[1] == "init" && d.initialised:
		return rollout.ExecResult{Stderr: "ERROR: cluster has already been initialized", ExitCode: 1}
	case argv[1] == "init":
		d.initialiseDatabase(id)
		return rollout.ExecResult{Stdout: "Cluster successfully initialized"}
	case !d.initialised && !d.sim.noInitCommand:
		return rollout.ExecResult{Stderr: "ERROR: node is not initialised", ExitCode: 1}
	case argv[1] == "sql":
		return d.runSQLCommand(id, argv)
	case argv[1] == "node":
		return d.runNodeCommand(id, argv)
	}
	return d.genericDatabase.execCommand(id, argv)
}

// runSQLCommand simulates `cockroach sql`. Only the identity query may dial a host other than the replica's own.
func (d *fakeCockroachDB) runSQLCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	to, reachable := d.sim.network.commandTarget(id, argv)
	isIdentityQuery := strings.HasSuffix(argv[len(argv)-1], "crdb_internal.node_id()")
	switch {
	case !reachable, d.isStarting(id), !isIdentityQuery && !d.dialsAdvertisedHost(id, argv),
		isIdentityQuery && d.members.byReplica(to) == nil:
		return rollout.ExecResult{Stderr: "ERROR: cannot dial server.", ExitCode: 1}
	case !d.sim.isMajorityRunning():
		return d.noQuorumResult(id)
	case d.defaultDBDropped && needsDefaultDB(argv):
		return rollout.ExecResult{Stderr: "ERROR: database \"defaultdb\" does not exist\nSQLSTATE: 3D000", ExitCode: 1}
	case isIdentityQuery:
		return resultWithLines("crdb_internal.cluster_id,crdb_internal.node_id", fmt.Sprint(d.id, ",", d.members.byReplica(to).id))
	}
	return d.runStatement(id, argv)
}

// runNodeCommand simulates `cockroach node`.
func (d *fakeCockroachDB) runNodeCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	if !d.dialsAdvertisedHost(id, argv) {
		return rollout.ExecResult{Stderr: "ERROR: cannot dial server.", ExitCode: 1}
	}
	d.advanceDecommissions()
	named, known := d.parseNodeArgs(argv)
	switch {
	case argv[2] == "status" && slices.Contains(argv, "--decommission"):
		return d.decommissionStatus()
	case argv[2] == "status":
		return rollout.ExecResult{Stdout: d.nodeStatusOutput()}
	case !known:
		return rollout.ExecResult{Stderr: "ERROR: node does not exist", ExitCode: 1}
	case !d.sim.isMajorityRunning():
		return timeoutResult()
	case argv[2] == "recommission":
		return d.recommissionNodes(named)
	}
	return d.decommissionWithPrechecks(named, argv)
}

// dialsAdvertisedHost reports whether a command dials the host that the running pod advertises. The pod may not know a newer name yet.
func (d *fakeCockroachDB) dialsAdvertisedHost(id regions.ReplicaID, argv []string) bool {
	return parseFirstHost(argv...) == d.sim.network.advertisedHost(id)
}

// noQuorumResult is a replica's response while most replicas are down: one that was serving still accepts the connection, one that
// started since does not.
func (d *fakeCockroachDB) noQuorumResult(id regions.ReplicaID) rollout.ExecResult {
	if m := d.replicaStatuses[id]; m == nil || !m.up {
		return rollout.ExecResult{
			Stderr:   fmt.Sprintf("ERROR: cannot dial server.\n%s: failed to receive message: timeout: context deadline exceeded", id),
			ExitCode: 1,
		}
	}
	return rollout.ExecResult{Stderr: "ERROR: query execution canceled due to statement timeout\nSQLSTATE: 57014", ExitCode: 1}
}

// nodeStatusOutput returns `node status --ranges` as of the last recomputation. A health check queries all clusters at once.
func (d *fakeCockroachDB) nodeStatusOutput() string {
	at := d.sim.now().Truncate(metricsLag)
	if d.sim.opts.fixedDelays { // otherwise a short rollout.gateInterval would see metrics from before the restart
		at = d.sim.now()
	}
	if d.cachedStatus.text == "" || !d.cachedStatus.at.Equal(at) {
		d.cachedStatus = nodeStatusReport{at, d.formatNodeStatus(at)}
	}
	return d.cachedStatus.text
}

func (d *fakeCockroachDB) formatNodeStatus(at time.Time) string {
	var out strings.Builder
	out.WriteString("id,address,is_available,is_live,ranges_unavailable,ranges_underreplicated\n")
	unavailable, underReplicated := countRanges(d.sim.currentVoters().Unavailable()), d.countUnderReplicatedRanges(at)
	host := d.lastAdvertisedHosts()
	for _, e := range d.members.currentMembers() {
		live := d.isMemberLive(e)
		fmt.Fprintf(&out, "%d,%s:26257,%t,%t,", e.id, host(e.replica), live, live)
		if !live { // dead members report nothing
			out.WriteString("0,0\n")
			continue
		}
		fmt.Fprintf(&out, "%d,%d\n", unavailable, underReplicated)
		unavailable, underReplicated = 0, 0
	}
	return out.String()
}
