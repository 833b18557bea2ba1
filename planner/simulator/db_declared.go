package simulator

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// fakeDeclared simulates any database from the capabilities that its profile declares. This file has its members and its leader. It is
// strict: a database that has no protection of its own would accept the orders of operations that are reported as violations here.
type fakeDeclared struct {
	genericDatabase
	profile       profiles.Profile  // with simulated commands
	leader        regions.ReplicaID // zero if there is no leader
	electing      bool
	systemVoters  int // of the system ranges; 0 if the profile declares none
	leaderReports map[regions.ReplicaID]leaderReport
	stored        dbconfig.Desired // the configuration
	archive       fakeArchive
	accounts      fakeAccounts
	copyingUntil  time.Time // when the read replica that copies the data has finished
	diagnosis     string    // the output of hooks.diagnosis in every replica
	imports       []dbimport.Import
	// haveAllCommits are the latest primary and its synchronous standby, if the profile has hooks.acknowledgements.
	haveAllCommits databaseMembers
	// stalled is a replica that stays ready and keeps its role, but cannot commit. Its stalledVerbs time out.
	stalled      regions.ReplicaID
	stalledVerbs []string
}

const declaredClusterID = "simulated"

// initialDataUnits is the data that a new member of a database with a drain command holds. One unit moves per drainInterval.
const (
	initialDataUnits = 6
	drainInterval    = 10 * time.Second
)

func newFakeDeclared(base genericDatabase) *fakeDeclared {
	return &fakeDeclared{genericDatabase: base, leaderReports: map[regions.ReplicaID]leaderReport{}}
}

// simulateProfile returns the profile whose commands the simulated database understands.
func (f *Simulator) simulateProfile(p profiles.Profile) profiles.Profile {
	d := f.declaredDatabase()
	if d == nil {
		return p
	}
	d.systemVoters = f.topology.ProfileFacts().SystemVoters()
	if d.profile, d.id = withSimulatedCommands(p), ""; p.Hooks.ClusterID != nil {
		d.id = declaredClusterID + d.archive.recovery
	}
	return d.profile
}

// declaredDatabase returns nil if the profile has a fake database of its own.
func (f *Simulator) declaredDatabase() *fakeDeclared {
	d, _ := f.fakeDB.(*fakeDeclared)
	return d
}

// isVoting assumes that a scale-down ends a membership if the profile has no command for that.
func (d *fakeDeclared) isVoting(e *databaseMember) bool {
	return d.genericDatabase.isVoting(e) && (e.volume == nil || !e.volume.replicaRemoved || d.profile.Members.CanRemove())
}

func (d *fakeDeclared) replication() judge.Config {
	if goal := d.sim.topology.Spec.Survive; goal.Model == regions.ModelRanges {
		return d.rangeRules(max(1, goal.Voters), d.systemVoters)
	}
	return judge.Config{Groups: d.groups}
}

func (d *fakeDeclared) voterCount() int {
	switch {
	case d.sim.topology.Spec.Survive.Model == regions.ModelNone:
		return 0
	case !d.initialised:
		return len(d.sim.topology.VotingReplicas())
	}
	return d.members.countCurrent(d.isVoting)
}

func (d *fakeDeclared) liveVoters() databaseMembers {
	return lists.Filter(d.members.currentMembers(), func(e *databaseMember) bool {
		return d.isVoting(e) && d.isMemberLive(e) && !d.partitioned[e.replica]
	})
}

func (d *fakeDeclared) isMajorityUp() bool { return len(d.castVotes()) > d.voterCount()/2 }

func (d *fakeDeclared) hasLeader() bool { return d.leader != (regions.ReplicaID{}) }

// isMember reports whether a member has been added. One that only its own volume knows about has not.
func (d *fakeDeclared) isMember(e *databaseMember) bool { return slices.Contains(d.members, e) }

func (d *fakeDeclared) isInSync(e *databaseMember) bool {
	return !e.inSyncAt.IsZero() && !d.sim.now().Before(e.inSyncAt)
}

// newMember returns a member that has not been added. With a startup state and no generations, a replica always gets the same ID.
func (d *fakeDeclared) newMember(id regions.ReplicaID, generation string) *databaseMember {
	e := &databaseMember{id: initialMemberID(id), replica: id, generation: generation, peerHost: d.sim.network.advertisedHost(id)}
	if cfg := d.profile.Members; !cfg.StartupState || cfg.HasGenerations() {
		e.id ^= uint64(len(d.members)) << 32
	}
	return e
}

func (d *fakeDeclared) addMember(e *databaseMember) {
	d.sim.logf("member %d, %s, is added", e.id, e.replica)
	if e.unlisted = false; !d.isMember(e) {
		d.members = append(d.members, e)
	}
	if d.profile.Members.Drain != nil {
		e.dataUnits = initialDataUnits
	}
}

func (d *fakeDeclared) startProcess(p *fakePod) (waiting string) {
	list, e := &p.memberList, p.dataVolume.member
	switch {
	case d.sim.topology.HasDynamicMembership() && list.IsMissing():
		return reasonConfigError
	case e != nil && (e.removed || !d.isMember(e) && !isAdmitted(list, p.id)): // until it is added, it needs the list of members
		return reasonCrashLoop
	case e != nil:
	case !d.sim.topology.HasDynamicMembership():
		d.joinUnchecked(p)
	case !isAdmitted(list, p.id):
		return reasonCrashLoop
	case list.Bootstraps():
		d.bootstrap(p, list)
	default:
		return d.join(p, list.Generation)
	}
	return ""
}

