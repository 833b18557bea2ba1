package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// Corruption is an active corruption alarm and the way to recover from it.
type Corruption struct {
	// Alarm is the database's name for it, such as CORRUPT.
	Alarm string `json:"alarm"`
	// Replicas are the current members that the alarm names: all of them if the database cannot tell which are corrupt, and none
	// once they have been removed.
	Replicas []regions.ReplicaID `json:"replicas,omitempty"`
	// NeedsRestore is true if the running members that the alarm does not name are not a quorum. Commands then only diagnose.
	NeedsRestore bool `json:"needs_restore,omitempty"`
	// Commands are to be run in this order.
	Commands []string `json:"commands"`
	// Needs is the line that must be added to the topology, and applied, before a replica can be replaced.
	Needs string `json:"needs,omitempty"`
}

// Summary describes the alarm.
func (c Corruption) Summary() string {
	switch {
	case c.NeedsRestore:
		return "alarm " + c.Alarm + " is active, and quorate cannot confirm that a quorum of members is running with intact data"
	case len(c.Replicas) == 0:
		return "alarm " + c.Alarm + " is still active for a removed member"
	}
	return "alarm " + c.Alarm + " is active for " + texts.SafeValue(joinIDs(c.Replicas))
}

// Advice describes the recovery.
func (c Corruption) Advice() string {
	commands := "`" + strings.Join(c.Commands, "`, then `") + "`"
	switch {
	case c.NeedsRestore:
		return "recover the members that are down, then compare the members' data hashes with " + commands + ". A majority of all " +
			"voting members must report the same hash. If they do not, restore a snapshot with `quorate backup restore FILE`"
	case c.Needs != "":
		return "add `" + c.Needs + "` to the topology, then run " + commands + ". `quorate apply` will update the pod templates and " +
			"fail when it reaches the removed member. That failure is expected: continue with the next command"
	}
	return commands
}

// CanDetectCorruption reports whether the database exists and can raise a corruption alarm.
func CanDetectCorruption(in Input) bool {
	return in.Profile.Members.Recovery != nil && regions.DatabaseHasData(in.Topology, in.availableStates())
}

// FindCorruption returns the corruption alarm in the database's member list (WithMembers); nil if there is none.
func FindCorruption(in Input) *Corruption {
	if !CanDetectCorruption(in) {
		return nil
	}
	return newPlanState(in).findCorruption()
}

func (ps *planState) findCorruption() *Corruption {
	cfg, members := ps.Profile.Members.Recovery, ps.databaseMembers()
	if cfg == nil || !ps.hasCorruptionAlarm() {
		return nil
	}
	corrupt := slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool { return m.Removed || !m.Corrupt })
	out, intact := &Corruption{Alarm: cfg.Advice.Alarm, Replicas: replicasOfMembers(corrupt)}, ps.connectedVoters()
	if out.NeedsRestore = 2*len(intact) <= len(votingMembers(members)); out.NeedsRestore {
		running := slices.DeleteFunc(replicasOfMembers(members), func(id regions.ReplicaID) bool { return !ps.observe(id).IsRunning() })
		out.Commands = []string{clientCommand(running, cfg.Advice.Compare)}
		return out
	}
	if id, found := ps.replacementClearingAlarm(corrupt); found {
		out.Commands = []string{replaceCommand(id)}
		return out
	}
	// Disarming clears the alarms of all members, so every corrupt member is removed first.
	for _, m := range corrupt {
		out.Commands = append(out.Commands, removeMemberCommand(*cfg, intact, m))
	}
	out.Commands = append(out.Commands, clientCommand(replicasOfMembers(intact), cfg.Advice.Disarm))
	if len(out.Replicas) > 0 && ps.Topology.HasStaticMembership() {
		out.Needs, out.Commands = dynamicMembershipSetting, append(out.Commands, "quorate apply")
	}
	for _, change := range regions.PendingMembershipChanges(ps.clusterStates...) { // an interrupted replacement blocks all others
		if change.Kind == regions.MemberBeingReplaced && !slices.Contains(out.Replicas, change.Replica) {
			out.Commands = append(out.Commands, replaceCommand(change.Replica))
		}
	}
	for _, id := range out.Replicas {
		out.Commands = append(out.Commands, replaceCommand(id))
	}
	return out
}

// replacementClearingAlarm returns the replica whose replacement alone recovers from the alarm: the only corrupt member, or the
// replica whose interrupted replacement has already removed it.
func (ps *planState) replacementClearingAlarm(corrupt regions.DatabaseMembers) (regions.ReplicaID, bool) {
	changes := regions.PendingMembershipChanges(ps.clusterStates...)
	switch {
	case ps.Topology.HasStaticMembership() || len(corrupt) > 1 || len(changes) > 1:
	case len(changes) == 1:
		id, own := changes[0].Replica, ps.databaseMembers().ForReplica(changes[0].Replica)
		removed := len(corrupt) == 0 && len(votingMembers(own)) == 0
		return id, changes[0].Kind == regions.MemberBeingReplaced && (removed || len(corrupt) == 1 && corrupt[0].Replica == id)
	case len(corrupt) == 1:
		return corrupt[0].Replica, ps.findPool(corrupt[0].Replica) != nil
	}
	return regions.ReplicaID{}, false
}

