package simulator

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
func (d *fakeCockroachDB) clusterNameMatches(id regions.ReplicaID, argv []string) bool {
	p := d.sim.clusters[id.Cluster].pods[id.Pod()]
	if p == nil || argv[1] != "init" && (argv[1] != "node" || argv[2] == "status") {
		return true
	}
	flag := []string{"--cluster-name"}
	own, _ := d.sim.network.startupConfigOf(p).Command.FlagValue(flag)
	if strings.Contains(own, "$") {
		own = "from-a-configmap"
	}
	given, _ := startup.Command(argv).FlagValue(flag)
	return given == own || given != "" && slices.Contains(argv, "--disable-cluster-name-verification")
}

// needsDefaultDB reports whether a SQL command names no database, and has a statement that is resolved in the current one.
func needsDefaultDB(argv []string) bool {
	line := strings.Join(argv, " ")
	namesDatabase := strings.Contains(line, "/system?") || slices.Contains(argv, "--database=system")
	return !namesDatabase && (strings.Contains(line, "crdb_internal.") || strings.Contains(line, "SHOW ZONE"))
}

// decommissionWithPrechecks simulates the pre-flight checks, which every call of `node decommission` runs unless it skips them.
func (d *fakeCockroachDB) decommissionWithPrechecks(nodes databaseMembers, argv []string) rollout.ExecResult {
	for _, flag := range []string{"--dry-run", "--checks=skip"} {
		if d.noPrechecks && slices.Contains(argv, flag) {
			return rollout.ExecResult{Stderr: "ERROR: unknown flag: " + strings.TrimSuffix(flag, "=skip"), ExitCode: 1}
		}
	}
	switch {
	case !d.noPrechecks && !slices.Contains(argv, "--checks=skip") && d.isDecommissionBlocked(nodes):
		return rollout.ExecResult{ExitCode: 1, Stderr: fmt.Sprintf("\nranges blocking decommission detected\nn%d has %d replicas "+
			"blocked with error: \"likely not enough nodes in cluster\"\n\nERROR: Cannot decommission nodes.\n"+
			"Failed running \"node decommission\"\n", nodes[0].id, rangeReplicasPerNode)}
	case slices.Contains(argv, "--dry-run"):
		return rollout.ExecResult{}
	}
	return d.decommissionNodes(nodes)
}

// isDecommissionBlocked reports whether a range replica on the nodes cannot move anywhere. With too few nodes, ranges use a smaller odd
// number of voters, but at least three (cockroachlabs.com, "Node Shutdown", "Size and replication factor"). A node that is down accepts
// no replicas.
func (d *fakeCockroachDB) isDecommissionBlocked(nodes databaseMembers) bool {
	stays := func(e *databaseMember) bool { return !e.decommissioning && !slices.Contains(nodes, e) }
	inRegion := func(e *databaseMember) bool {
		return stays(e) && d.sim.topology.RegionOf(e.replica.Cluster) == d.requiredRegion
	}
	staying, live := d.members.countCurrent(stays), d.members.countCurrent(func(e *databaseMember) bool {
		return stays(e) &&
			d.isMemberLive(e)
	})
	needed := max(min(d.voters, staying-1+staying%2), defaultVoters)
	// The database has already replaced the replicas of a dead node wherever it could.
	holdsData := nodes.countCurrent(func(e *databaseMember) bool { return d.isMemberLive(e) && d.rangeReplicaCount(e) > 0 }) > 0
	return staying < defaultVoters || holdsData && live < needed || d.requiredRegion != "" && d.members.countCurrent(inRegion) == 0
}

// drainNodes starts draining the nodes, which lasts until their pods are replaced.
func (d *fakeCockroachDB) drainNodes(nodes databaseMembers) {
	drained := map[uint64]string{}
	maps.Copy(drained, d.drained)
	for _, e := range nodes {
		if p := d.runningPodOf(e); p != nil {
			drained[e.id] = p.uid
		}
	}
	d.drained = drained
}

func (d *fakeCockroachDB) isDraining(e *databaseMember) bool {
	uid, drained := d.drained[e.id]
	return drained && d.runningPodOf(e) != nil && d.runningPodOf(e).uid == uid
}

// decommissionStatus simulates `node status --decommission`.
func (d *fakeCockroachDB) decommissionStatus() rollout.ExecResult {
	lines := []string{"id,is_live,is_decommissioning,is_draining"}
	for _, e := range d.members {
		lines = append(lines, fmt.Sprintf("%d,%t,%t,%t", e.id, d.isMemberLive(e), e.decommissioning || e.removed, d.isDraining(e)))
	}
	return resultWithLines(lines...)
}
