package simulator

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/planner/rollout"
)

const corruptAlarm = "CORRUPT"

// etcdAlarms is the part of the simulated etcd that raises and lists alarms.
type etcdAlarms struct{ *fakeEtcd }

// raiseCorruptAlarm raises the alarm for a member ID, or for 0 if the corrupt member is unknown. Every member then fails /readyz
// (data_corruption), but keeps voting.
func (d etcdAlarms) raiseCorruptAlarm(member uint64) {
	d.sim.logf("alarm %s for member %d", corruptAlarm, member)
	d.corrupt = append(d.corrupt, member)
	for _, e := range d.members.currentMembers() {
		if p := d.runningPodOf(e); p != nil {
			p.markUnready()
		}
	}
}

func (d etcdAlarms) activeAlarmNames() []string {
	return slices.Concat(d.backend.alarms, slices.Repeat([]string{corruptAlarm}, len(d.corrupt)))
}

func (d etcdAlarms) formatAlarms() []string {
	out := d.backend.formatAlarms()
	for _, member := range d.corrupt {
		out = append(out, strings.TrimPrefix(fmt.Sprintf("memberID:%d alarm:%s ", member, corruptAlarm), "memberID:0 "))
	}
	return out
}

// runAlarmList simulates `alarm list`, which goes through the Raft log.
func (d etcdAlarms) runAlarmList() rollout.ExecResult {
	return rollout.ExecResult{Stdout: strings.Join(append(d.formatAlarms(), ""), "\n")}
}

// hasCorruptMember reports whether a member with corrupt data may still be in the cluster.
func (d etcdAlarms) hasCorruptMember() bool {
	return slices.ContainsFunc(d.corrupt, func(member uint64) bool { e := d.members.byID(member); return e == nil || !e.removed })
}

// clearCorruptAlarms lets the members become ready again.
func (d etcdAlarms) clearCorruptAlarms() {
	if len(d.corrupt) == 0 {
		return
	}
	d.corrupt = nil
	for _, e := range d.members.currentMembers() {
		if p := d.runningPodOf(e); p != nil {
			p.scheduleReadinessProbe()
		}
	}
}