func (ps *planState) hasCorruptionAlarm() bool {
	return slices.ContainsFunc(ps.databaseMembers(), func(m regions.DatabaseMember) bool { return m.Corrupt })
}

func votingMembers(members regions.DatabaseMembers) regions.DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool { return m.Removed || m.Learner })
}

// connectedVoters returns the voters that are ready and not corrupt. A corruption alarm fails the readiness probe of every member,
// so while one is active it is enough that the pod runs.
func (ps *planState) connectedVoters() regions.DatabaseMembers {
	alarm := ps.hasCorruptionAlarm()
	return slices.DeleteFunc(votingMembers(ps.databaseMembers()), func(m regions.DatabaseMember) bool {
		r := ps.observe(m.Replica)
		return m.Corrupt || !r.IsUp() && (!alarm || !r.IsRunning())
	})
}

// replicasOfMembers returns the replicas of the members that have one, sorted.
func replicasOfMembers(members regions.DatabaseMembers) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, m := range members {
		if m.Replica != (regions.ReplicaID{}) {
			out = append(out, m.Replica)
		}
	}
	slices.SortFunc(out, regions.ReplicaID.Compare)
	return out
}

func replaceCommand(id regions.ReplicaID) string {
	return "quorate replace " + ShellQuote(texts.SafeValue(id.String()))
}

// clientCommand returns the command that runs the database's client in the first of the replicas, which need not be ready.
func clientCommand(replicas []regions.ReplicaID, arguments string) string {
	if len(replicas) == 0 {
		return "quorate client -- " + arguments
	}
	return "quorate client --replica " + ShellQuote(texts.SafeValue(replicas[0].String())) + " -- " + arguments
}

func removeMemberCommand(cfg profiles.Recovery, connected regions.DatabaseMembers, m regions.DatabaseMember) string {
	argv, err := profiles.Hook{Argv: []string{cfg.Advice.Remove}}.CommandFor("", 0, m.ID)
	if err != nil {
		argv = []string{cfg.Advice.Remove} // the ID is out of range, so the placeholder stays
	}
	return clientCommand(replicasOfMembers(connected), argv[0])
}

// refuseDuringCorruption refuses to replace a replica while a corruption alarm is active, unless that recovers from it. No pod is
// ready then, so a healthy replica would be mistaken for one that is down, and the new member could copy corrupt data.
func refuseDuringCorruption(ps *planState, b *planBuilder, id regions.ReplicaID) bool {
	c := ps.findCorruption()
	if c == nil || slices.Equal(c.Commands, []string{replaceCommand(id)}) {
		return false
	}
	b.addRefusal(Refusal{
		Code: "corruption-alarm", Cluster: id.Cluster, Message: fmt.Sprintf("%s cannot be replaced now: %s", id, c.Summary()),
		Hint: c.Advice(), Check: checkCorruptionAlarm,
	})
	return true
}

// disarmCorruptionAlarm adds the step that clears the alarm once the corrupt member is removed. The other members then become ready.
func disarmCorruptionAlarm(r replacement, b *planBuilder) {
	if c := r.planState.findCorruption(); c != nil {
		b.chainStep(Step{
			ID: "disarm", Kind: KindHook, Summary: "Disarm alarm " + c.Alarm, Why: "writes are rejected until the alarm is cleared",
			Payload: Payload{Hook: HookDisarm, Replaces: true, Targets: []regions.ReplicaID{r.id()}},
		})
		b.markRecovered(replicasOfMembers(r.planState.connectedVoters())...)
		b.plan.Goal.Now = b.members.FaultTolerance(r.id()) // the unready members have been voting all along
		return
	}
	// An interrupted run may have disarmed it moments ago. The final health check must not be skipped because of that.
	if r.Profile.Members.Recovery != nil && r.recorded != nil && r.databaseMembers() != nil && r.isMemberRemoved(*r.recorded) &&
		slices.ContainsFunc(r.recorded.Disks,
			func(volume regions.RetainedVolumeRef) bool { return volume.FindPVC(r.clusterState()) != nil }) {
		voters := replicasOfMembers(votingMembers(r.databaseMembers()))
		b.markRecovered(slices.DeleteFunc(voters, func(id regions.ReplicaID) bool { return !r.planState.mayBecomeReady(id) })...)
	}
}

func (ps *planState) mayBecomeReady(id regions.ReplicaID) bool {
	r := ps.observe(id)
	return r.IsRunning() && !r.IsCrashing(ps.Now)
}

func corruptionEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.Profile.Members.Recovery != nil && ps.Profile.Members.List != nil, evidence.Members)
}

// refuseReplacementDuringCorruption examines the first replacement, which clears an alarm that it is allowed to run under.
func refuseReplacementDuringCorruption(ps *planState, b *planBuilder, steps []Step) {
	if len(b.plan.Refusals) == 0 {
		refuseDuringCorruption(ps, b, steps[0].Payload.Targets[0])
	}
}
