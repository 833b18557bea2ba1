package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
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
	return "alarm " + c.Alarm + " is active for " + regions.InLine(joinIDs(c.Replicas))
}

// Advice describes the recovery.
func (c Corruption) Advice() string {
	commands := "`" + strings.Join(c.Commands, "`, then `") + "`"
	switch {
	case c.NeedsRestore:
		return "recover the members that are down, then compare the members' data hashes with " + commands + ". A majority of all " +
			"voting members must report the same hash. If they do not, restore from a backup"
	case c.Needs != "":
		return "add `" + c.Needs + "` to the topology, then run " + commands + ". `quorate apply` will update the pod templates and " +
			"fail when it reaches the removed member. That failure is expected: continue with the next command"
	}
	return commands
}

// ChecksCorruption reports whether the database exists and can raise a corruption alarm.
func ChecksCorruption(in Input) bool {
	return in.Profile.Members.Recovery != nil && regions.HoldsData(in.Topology, in.states())
}

// FindCorruption returns the corruption alarm in the database's member list (WithMembers); nil if there is none.
func FindCorruption(in Input) *Corruption {
	if !ChecksCorruption(in) {
		return nil
	}
	return newPicture(in).findCorruption()
}

func (pic *picture) findCorruption() *Corruption {
	how, members := pic.Profile.Members.Recovery, pic.members()
	if how == nil || !pic.hasCorruptionAlarm() {
		return nil
	}
	corrupt := slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool { return m.Gone || !m.Corrupt })
	out, intact := &Corruption{Alarm: how.Advice.Alarm, Replicas: replicasOfMembers(corrupt)}, pic.connectedVoters()
	if out.NeedsRestore = 2*len(intact) <= len(votingMembers(members)); out.NeedsRestore {
		running := slices.DeleteFunc(replicasOfMembers(members), func(id regions.ReplicaID) bool { return !pic.isRunning(id) })
		out.Commands = []string{clientCommand(running, how.Advice.Compare)}
		return out
	}
	if id, found := pic.replacementClearingAlarm(corrupt); found {
		out.Commands = []string{replaceCommand(id)}
		return out
	}
	// Disarming clears the alarms of all members, so every corrupt member is removed first.
	for _, m := range corrupt {
		out.Commands = append(out.Commands, removeCommand(*how, intact, m))
	}
	out.Commands = append(out.Commands, clientCommand(replicasOfMembers(intact), how.Advice.Disarm))
	if len(out.Replicas) > 0 && pic.Topology.DeclaresMembers() {
		out.Needs, out.Commands = dynamicLine, append(out.Commands, "quorate apply")
	}
	for _, move := range regions.Moving(pic.answers...) { // an interrupted replacement blocks all others
		if move.Kind == regions.MoveReplaced && !slices.Contains(out.Replicas, move.Replica) {
			out.Commands = append(out.Commands, replaceCommand(move.Replica))
		}
	}
	for _, id := range out.Replicas {
		out.Commands = append(out.Commands, replaceCommand(id))
	}
	return out
}

// replacementClearingAlarm returns the replica whose replacement alone recovers from the alarm: the only corrupt member, or the
// replica whose interrupted replacement has already removed it.
func (pic *picture) replacementClearingAlarm(corrupt regions.DatabaseMembers) (regions.ReplicaID, bool) {
	moves := regions.Moving(pic.answers...)
	switch {
	case pic.Topology.DeclaresMembers() || len(corrupt) > 1 || len(moves) > 1:
	case len(moves) == 1:
		id, own := moves[0].Replica, pic.members().Of(moves[0].Replica)
		removed := len(corrupt) == 0 && len(votingMembers(own)) == 0
		return id, moves[0].Kind == regions.MoveReplaced && (removed || len(corrupt) == 1 && corrupt[0].Replica == id)
	case len(corrupt) == 1:
		return corrupt[0].Replica, pic.findPool(corrupt[0].Replica) != nil
	}
	return regions.ReplicaID{}, false
}

func (pic *picture) hasCorruptionAlarm() bool {
	return slices.ContainsFunc(pic.members(), func(m regions.DatabaseMember) bool { return m.Corrupt })
}

