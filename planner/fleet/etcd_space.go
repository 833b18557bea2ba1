package fleet

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// etcdSpace holds the database size, which is the same on all members, and the alarms that they have raised.
type etcdSpace struct {
	data     int64
	alarms   []string // such as NOSPACE
	disarmed int
	onDisarm func() // test hook, called before the alarms are cleared
}

const (
	noSpace          = "NOSPACE"
	emptyEtcd        = 20 << 10
	defaultEtcdQuota = 2 << 30
)

func (s etcdSpace) size() int64 { return max(s.data, emptyEtcd) }

func (s etcdSpace) listed() []string {
	var out []string
	for i, alarm := range s.alarms {
		out = append(out, fmt.Sprintf("memberID:%d alarm:%s ", i+1, alarm))
	}
	return out
}

// etcdLimits is the part of the simulated etcd that enforces the backend quota.
type etcdLimits struct{ *etcd }

var etcdQuotaFlag = regexp.MustCompile(`(?:--quota-backend-bytes=|name:ETCD_QUOTA_BACKEND_BYTES value:)(\d+)`)

// quotaOf returns the quota that a member was started with.
func (d etcdLimits) quotaOf(id regions.ReplicaID) int64 {
	quota := int64(defaultEtcdQuota)
	if p := d.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		for _, flag := range etcdQuotaFlag.FindAllStringSubmatch(fmt.Sprint(p.templateNamed(p.revision)), -1) {
			quota, _ = strconv.ParseInt(flag[1], 10, 64) // the pattern matches only digits
		}
	}
	return quota
}

// takesWrite simulates a write and reports whether it succeeds. A member over its quota raises the alarm for all members.
func (d etcdLimits) takesWrite() bool {
	over := slices.ContainsFunc(d.reached(), func(id regions.ReplicaID) bool { return d.space.size() >= d.quotaOf(id) })
	if over && !slices.Contains(d.space.alarms, noSpace) {
		d.logf("alarm %s", noSpace)
		d.space.alarms = append(d.space.alarms, noSpace)
	}
	return len(d.space.alarms)+len(d.corrupt) == 0
}

// disarm clears alarms of every kind.
func (d etcdLimits) disarm(id regions.ReplicaID) rollout.ExecResult {
	if d.mute[id] || d.waits(id) || d.alone(id) {
		return timedOut()
	}
	if slices.ContainsFunc(d.space.alarms, func(alarm string) bool { return alarm != noSpace }) {
		d.violation("the alarms %v were disarmed", d.space.alarms)
	}
	alarms := etcdAlarms(d)
	if alarms.hasCorruptMember() {
		d.violation("alarm %s was disarmed while the corrupt member was still in the cluster", corruptAlarm)
	}
	if d.space.onDisarm != nil {
		d.space.onDisarm()
	}
	ended, forSpace := alarms.list(), len(d.corrupt) == 0
	d.space.alarms = nil
	alarms.clearCorrupt()
	d.space.disarmed++
	if !d.takesWrite() && forSpace {
		d.violation("the alarm was disarmed while a member was still out of space")
	}
	return ended
}
