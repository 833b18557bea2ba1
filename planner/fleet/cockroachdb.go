package fleet

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// cockroachDB simulates CockroachDB, which replicates ranges and is initialised by a command. Its metrics are recomputed every ten
// seconds, so they lag.
type cockroachDB struct {
	generic
	foreign string // a cluster whose replicas belong to another database
	told    figures
	settings
	decommissions
	placement
}

func newCockroachDB(of generic) played {
	of.id = databaseID
	return &cockroachDB{generic: of}
}

// figures is the output of `node status` at one point in time.
type figures struct {
	at   time.Time
	text string
}

const databaseID = "11111111-2222-3333-4444-555555555555"

func (d *cockroachDB) left(id regions.ReplicaID) {
	d.told = figures{}
	d.generic.left(id)
}

func (d *cockroachDB) joined(id regions.ReplicaID) {
	d.told = figures{}
	d.generic.joined(id)
	d.dataVersion() // all replicas may now run a newer version
}

func (d *cockroachDB) exec(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch {
	case slices.Contains(argv, "bash"):
		return d.generic.exec(id, argv)
	case d.outageNow():
		return d.stands(id)
	case d.cut[id], d.lacks(id) == planner.FaultNames:
		return rollout.ExecResult{Stderr: "ERROR: the database does not answer: context deadline exceeded", ExitCode: 1}
	case !d.clusterNameMatches(id, argv):
		return rollout.ExecResult{Stderr: "ERROR: the cluster name does not match that of the node", ExitCode: 1}
	case argv[1] == "init" && d.initialised:
		return rollout.ExecResult{Stderr: "ERROR: cluster has already been initialized", ExitCode: 1}
	case argv[1] == "init":
		d.initialise(id)
		return rollout.ExecResult{Stdout: "Cluster successfully initialized"}
	case !d.initialised && !d.unattended:
		return rollout.ExecResult{Stderr: "ERROR: node is not initialised", ExitCode: 1}
	case argv[1] == "sql":
		return d.session(id, argv)
	case argv[1] == "node":
		return d.nodes(id, argv)
	}
	return d.generic.exec(id, argv)
}

// session simulates `cockroach sql`. Only the identity query may dial a host other than the replica's own.
func (d *cockroachDB) session(id regions.ReplicaID, argv []string) rollout.ExecResult {
	to, answers := d.network.answering(id, argv)
	who := strings.HasSuffix(argv[len(argv)-1], "crdb_internal.node_id()")
	switch {
	case !answers, !who && !d.dials(id, argv), who && d.roll.of(to) == nil:
		return rollout.ExecResult{Stderr: "ERROR: cannot dial server.", ExitCode: 1}
	case !d.mostRun():
		return d.stands(id)
	case d.defaultDBDropped && needsDefaultDB(argv):
		return rollout.ExecResult{Stderr: "ERROR: database \"defaultdb\" does not exist\nSQLSTATE: 3D000", ExitCode: 1}
	case who:
		return rows("crdb_internal.cluster_id,crdb_internal.node_id", fmt.Sprint(d.id, ",", d.roll.of(to).id))
	}
	return d.sql(id, argv)
}

// nodes simulates `cockroach node`.
func (d *cockroachDB) nodes(id regions.ReplicaID, argv []string) rollout.ExecResult {
	if !d.dials(id, argv) {
		return rollout.ExecResult{Stderr: "ERROR: cannot dial server.", ExitCode: 1}
	}
	d.move()
	named, known := d.nodesOf(argv)
	switch {
	case argv[2] == "status" && slices.Contains(argv, "--decommission"):
		return d.decommissionStatus()
	case argv[2] == "status":
		return rollout.ExecResult{Stdout: d.status()}
	case !known:
		return rollout.ExecResult{Stderr: "ERROR: node does not exist", ExitCode: 1}
	case !d.mostRun():
		return timedOut()
	case argv[2] == "recommission":
		return d.recommission(named)
	}
	return d.checkedDecommission(named, argv)
}

// dials reports whether a command dials the host that the running pod advertises. The pod may not know a newer name yet.
func (d *cockroachDB) dials(id regions.ReplicaID, argv []string) bool {
	return hostIn(argv...) == d.network.hostOf(id)
}

// stands is a replica's response while most replicas are down: one that was serving still accepts the connection, one that started since
// does not.
func (d *cockroachDB) stands(id regions.ReplicaID) rollout.ExecResult {
	if m := d.members[id]; m == nil || !m.up {
		return rollout.ExecResult{
			Stderr:   fmt.Sprintf("ERROR: cannot dial server.\n%s: failed to receive message: timeout: context deadline exceeded", id),
			ExitCode: 1,
		}
	}
	return rollout.ExecResult{Stderr: "ERROR: query execution canceled due to statement timeout\nSQLSTATE: 57014", ExitCode: 1}
}

// status returns `node status --ranges` as of the last recomputation. A health check queries all clusters at once.
func (d *cockroachDB) status() string {
	at := d.now().Truncate(figuresAge)
	if d.opts.even { // otherwise a short rollout.gateInterval would see metrics from before the restart
		at = d.now()
	}
	if d.told.text == "" || !d.told.at.Equal(at) {
		d.told = figures{at, d.table(at)}
	}
	return d.told.text
}

func (d *cockroachDB) table(at time.Time) string {
	var out strings.Builder
	out.WriteString("id,address,is_available,is_live,ranges_unavailable,ranges_underreplicated\n")
	under := len(d.underReplicated(at))
	host := d.hosts()
	for _, e := range d.roll.present() {
		live, told := d.lives(e), 0
		if live { // dead members report nothing
			told, under = under, 0
		}
		fmt.Fprintf(&out, "%d,%s:26257,%t,%t,0,%d\n", e.id, host(e.replica), live, live, told)
	}
	return out.String()
}