func votingMembers(members regions.DatabaseMembers) regions.DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool { return m.Gone || m.Learner })
}

// connectedVoters returns the voters that are ready and not corrupt. A corruption alarm fails the readiness probe of every member,
// so while one is active it is enough that the pod runs.
func (pic *picture) connectedVoters() regions.DatabaseMembers {
	alarm := pic.hasCorruptionAlarm()
	return slices.DeleteFunc(votingMembers(pic.members()), func(m regions.DatabaseMember) bool {
		pod := pic.observedPod(m.Replica)
		return m.Corrupt || pod == nil || !pod.Up() && (!alarm || !pod.Running())
	})
}

func (pic *picture) observedPod(id regions.ReplicaID) *regions.PodState {
	if at := slices.IndexFunc(pic.answers, func(s regions.ClusterState) bool { return s.Cluster == id.Cluster }); at >= 0 {
		return FindPod(pic.answers[at], id)
	}
	return nil
}

func (pic *picture) isRunning(id regions.ReplicaID) bool {
	pod := pic.observedPod(id)
	return pod != nil && pod.Running()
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
	return "quorate replace " + ShellWord(regions.InLine(id.String()))
}

// clientCommand returns the command that runs the database's client in the first of the replicas, which need not be ready.
func clientCommand(replicas []regions.ReplicaID, arguments string) string {
	if len(replicas) == 0 {
		return "quorate client -- " + arguments
	}
	return "quorate client --replica " + ShellWord(regions.InLine(replicas[0].String())) + " -- " + arguments
}

func removeCommand(how kustomize.Recovery, connected regions.DatabaseMembers, m regions.DatabaseMember) string {
	argv, err := kustomize.Hook{Argv: []string{how.Advice.Remove}}.CommandFor("", 0, m.ID)
	if err != nil {
		argv = []string{how.Advice.Remove} // the ID is out of range, so the placeholder stays
	}
	return clientCommand(replicasOfMembers(connected), argv[0])
}

// refuseDuringCorruption refuses to replace a replica while a corruption alarm is active, unless that recovers from it. No pod is
// ready then, so a healthy replica would be mistaken for one that is down, and the new member could copy corrupt data.
func refuseDuringCorruption(pic *picture, d *draft, id regions.ReplicaID) bool {
	c := pic.findCorruption()
	if c == nil || slices.Equal(c.Commands, []string{replaceCommand(id)}) {
		return false
	}
	d.refuse(Refusal{
		Code: "corruption-alarm", Cluster: id.Cluster, Message: fmt.Sprintf("%s cannot be replaced now: %s", id, c.Summary()),
		Hint: c.Advice(),
	})
	return true
}

// disarmCorruption adds the step that clears the alarm once the corrupt member is removed. The other members then become ready.
func disarmCorruption(r replacement, d *draft) {
	if c := r.picture.findCorruption(); c != nil {
		d.link(Step{
			ID: "disarm", Kind: KindHook, Summary: "Disarm alarm " + c.Alarm, Why: "writes are rejected until the alarm is cleared",
			Payload: Payload{Hook: HookDisarm, Replaces: true, Targets: []regions.ReplicaID{r.id()}},
		})
		d.recovered(replicasOfMembers(r.picture.connectedVoters())...)
		d.plan.Promise.Now = d.members.Exposure(r.id()) // the unready members have been voting all along
		return
	}
	// An interrupted run may have disarmed it moments ago. The final health check must not be skipped because of that.
	if r.Profile.Members.Recovery != nil && r.earlier != nil && r.members() != nil && r.isGone(*r.earlier) &&
		slices.ContainsFunc(r.earlier.Disks, func(disk regions.GivenUp) bool { return disk.In(r.state()) != nil }) {
		voters := replicasOfMembers(votingMembers(r.members()))
		d.recovered(slices.DeleteFunc(voters, func(id regions.ReplicaID) bool { return !r.picture.mayBecomeReady(id) })...)
	}
}

func (pic *picture) mayBecomeReady(id regions.ReplicaID) bool {
	return pic.isRunning(id) && !pic.observedPod(id).KeepsEnding()
}
