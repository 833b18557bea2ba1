package fleet

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// healthInterval is how long a member must have been connected to count for a membership change (server/etcdserver/server.go).
const healthInterval = 5 * time.Second

// The errors with which etcd rejects membership changes (api/v3rpc/rpctypes/error.go).
const (
	errUnhealthy  = "unhealthy cluster"
	errNotFound   = "member not found"
	errNotStarted = "re-configuration failed due to not enough started members"
)

func refusal(why string) rollout.ExecResult {
	return rollout.ExecResult{
		Stderr:   `{"level":"warn","error":"rpc error: desc = etcdserver: ` + why + "\"}\nError: etcdserver: " + why + "\n",
		ExitCode: 1,
	}
}

// memberCommand returns the arguments after `member`, or nil for `member list` and other commands.
func memberCommand(argv []string) []string {
	if at := slices.Index(argv, "member"); at > 0 && at+2 < len(argv) && argv[at+1] != "list" {
		return argv[at+1:]
	}
	return nil
}

// change simulates `member add`, `promote`, `remove` and `update`.
func (d *etcd) change(asked regions.ReplicaID, words []string) rollout.ExecResult {
	if words[0] == "add" {
		return d.add(asked, words[1], words[2:])
	}
	e := d.memberOf(words[1])
	switch {
	case e == nil || e.gone:
		return refusal(errNotFound)
	case words[0] == "promote" && d.auth && asked != d.leader: // it is forwarded without the user (promoteMemberHTTP)
		return refusal("request timed out")
	case words[0] == "promote":
		return d.promote(e)
	case words[0] == "remove":
		return d.removeMember(asked, e)
	}
	return d.updateMember(e, words[len(words)-1])
}

// connected counts the member itself and the voters that it has been connected to for etcdHealthInterval.
func (d *etcd) connected(asked regions.ReplicaID) int {
	own := d.roll.of(asked)
	return d.roll.count(func(e *entry) bool {
		return e == own || e.votes() && d.lives(e) && !d.cut[e.replica] && d.since(latest(e.since, own.since)) >= healthInterval
	})
}

func replicaNamed(name string) regions.ReplicaID {
	pod, cluster, _ := strings.Cut(name, ".")
	id, _ := regions.ParseReplicaID(cluster + "/" + pod)
	return id
}

// votersToAdd returns how many voters must be connected to add a member (mayAddMember): a quorum of the enlarged group, or all of them
// in older releases.
func votersToAdd(d *etcd, asked regions.ReplicaID) int {
	if d.size() == 1 || runsBefore(d, asked, "v3.5.30", "v3.6.11") {
		return d.size()
	}
	return (d.size()+1)/2 + 1
}

// add requires enough connected voters, and allows one learner at a time.
func (d *etcd) add(asked regions.ReplicaID, name string, flags []string) rollout.ExecResult {
	id := replicaNamed(name)
	scheme, _, _ := strings.Cut(strings.TrimPrefix(flags[len(flags)-1], "--peer-urls="), "://")
	switch {
	case d.connected(asked) < votersToAdd(d, asked):
		return refusal(errUnhealthy)
	case d.roll.of(id) != nil:
		return refusal("Peer URLs already exists")
	case d.roll.count(func(e *entry) bool { return e.learner }) > 0:
		d.violation("%s was added while another member was still joining", id)
		return refusal("too many learner members in cluster")
	}
	if (etcdAlarms{d}).hasCorruptMember() {
		d.violation("%s was added while it could copy the data of a corrupt member", id)
	}
	e := &entry{id: founderID(id) ^ uint64(len(d.roll))<<32, replica: id, learner: slices.Contains(flags, "--learner")}
	e.host = hostIn(flags...)
	d.checkFound(id, e.host)
	d.roll, d.sought[id] = append(d.roll, e), scheme
	d.logf("member %d, %s, is added", e.id, id)
	return rollout.ExecResult{Stdout: "Member " + e.hex() + " added as learner to cluster " + etcdID + "\n"}
}

func (d *etcd) promote(e *entry) rollout.ExecResult {
	p := d.podOf(e)
	switch {
	case !e.learner:
		return refusal("can only promote a learner member")
	case d.roll.count(func(m *entry) bool { return m.votes() && m.reported })+1 <= (d.size()+1)/2:
		return refusal(errNotStarted)
	case e.inSync.IsZero() || d.now().Before(e.inSync) || p == nil:
		return refusal("can only promote a learner member which is in sync with leader")
	}
	d.logf("%s votes", e.replica)
	e.learner = false
	d.joined(e.replica)
	p.becomeReady()
	return rollout.ExecResult{Stdout: "Member " + e.hex() + " promoted in cluster " + etcdID + "\n"}
}

// removeMember always allows removing a learner. Removing a voter requires a started majority among the rest, and a connected majority
// too if the voter itself is connected (mayRemoveMember).
func (d *etcd) removeMember(asked regions.ReplicaID, e *entry) rollout.ExecResult {
	rest := d.size() - 1
	stays := func(m *entry) bool { return m != e && m.votes() }
	switch {
	case e.learner:
	case d.roll.count(func(m *entry) bool { return stays(m) && m.reported }) <= rest/2:
		return refusal(errNotStarted)
	case d.lives(e) && !d.cut[e.replica] && d.connected(asked)-1 <= rest/2:
		return refusal(errUnhealthy)
	case d.roll.count(func(m *entry) bool { return stays(m) && m.disk.whole() }) <= rest/2:
		d.violation("%s was removed while a majority of the other members had lost their data: an acknowledged write could be lost",
			e.replica)
	}
	serving := len(d.corrupt) == 0 // during the alarm an election interrupts no writes
	if said, was := d.said[e.replica]; serving && d.leader == e.replica && (!was || said.leads || d.since(said.at) > 2*time.Second) {
		d.violation("%s was removed while it was the leader", e.replica)
	}
	d.expel(e)
	return rollout.ExecResult{Stdout: "Member " + e.hex() + " removed from cluster " + etcdID + "\n"}
}

// checkGivenUp checks that no current member's volume is discarded, because the others rely on the writes that it has acknowledged.
func (d *etcd) checkGivenUp(e *entry) {
	if !e.stranger {
		d.violation("the volume of %s was discarded while the replica was still member %d: an acknowledged write could be lost",
			e.replica, e.id)
	}
}

func (e *entry) hex() string { return strconv.FormatUint(e.id, 16) }

// memberOf also finds removed members. It returns nil for an unknown ID.
func (d *etcd) memberOf(hex string) *entry {
	id, _ := strconv.ParseUint(hex, 16, 64)
	return d.roll.numbered(id)
}

// concerned returns the cluster of the member that a command names, since the command can run on any member.
func (d *etcd) concerned(asked regions.ReplicaID, argv []string) string {
	words := memberCommand(argv)
	switch {
	case words == nil:
	case words[0] == "add":
		return replicaNamed(words[1]).Cluster
	case d.memberOf(words[1]) != nil:
		return d.memberOf(words[1]).replica.Cluster
	}
	return d.generic.concerned(asked, argv)
}