// isAdmitted reports whether a member list of either format lets a replica start with an empty volume.
func isAdmitted(list *regions.MemberList, id regions.ReplicaID) bool {
	if list.IsStartupState() {
		return slices.Contains(list.AdmittedReplicas(), id)
	}
	return strings.Contains(","+list.List, ","+regions.MemberName(id)+"=")
}

// joinUnchecked starts an empty volume in a database that admits every replica. It becomes a new member if the old one can be removed.
func (d *fakeDeclared) joinUnchecked(p *fakePod) {
	e := d.members.byReplica(p.id)
	if e == nil || d.profile.Members.CanRemove() {
		e = d.newMember(p.id, "0")
		d.addMember(e)
	}
	e.bindToVolume(p.dataVolume)
	e.inSyncAt = d.sim.now()
}

func (d *fakeDeclared) bootstrap(p *fakePod, list *regions.MemberList) {
	d.beginGeneration(list)
	if len(d.members) == 0 || d.isDestroyed() {
		d.members, d.destroyed = nil, false
		for _, id := range list.BootstrapMembers() {
			e := d.newMember(id, list.Generation)
			d.addMember(e)
			e.initial, e.unlisted = true, d.joinsByItself()
		}
	}
	e := d.members.byReplica(p.id)
	if e == nil || e.volume != nil {
		d.sim.reportViolation("%s bootstrapped with an empty volume, although it had been a member before", p.id)
		e = d.newMember(p.id, list.Generation)
	}
	e.bindToVolume(p.dataVolume)
	e.inSyncAt = d.sim.now()
}

func (d *fakeDeclared) joinsByItself() bool {
	return d.profile.Members.PreAdd == nil && d.profile.Members.PostAdd == nil
}

// join starts the one empty volume that the member list admits.
func (d *fakeDeclared) join(p *fakePod, generation string) (waiting string) {
	e := d.members.byReplica(p.id)
	switch {
	case e == nil && d.profile.Members.PreAdd != nil:
		return reasonCrashLoop
	case e == nil:
		e = d.newMember(p.id, generation)
		d.checkNameUnused(e)
	case e.unlisted:
		e.generation = generation
	case e.volume != nil:
		d.checkEmptyVoter(e, generation)
	}
	e.bindToVolume(p.dataVolume)
	e.inSyncAt = time.Time{}
	return ""
}

// finishStartup lets an empty volume copy the data once there is a leader. The pod is ready only afterwards, unless the profile has a
// command that reports it.
func (d *fakeDeclared) finishStartup(p *fakePod) (ready bool) {
	e, cfg := p.dataVolume.member, d.profile.Members
	if e.removed {
		return false
	}
	if e.inSyncAt.IsZero() && d.hasLeader() {
		e.inSyncAt = d.sim.now().Add(d.sim.randomDelay(d.sim.opts.catchUpTime))
	}
	if e.inSyncAt.IsZero() || cfg.CaughtUp == nil && !d.isInSync(e) {
		p.runOnNodeAfter(time.Second, p.scheduleReadinessProbe)
		return false
	}
	if e.started = true; d.joinsByItself() && (e.unlisted || !d.isMember(e)) {
		d.addMember(e)
	}
	e.learner, p.parameters = e.learner && cfg.PostAdd != nil, d.stored.Parameters
	return true
}

func (d *fakeDeclared) onReplicaUp(id regions.ReplicaID) {
	d.genericDatabase.onReplicaUp(id)
	if !d.initialised && d.sim.noInitCommand && d.isMajorityUp() {
		d.initialised, d.initCount = true, 1
		d.sim.logf("a majority serves")
	}
	d.updateLeader()
}

func (d *fakeDeclared) onReplicaDown(id regions.ReplicaID) {
	d.genericDatabase.onReplicaDown(id)
	d.updateLeader()
}

func (d *fakeDeclared) isolateReplica(id regions.ReplicaID) {
	d.genericDatabase.isolateReplica(id)
	d.updateLeader()
}

// updateLeader deposes a leader that is down or has no majority, and elects a random voter after a delay.
func (d *fakeDeclared) updateLeader() {
	if d.profile.Hooks.HealthCheck == nil && d.profile.Hooks.LeadershipTransfer == nil && d.profile.Members.List == nil &&
		d.profile.Hooks.QuorumRead == nil {
		return // no command depends on a leader
	}
	if !d.isMajorityUp() || !slices.Contains(d.liveVoters(), d.members.byReplica(d.leader)) {
		d.leader = regions.ReplicaID{}
	}
	if d.selectSynchronousStandby(); d.hasLeader() || d.electing {
		return
	}
	d.electing = true
	d.sim.runAfter(d.sim.randomDelay(3*time.Second), func() {
		voters := d.promotableVoters()
		if d.electing = false; !d.hasLeader() && d.isMajorityUp() && len(voters) > 0 {
			d.setLeader(voters[d.sim.rng.IntN(len(voters))].replica)
		}
	})
}

func (d *fakeDeclared) setLeader(id regions.ReplicaID) {
	d.leader = id
	d.selectSynchronousStandby()
	d.sim.logf("%s leads", id)
}

func (e *databaseMember) decimalID() string { return strconv.FormatUint(e.id, 10) }

// memberByID returns nil unless a current member has the ID.
func (d *fakeDeclared) memberByID(id string) *databaseMember {
	for _, e := range d.members.currentMembers() {
		if e.decimalID() == id {
			return e
		}
	}
	return nil
}
