package fleet

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// clusterNameMatches reports whether a command that has to repeat the node's --cluster-name does (cockroachlabs.com, "cockroach node").
func (d *cockroachDB) clusterNameMatches(id regions.ReplicaID, argv []string) bool {
	p := d.clusters[id.Cluster].pods[id.Pod()]
	if p == nil || argv[1] != "init" && (argv[1] != "node" || argv[2] == "status") {
		return true
	}
	flag := []string{"--cluster-name"}
	own, _ := d.network.startOf(p).Command.Value(flag)
	if strings.Contains(own, "$") {
		own = "from-a-configmap"
	}
	given, _ := startup.Command(argv).Value(flag)
	return given == own || given != "" && slices.Contains(argv, "--disable-cluster-name-verification")
}

// needsDefaultDB reports whether a SQL command names no database, and has a statement that is resolved in the current one.
func needsDefaultDB(argv []string) bool {
	line := strings.Join(argv, " ")
	named := strings.Contains(line, "/system?") || slices.Contains(argv, "--database=system")
	return !named && (strings.Contains(line, "crdb_internal.") || strings.Contains(line, "SHOW ZONE"))
}

// checkedDecommission simulates the pre-flight checks, which every call of `node decommission` runs unless it skips them.
func (d *cockroachDB) checkedDecommission(named roll, argv []string) rollout.ExecResult {
	for _, flag := range []string{"--dry-run", "--checks=skip"} {
		if d.withoutChecks && slices.Contains(argv, flag) {
			return rollout.ExecResult{Stderr: "ERROR: unknown flag: " + strings.TrimSuffix(flag, "=skip"), ExitCode: 1}
		}
	}
	switch {
	case !d.withoutChecks && !slices.Contains(argv, "--checks=skip") && d.isBlocked(named):
		return rollout.ExecResult{ExitCode: 1, Stderr: fmt.Sprintf("\nranges blocking decommission detected\nn%d has %d replicas "+
			"blocked with error: \"likely not enough nodes in cluster\"\n\nERROR: Cannot decommission nodes.\n"+
			"Failed running \"node decommission\"\n", named[0].id, copies)}
	case slices.Contains(argv, "--dry-run"):
		return rollout.ExecResult{}
	}
	return d.decommission(named)
}

// isBlocked reports whether a range replica on the nodes cannot move anywhere. With too few nodes, ranges use a smaller odd number of
// voters, but at least three (cockroachlabs.com, "Node Shutdown", "Size and replication factor"). A node that is down accepts no
// replicas.
func (d *cockroachDB) isBlocked(named roll) bool {
	stays := func(e *entry) bool { return !e.leaving && !slices.Contains(named, e) }
	inRegion := func(e *entry) bool { return stays(e) && d.topology.RegionOf(e.replica.Cluster) == d.requiredRegion }
	staying, live := d.roll.count(stays), d.roll.count(func(e *entry) bool { return stays(e) && d.lives(e) })
	needed := max(min(d.voters, staying-1+staying%2), freshVoters)
	// The database has already replaced the replicas of a dead node wherever it could.
	holdsData := named.count(func(e *entry) bool { return d.lives(e) && d.holds(e) > 0 }) > 0
	return staying < freshVoters || holdsData && live < needed || d.requiredRegion != "" && d.roll.count(inRegion) == 0
}

// drain starts draining the nodes, which lasts until their pods are replaced.
func (d *cockroachDB) drain(nodes roll) {
	drained := map[uint64]string{}
	maps.Copy(drained, d.drained)
	for _, e := range nodes {
		if p := d.podOf(e); p != nil {
			drained[e.id] = p.uid
		}
	}
	d.drained = drained
}

func (d *cockroachDB) isDraining(e *entry) bool {
	uid, drained := d.drained[e.id]
	return drained && d.podOf(e) != nil && d.podOf(e).uid == uid
}

// decommissionStatus simulates `node status --decommission`.
func (d *cockroachDB) decommissionStatus() rollout.ExecResult {
	lines := []string{"id,is_live,is_decommissioning,is_draining"}
	for _, e := range d.roll {
		lines = append(lines, fmt.Sprintf("%d,%t,%t,%t", e.id, d.lives(e), e.leaving || e.gone, d.isDraining(e)))
	}
	return rows(lines...)
}
