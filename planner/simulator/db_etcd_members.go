package simulator

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// etcdHealthInterval is how long a member must have been connected to count for a membership change (server/etcdserver/server.go).
const etcdHealthInterval = 5 * time.Second

// The errors with which etcd rejects membership changes (api/v3rpc/rpctypes/error.go).
const (
	errUnhealthyCluster = "unhealthy cluster"
	errMemberNotFound   = "member not found"
	errNotEnoughStarted = "re-configuration failed due to not enough started members"
)

func etcdErrorResult(reason string) rollout.ExecResult {
	return rollout.ExecResult{
		Stderr:   `{"level":"warn","error":"rpc error: desc = etcdserver: ` + reason + "\"}\nError: etcdserver: " + reason + "\n",
		ExitCode: 1,
	}
}

// memberSubcommand returns the arguments after `member`, or nil for `member list` and other commands.
func memberSubcommand(argv []string) []string {
	if at := slices.Index(argv, "member"); at > 0 && at+2 < len(argv) && argv[at+1] != "list" {
		return argv[at+1:]
	}
	return nil
}

// runMemberCommand simulates `member add`, `promote`, `remove` and `update`.
func (d *fakeEtcd) runMemberCommand(queried regions.ReplicaID, words []string) rollout.ExecResult {
	if words[0] == "add" {
		return d.addMember(queried, words[1], words[2:])
	}
	e := d.memberByHexID(words[1])
	switch {
	case e == nil || e.removed:
		return etcdErrorResult(errMemberNotFound)
	case words[0] == "promote" && d.authEnabled && queried != d.leader: // it is forwarded without the user (promoteMemberHTTP)
		return etcdErrorResult("request timed out")
	case words[0] == "promote":
		return d.promoteLearner(e)
	case words[0] == "remove":
		return d.removeMember(queried, e)
	}
	return d.updatePeerURL(e, words[len(words)-1])
}

// countConnectedVoters counts the member itself and the voters that it has been connected to for etcdHealthInterval.
func (d *fakeEtcd) countConnectedVoters(queried regions.ReplicaID) int {
	own := d.members.byReplica(queried)
	return d.members.countCurrent(func(e *databaseMember) bool {
		return e == own || e.isVoter() && d.isMemberLive(e) && !d.partitioned[e.replica] && d.sim.since(latestTime(e.changedAt,
			own.changedAt)) >= etcdHealthInterval
	})
}

func parseMemberName(name string) regions.ReplicaID {
	pod, cluster, _ := strings.Cut(name, ".")
	id, _ := regions.ParseReplicaID(cluster + "/" + pod)
	return id
}

// votersRequiredToAdd returns how many voters must be connected to add a member (mayAddMember): a quorum of the enlarged group, or all of
// them in older releases.
func votersRequiredToAdd(d *fakeEtcd, queried regions.ReplicaID) int {
	if d.voterCount() == 1 || runsVersionBefore(d, queried, "v3.5.30", "v3.6.11") {
		return d.voterCount()
	}
	return (d.voterCount()+1)/2 + 1
}

// addMember requires enough connected voters, and allows one learner at a time.
func (d *fakeEtcd) addMember(queried regions.ReplicaID, name string, flags []string) rollout.ExecResult {
	id := parseMemberName(name)
	scheme, _, _ := strings.Cut(strings.TrimPrefix(flags[len(flags)-1], "--peer-urls="), "://")
	switch {
	case d.countConnectedVoters(queried) < votersRequiredToAdd(d, queried):
		return etcdErrorResult(errUnhealthyCluster)
	case d.members.byReplica(id) != nil:
		return etcdErrorResult("Peer URLs already exists")
	case d.members.countCurrent(func(e *databaseMember) bool { return e.learner }) > 0:
		d.sim.reportViolation("%s was added while another member was still joining", id)
		return etcdErrorResult("too many learner members in cluster")
	}
	if (etcdAlarms{d}).hasCorruptMember() {
		d.sim.reportViolation("%s was added while it could copy the data of a corrupt member", id)
	}
	e := &databaseMember{id: initialMemberID(id) ^ uint64(len(d.members))<<32, replica: id, learner: slices.Contains(flags, "--learner")}
	e.peerHost = parseFirstHost(flags...)
	d.sim.checkPeersResolve(id, e.peerHost)
	d.members, d.peerSchemes[id] = append(d.members, e), scheme
	d.sim.logf("member %d, %s, is added", e.id, id)
	return rollout.ExecResult{Stdout: "Member " + e.hexID() + " added as learner to cluster " + d.id + "\n"}
}

