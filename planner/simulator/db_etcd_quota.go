package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// etcdBackend holds the database size, which is the same on all members, and the alarms that they have raised.
type etcdBackend struct {
	dataBytes   int64
	alarms      []string // such as NOSPACE
	disarmCount int
	onDisarm    func() // test hook, called before the alarms are cleared
}

const (
	noSpaceAlarm     = "NOSPACE"
	emptyEtcdBytes   = 20 << 10
	defaultEtcdQuota = 2 << 30
)

func (s etcdBackend) dbSize() int64 { return max(s.dataBytes, emptyEtcdBytes) }

func (s etcdBackend) formatAlarms() []string {
	var out []string
	for i, alarm := range s.alarms {
		out = append(out, fmt.Sprintf("memberID:%d alarm:%s ", i+1, alarm))
	}
	return out
}

// etcdQuotaEnforcer is the part of the simulated etcd that enforces the backend quota.
type etcdQuotaEnforcer struct{ *fakeEtcd }

// memberQuota returns the quota that a member was started with.
func (d etcdQuotaEnforcer) memberQuota(id regions.ReplicaID) int64 {
	quota := int64(defaultEtcdQuota)
	if p := d.sim.clusters[id.Cluster].pods[id.Pod()]; p != nil {
		for _, setting := range []string{"--quota-backend-bytes=", "name:ETCD_QUOTA_BACKEND_BYTES value:"} {
			for _, rest := range strings.Split(p.printedTemplate(), setting)[1:] {
				digits := strings.TrimSuffix(rest, strings.TrimLeft(rest, "0123456789"))
				if value, err := strconv.ParseInt(digits, 10, 64); err == nil {
					quota = value
				}
			}
		}
	}
	return quota
}

// tryClientWrite simulates a write and reports whether it succeeds. A member over its quota raises the alarm for all members.
func (d etcdQuotaEnforcer) tryClientWrite() bool {
	over := slices.ContainsFunc(d.reachableReplicas(), func(id regions.ReplicaID) bool { return d.backend.dbSize() >= d.memberQuota(id) })
	if over && !slices.Contains(d.backend.alarms, noSpaceAlarm) {
		d.sim.logf("alarm %s", noSpaceAlarm)
		d.backend.alarms = append(d.backend.alarms, noSpaceAlarm)
	}
	return len(d.backend.alarms)+len(d.corrupt) == 0
}

// disarmAlarms clears alarms of every kind.
func (d etcdQuotaEnforcer) disarmAlarms(id regions.ReplicaID) rollout.ExecResult {
	if d.unresponsive[id] || d.isWaitingForLeader(id) || d.isIsolated(id) {
		return timeoutResult()
	}
	if slices.ContainsFunc(d.backend.alarms, func(alarm string) bool { return alarm != noSpaceAlarm }) {
		d.sim.reportViolation("the alarms %v were disarmed", d.backend.alarms)
	}
	alarms := etcdAlarms(d)
	if alarms.hasCorruptMember() {
		d.sim.reportViolation("alarm %s was disarmed while the corrupt member was still in the cluster", corruptAlarm)
	}
	if d.backend.onDisarm != nil {
		d.backend.onDisarm()
	}
	cleared, forSpace := alarms.runAlarmList(), len(d.corrupt) == 0
	d.backend.alarms = nil
	alarms.clearCorruptAlarms()
	d.backend.disarmCount++
	if !d.tryClientWrite() && forSpace {
		d.sim.reportViolation("the alarm was disarmed while a member was still out of space")
	}
	return cleared
}
