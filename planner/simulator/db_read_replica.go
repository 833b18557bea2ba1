package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// fakeReadReplica is the database as its read replicas run it. They are not members, so starting and stopping one changes nothing.
type fakeReadReplica struct{ *fakeDeclared }

func (p *fakePod) isReadReplica() bool { return p.sim.topology.IsReadPool(p.id.Pool) }

func (fakeReadReplica) onReplicaUp(regions.ReplicaID)    {}
func (fakeReadReplica) onReplicaDown(regions.ReplicaID)  {}
func (fakeReadReplica) isolateReplica(regions.ReplicaID) {}

func (d fakeReadReplica) startProcess(p *fakePod) (waiting string) {
	if copied := p.dataVolume.copyOf; copied != "" && copied != d.id {
		d.sim.reportViolation("%s started with the data of a previous database", p.id)
	}
	return ""
}

// finishStartup needs a leader that has a replication slot for the replica. An empty volume waits for its turn to copy the data.
func (d fakeReadReplica) finishStartup(p *fakePod) (ready bool) {
	v, isAdmitted := p.dataVolume, d.hasLeader() && slices.Contains(d.stored.ReadReplicas, regions.MemberName(p.id))
	if isAdmitted && v.copyOf == "" && !d.sim.now().Before(d.copyingUntil) {
		d.copyingUntil = d.sim.now().Add(d.sim.randomDelay(d.sim.opts.catchUpTime))
		v.copyOf, v.copiedAt = d.id, d.copyingUntil
	}
	if !isAdmitted || v.copyOf != d.id || d.sim.now().Before(v.copiedAt) {
		p.runOnNodeAfter(time.Second, p.scheduleReadinessProbe)
		return false
	}
	p.parameters = d.stored.Parameters
	return true
}

func (d fakeReadReplica) execCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch verb := simulatedVerb(argv); verb {
	case "", verbSelfTest, verbChecksums, verbCompare, verbIdentity, verbDiagnose:
		return d.fakeDeclared.execCommand(id, argv)
	case verbRestart:
		p := d.sim.clusters[id.Cluster].pods[id.Pod()]
		p.markUnready()
		p.scheduleReadinessProbe()
		return rollout.ExecResult{}
	case verbLeader:
		return jsonResult([]any{map[string]any{"id": regions.MemberName(id), "leader": ""}})
	default:
		d.sim.reportViolation("the members' command %q ran in read replica %s", verb, id)
		return failedResult("not a member")
	}
}

// checkReadReplicaTakedown checks that a run restarts one read replica at a time.
func (i *invariantChecker) checkReadReplicaTakedown(p *fakePod, cause string) {
	if cause == "hand" || p.lastWriter == externalWriter || !p.isUp() {
		return
	}
	i.checkVolumeLossApproved(p)
	if previous := i.restartingReader; previous.run == p.lastWriter && previous.id != p.id && i.lastExternalChange.IsZero() {
		if other := i.sim.clusters[previous.id.Cluster].pods[previous.id.Pod()]; other != nil && !other.isUp() {
			i.reportViolation("%s was taken down while %s was still restarting", p.id, previous.id)
		}
	}
	i.restartingReader.id, i.restartingReader.run = p.id, p.lastWriter
}