func (d *fakeEtcd) promoteLearner(e *databaseMember) rollout.ExecResult {
	p := d.runningPodOf(e)
	switch {
	case !e.learner:
		return etcdErrorResult("can only promote a learner member")
	case d.members.countCurrent(func(m *databaseMember) bool { return m.isVoter() && m.started })+1 <= (d.voterCount()+1)/2:
		return etcdErrorResult(errNotEnoughStarted)
	case e.inSyncAt.IsZero() || d.sim.now().Before(e.inSyncAt) || p == nil:
		return etcdErrorResult("can only promote a learner member which is in sync with leader")
	}
	d.sim.logf("%s votes", e.replica)
	e.learner = false
	d.onReplicaUp(e.replica)
	p.scheduleReadinessProbe()
	return rollout.ExecResult{Stdout: "Member " + e.hexID() + " promoted in cluster " + d.id + "\n"}
}

// removeMember always allows removing a learner. Removing a voter requires a started majority among the rest, and a connected majority
// too if the voter itself is connected (mayRemoveMember).
func (d *fakeEtcd) removeMember(queried regions.ReplicaID, e *databaseMember) rollout.ExecResult {
	rest := d.voterCount() - 1
	stays := func(m *databaseMember) bool { return m != e && m.isVoter() }
	switch {
	case e.learner:
	case d.members.countCurrent(func(m *databaseMember) bool { return stays(m) && m.started }) <= rest/2:
		return etcdErrorResult(errNotEnoughStarted)
	case d.isMemberLive(e) && !d.partitioned[e.replica] && d.countConnectedVoters(queried)-1 <= rest/2:
		return etcdErrorResult(errUnhealthyCluster)
	case d.members.countCurrent(func(m *databaseMember) bool { return stays(m) && m.volume.isIntact() }) <= rest/2:
		d.sim.reportViolation("%s was removed while a majority of the other members had lost their data: an acknowledged write could "+
			"be lost", e.replica)
	}
	d.checkLeaderNotRemoved(e)
	d.removeFromMembership(e)
	return rollout.ExecResult{Stdout: "Member " + e.hexID() + " removed from cluster " + d.id + "\n"}
}

func (d *fakeEtcd) checkLeaderNotRemoved(e *databaseMember) {
	serving := len(d.corrupt) == 0 && d.sim.hasSuccessor() // during the alarm an election interrupts no writes
	if reported, found := d.leaderReports[e.replica]; serving && d.leader == e.replica && (!found || reported.isLeader ||
		d.sim.since(reported.at) > 2*time.Second) {
		d.sim.reportViolation("%s was removed while it was the leader", e.replica)
	}
}

// checkVolumeDiscard checks that no current member's volume is discarded, because the others rely on the writes that it has acknowledged.
func (d *fakeEtcd) checkVolumeDiscard(e *databaseMember) {
	if !e.foreign {
		d.sim.reportViolation("the volume of %s was discarded while the replica was still member %d: an acknowledged write could be lost",
			e.replica, e.id)
	}
}

func (e *databaseMember) hexID() string { return strconv.FormatUint(e.id, 16) }

// memberByHexID also finds removed members. It returns nil for an unknown ID.
func (d *fakeEtcd) memberByHexID(hex string) *databaseMember {
	id, _ := strconv.ParseUint(hex, 16, 64)
	return d.members.byID(id)
}

// affectedCluster returns the cluster of the member that a command names, since the command can run on any member.
func (d *fakeEtcd) affectedCluster(queried regions.ReplicaID, argv []string) string {
	words := memberSubcommand(argv)
	switch {
	case words == nil:
	case words[0] == "add":
		return parseMemberName(words[1]).Cluster
	case d.memberByHexID(words[1]) != nil:
		return d.memberByHexID(words[1]).replica.Cluster
	}
	return d.genericDatabase.affectedCluster(queried, argv)
}
