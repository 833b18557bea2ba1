package simulator

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// genericDatabase simulates a database that is only known to replicate its data.
type genericDatabase struct{ *databaseState }

// startProcess rejects the volume of a removed member.
func (g genericDatabase) startProcess(p *fakePod) (waiting string) {
	if p.dataVolume.member != nil && p.dataVolume.member.removed {
		return reasonCrashLoop
	}
	return ""
}

func (g genericDatabase) finishStartup(*fakePod) (ready bool) { return true }

// recordStateChange records when the member on a replica's volume started or stopped.
func (g genericDatabase) recordStateChange(id regions.ReplicaID) {
	if disk := g.sim.dataVolumeOf(id); disk != nil && disk.member != nil {
		disk.member.changedAt = g.sim.now()
	}
}

func (g genericDatabase) onReplicaUp(id regions.ReplicaID) {
	m := g.replicaStatuses[id]
	if m == nil {
		m = &replicaStatus{underReplication: []timeInterval{{from: g.sim.now()}}}
		g.replicaStatuses[id] = m
	}
	if m.up {
		return // it joined before it was ready
	}
	m.up = true
	if p := g.sim.clusters[id.Cluster].pods[id.Pod()]; p != nil && p.dataVolume != nil && p.dataVolume.member != nil {
		m.member = p.dataVolume.member
		m.member.zone, m.member.stoppedByRunAt = p.nodeZone(p.originalNode()), time.Time{}
	}
	g.recordStateChange(id)
	if p := g.sim.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		g.advanceDataVersion(p)
	}
	catchUp := 2*time.Second + g.sim.randomDelay(g.sim.opts.catchUpTime)
	if m.dataLost {
		catchUp += 10 * g.sim.opts.catchUpTime // all data is re-replicated
		g.sim.runAfter(catchUp, func() { m.dataLost = m.dataLost && !m.up })
	}
	m.underReplication[len(m.underReplication)-1].to = g.sim.now().Add(catchUp)
}

func (g genericDatabase) onReplicaDown(id regions.ReplicaID) {
	if m := g.replicaStatuses[id]; m != nil && m.up {
		m.up = false
		g.recordStateChange(id)
		m.underReplication = append(m.underReplication, timeInterval{from: g.sim.now()})
	}
}

func (g genericDatabase) isolateReplica(id regions.ReplicaID) {
	if g.partitioned == nil {
		g.partitioned = map[regions.ReplicaID]bool{}
	}
	g.partitioned[id] = true
	g.sim.updateAvailability()
}

// execCommand supports only bash, which is used to test connections.
func (g genericDatabase) execCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch {
	case !slices.Contains(argv, "bash"):
		return rollout.ExecResult{Stderr: "unknown command " + strings.Join(argv, " "), ExitCode: 1}
	case !g.canConnect(id, argv):
		return timeoutResult()
	}
	return rollout.ExecResult{}
}

func (g genericDatabase) isMutatingCommand([]string) bool { return false }

func (g genericDatabase) affectedCluster(queried regions.ReplicaID, _ []string) string {
	return queried.Cluster
}

// voterCount omits replicas that have not joined yet, since they have no data.
func (g genericDatabase) voterCount() int {
	if !g.initialised {
		return len(g.sim.topology.VotingReplicas())
	}
	voters := 0
	for id := range g.replicaStatuses {
		if g.sim.topology.IsVotingPool(id.Pool) {
			voters++
		}
	}
	return voters
}

func (g genericDatabase) isVoting(e *databaseMember) bool {
	return e.isVoter() && g.sim.topology.IsVotingPool(e.replica.Pool)
}

func (g genericDatabase) replication() judge.Config { return judge.Config{} }

func (g genericDatabase) checkDisruption(*fakePod) {}

func (g genericDatabase) checkVolumeDiscard(*databaseMember) {}
