package simulator

import (
	"slices"
	"strconv"

	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// This file implements the commands of db_declared_profile.go.

func failedResult(message string) rollout.ExecResult {
	return rollout.ExecResult{Stderr: message, ExitCode: 1}
}

// simulatedVerb returns "" for one of the profile's own commands.
func simulatedVerb(argv []string) string {
	if len(argv) < 2 || argv[0] != simulatedProgram {
		return ""
	}
	return argv[1]
}

func (d *fakeDeclared) isMutatingCommand(argv []string) bool {
	return slices.Contains([]string{
		verbInit, verbTransfer, verbTakeOver, verbRegister, verbPromote, verbRemove, verbDrain, verbUndrain, verbConfigure, verbRestart,
	}, simulatedVerb(argv)) || simulatedVerb(argv) == verbArchive && !parseArchiveRequest(argv).isQuery()
}

func (d *fakeDeclared) affectedCluster(queried regions.ReplicaID, argv []string) string {
	switch last := argv[len(argv)-1]; simulatedVerb(argv) {
	case verbRegister, verbPromote:
		return parseMemberName(last).Cluster
	case verbRemove, verbDrain, verbUndrain:
		if at := slices.IndexFunc(d.members, func(e *databaseMember) bool { return e.decimalID() == last }); at >= 0 {
			return d.members[at].replica.Cluster
		}
	}
	return queried.Cluster
}

// execCommand answers from the replica's own state where a real database could, and otherwise needs a leader.
func (d *fakeDeclared) execCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	pod := d.sim.clusters[id.Cluster].pods[id.Pod()]
	switch verb := simulatedVerb(argv); {
	case verb == "" && !d.canConnect(id, argv), id == d.stalled && slices.Contains(d.stalledVerbs, verb):
		return timeoutResult()
	case verb == "", verb == verbSelfTest: // the first is a connectivity check or a certificate reload
	case verb == verbChecksums:
		return d.listChecksums(pod)
	case slices.Contains([]string{verbInit, verbCompare, verbConfigure, verbRestart}, verb):
		return d.execConfiguration(pod, verb, parseDesired(argv[len(argv)-1]))
	case verb == verbArchive:
		return d.execArchive(pod, parseArchiveRequest(argv))
	case verb == verbClusterID:
		return rollout.ExecResult{Stdout: d.id}
	case verb == verbDiagnose:
		return d.diagnose(id)
	case verb == verbVersion:
		return rollout.ExecResult{Stdout: d.versions.limited(d.versions.current)}
	case verb == verbIdentity:
		return d.reportIdentity(id, argv)
	default:
		return d.execAsMember(id, pod.dataVolume.member, argv)
	}
	return rollout.ExecResult{}
}

func (d *fakeDeclared) diagnose(id regions.ReplicaID) rollout.ExecResult {
	if id == d.stalled && id == d.leader {
		return rollout.ExecResult{Stdout: `{"format_version":"1.0","writable":false,"cause":{"code":"volume-stalled"}}`}
	}
	return rollout.ExecResult{Stdout: d.diagnosis}
}

// execAsMember runs the commands whose result depends on the member's place in the database.
func (d *fakeDeclared) execAsMember(id regions.ReplicaID, own *databaseMember, argv []string) rollout.ExecResult {
	switch verb := simulatedVerb(argv); {
	case isVoteCommand(argv):
		return d.reportVote(own)
	case verb == verbAcknowledgements:
		return d.reportAcknowledgements(own)
	case verb == verbLeader:
		return d.reportLeader(own)
	case verb == verbCaughtUp && !d.isInSync(own):
		return failedResult("still copying data")
	case !d.hasLeader() || d.partitioned[id]:
		return failedResult(errNoQuorum)
	case verb == verbRead && d.isStarting(id):
		return timeoutResult()
	default:
		return d.execWithQuorum(id, verb, argv[2:])
	}
}

// reportIdentity prints the name of the replica that a connection to the command's host reaches.
func (d *fakeDeclared) reportIdentity(from regions.ReplicaID, argv []string) rollout.ExecResult {
	if to, reachable := d.sim.network.commandTarget(from, argv); reachable {
		return rollout.ExecResult{Stdout: to.String()}
	}
	return timeoutResult()
}

func (d *fakeDeclared) execWithQuorum(id regions.ReplicaID, verb string, args []string) rollout.ExecResult {
	switch verb {
	case verbHealth, verbList:
		return d.listMembers()
	case verbGroups:
		return d.listGroups()
	case verbTransfer:
		return d.transferLeadership(id, args)
	case verbCheckTakeOver, verbTakeOver:
		if d.haveAllCommits.byReplica(id) == nil {
			return failedResult("it may lack acknowledged commits")
		}
		if verb == verbTakeOver {
			d.setLeader(id)
		}
	case verbImport:
		return d.reportImports(id)
	case verbRegister:
		d.registerMember(parseMemberName(args[0]))
	case verbPromote:
		return d.promoteMember(parseMemberName(args[0]))
	case verbRemove:
		for _, member := range args {
			d.removeMember(d.memberByID(member))
		}
	case verbDrain, verbRemaining, verbUndrain:
		return d.drainMember(verb, d.memberByID(args[0]))
	}
	return rollout.ExecResult{}
}

