package dbclient_test

import (
	"context"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/database/dboutput"
)

// `etcdctl endpoint status --cluster` waits for each member of a lost region in turn, so recordedEtcd rejects it.
func TestOwnQuotaUsageOfRealEtcdRequiresALeaderInEveryReplica(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"v3.6.16", "v3.7.3"} {
		for situation, usable := range map[string]bool{
			"healthy": true, "learner": true, "no-leader": false, "restarted-without-quorum": false, "forbidden": false,
		} {
			e := newRecordedEtcdForQuota(t, version, situation)
			usage := e.client.OwnQuotaUsage(t.Context(), e.states, e.profile.Hooks)
			assert.Equal(t, usage != nil, usable, "%s: %s", version, situation)
			for i, members := range usage {
				assert.Equal(t, len(members), 1)
				m, host := members[0], "db-0."+e.states[i].Cluster+".db.example.com"
				assert.Assert(t, m.Host == host && m.Size > 0 && m.Quota == 2<<30 && !m.Alarm, "%s: %+v", situation, m)
			}
		}
	}
}

func TestOwnQuotaUsageReportsTheAlarm(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcdForQuota(t, "v3.7.3", "healthy")
	status := e.outputs["healthy"]["status"].Stdout
	e.outputs["healthy"]["status"] = dboutput.Output{
		Stdout: strings.Replace(status, `"dbSizeInUse"`, `"errors":["memberID:1 alarm:NOSPACE "],"dbSizeInUse"`, 1),
	}
	usage := e.client.OwnQuotaUsage(t.Context(), e.states, e.profile.Hooks)
	assert.Assert(t, len(usage) == len(e.states) && usage[0][0].Alarm, "%+v", usage)
}

// An unready member may have missed an alarm.
func TestOwnQuotaUsageRequiresReadyPods(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcdForQuota(t, "v3.7.3", "healthy")
	e.states[1].Pods[0].Ready = false
	assert.Assert(t, e.client.OwnQuotaUsage(t.Context(), e.states, e.profile.Hooks) == nil)
}

// The rows of other members must not be attributed to the replica that printed them.
func TestOwnQuotaUsageRejectsSeveralRows(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcdForQuota(t, "v3.7.3", "healthy")
	row := strings.Trim(e.outputs["healthy"]["status"].Stdout, "[]\n")
	e.outputs["healthy"]["status"] = dboutput.Output{Stdout: "[" + row + "," + row + "]"}
	assert.Assert(t, e.client.OwnQuotaUsage(t.Context(), e.states, e.profile.Hooks) == nil)
}

// newRecordedEtcdForQuota puts the member in cluster b in the given situation.
func newRecordedEtcdForQuota(t *testing.T, version, situation string) *recordedEtcd {
	t.Helper()
	e := newRecordedEtcd(t, version, "healthy", situation)
	e.client.Forbidden = func(err error) bool { return err != nil && err.Error() == "forbidden" }
	e.client.OnError = func(context.Context, string, string, error) {}
	return e
}