func (d *fakeDeclared) reportImports(id regions.ReplicaID) rollout.ExecResult {
	if id != d.leader {
		return failedResult("not the leader")
	}
	return jsonResult(dbimport.Report{Imports: append([]dbimport.Import{}, d.imports...)})
}

// listMembers prints the columns of both the member list and the health table.
func (d *fakeDeclared) listMembers() rollout.ExecResult {
	rows, behind := []any{}, d.underReplicatingAt(d.sim.now())
	for _, e := range d.members.currentMembers() {
		if e.unlisted {
			continue
		}
		live, address := d.isMemberLive(e) && !d.partitioned[e.replica], e.peerHost
		switch {
		case e.nameForgotten && !live:
			address = "name unknown"
		case d.profile.Members.HasGenerations():
			address = regions.MemberName(e.replica) + "." + e.generation
		}
		rows = append(rows, map[string]any{
			"id": e.decimalID(), "address": address, "started": e.started, "live": live, "learner": e.learner, "copies": e.dataUnits,
			"host": e.peerHost, "healthy": live && !e.learner && d.isInSync(e) && !slices.Contains(behind, e.replica) &&
				!d.sim.isLagging(e.replica) && e.replica != d.stalled,
		})
	}
	return jsonResult(rows)
}

func (d *fakeDeclared) reportLeader(own *databaseMember) rollout.ExecResult {
	d.leaderReports[own.replica] = leaderReport{isLeader: d.leader == own.replica, at: d.sim.now()}
	row := map[string]any{"id": own.decimalID(), "leader": ""}
	if d.hasLeader() && !d.partitioned[own.replica] {
		row["leader"] = d.members.byReplica(d.leader).decimalID()
	}
	return jsonResult([]any{row})
}

// transferLeadership is a step-down if no member is named.
func (d *fakeDeclared) transferLeadership(from regions.ReplicaID, named []string) rollout.ExecResult {
	candidates := slices.DeleteFunc(d.liveVoters(), func(e *databaseMember) bool {
		return e.replica == from || len(named) > 0 && e.decimalID() != named[0]
	})
	if from != d.leader || from == d.stalled || len(candidates) == 0 {
		return failedResult("not the leader, or no such follower")
	}
	d.setLeader(candidates[d.sim.rng.IntN(len(candidates))].replica)
	return rollout.ExecResult{}
}

func (d *fakeDeclared) registerMember(id regions.ReplicaID) {
	if d.members.byReplica(id) != nil {
		return
	}
	e := d.newMember(id, "")
	e.learner = d.profile.Members.List.Learner != ""
	d.checkNoOtherJoiner(e)
	d.addMember(e)
}

// promoteMember gives a running replica its vote, and adds it first if it was not registered.
func (d *fakeDeclared) promoteMember(id regions.ReplicaID) rollout.ExecResult {
	disk := d.sim.dataVolumeOf(id)
	if disk == nil || disk.member == nil || disk.member.removed || d.runningPodOf(disk.member) == nil {
		return failedResult(errNoQuorum + " with the new member")
	}
	e := disk.member
	if !d.isInSync(e) && !d.profile.Members.StartupState { // no command reports it, so the database itself must refuse
		return failedResult(errNoQuorum + " until the new member has caught up")
	}
	if !d.isInSync(e) {
		d.sim.reportViolation("%s was made a voter before it had caught up", id)
	}
	if e.learner = false; !d.isMember(e) {
		d.checkNoOtherJoiner(e)
		d.addMember(e)
	}
	d.selectSynchronousStandby()
	return rollout.ExecResult{}
}

// removeMember succeeds for a member that is already gone.
func (d *fakeDeclared) removeMember(e *databaseMember) {
	if e == nil {
		return
	}
	d.checkRemoval(e)
	if !d.isMemberLive(e) || d.sim.clusters[e.replica.Cluster].apiUnreachable {
		e.dataUnits = 0 // the database re-replicates the data of a lost member
	}
	d.removeFromMembership(e)
	d.updateLeader()
}

// drainMember moves data for as long as the drain command is repeated. Without a query for the remaining data, that command fails until
// the member is empty.
func (d *fakeDeclared) drainMember(verb string, e *databaseMember) rollout.ExecResult {
	switch {
	case e == nil:
		return failedResult("not a member")
	case verb == verbRemaining:
		return rollout.ExecResult{Stdout: strconv.Itoa(e.dataUnits)}
	case verb == verbUndrain:
		e.draining = false
		return rollout.ExecResult{}
	case !e.draining:
		e.draining, e.drainedAt = true, d.sim.now()
	case e.dataUnits > 0 && d.sim.since(e.drainedAt) >= drainInterval:
		e.dataUnits, e.drainedAt = e.dataUnits-1, d.sim.now()
	}
	if e.dataUnits > 0 && d.profile.Members.Drain.Remaining == nil {
		return failedResult(errNoQuorum + " of new data copies yet")
	}
	return rollout.ExecResult{}
}
