package dbclient_test

import (
	"context"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/answers"
)

// `etcdctl endpoint status --cluster` waits for each member of a lost region in turn, so recordedEtcd rejects it.
func TestQuotaUsageOfRealEtcdWaitsForNoOtherMember(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"v3.6.16", "v3.7.3"} {
		for situation, responds := range map[string]bool{
			"healthy": true, "learner": true, "no-leader": false, "restarted-without-quorum": false, "forbidden": false,
		} {
			e := newRecordedEtcdForQuota(t, version, situation)
			members, err := e.client.QuotaUsage(t.Context(), e.states[1], e.profile.Hooks)
			assert.Equal(t, err == nil, responds, "%s: %s: %v", version, situation, err)
			if !responds {
				assert.Equal(t, len(members), 0)
				continue
			}
			assert.Equal(t, len(members), 1)
			m := members[0]
			assert.Assert(t, m.Host == "db-0.b.db.example.com" && m.Size > 0 && m.Quota == 2<<30 && !m.Alarm, "%s: %+v", situation, m)
		}
	}
}

func TestQuotaUsageFromOwnStatusReportsTheAlarm(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcdForQuota(t, "v3.7.3", "healthy")
	status := e.outputs["healthy"]["status"].Stdout
	e.outputs["healthy"]["status"] = answers.Output{
		Stdout: strings.Replace(status, `"dbSizeInUse"`, `"errors":["memberID:1 alarm:NOSPACE "],"dbSizeInUse"`, 1),
	}
	members, err := e.client.QuotaUsage(t.Context(), e.states[1], e.profile.Hooks)
	assert.Assert(t, err == nil && len(members) == 1 && members[0].Alarm, "%+v, %v", members, err)
}

// An unready member may have missed an alarm, and must not outvote the members that report it.
func TestQuotaUsageFromOwnStatusRequiresAReadyPod(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcdForQuota(t, "v3.7.3", "healthy")
	e.states[1].Pods[0].Ready = false
	members, err := e.client.QuotaUsage(t.Context(), e.states[1], e.profile.Hooks)
	assert.Assert(t, err != nil && len(members) == 0, "%+v", members)
}

// The rows of other members must not be attributed to the replica that printed them.
func TestQuotaUsageFromOwnStatusRejectsSeveralRows(t *testing.T) {
	t.Parallel()
	e := newRecordedEtcdForQuota(t, "v3.7.3", "healthy")
	row := strings.Trim(e.outputs["healthy"]["status"].Stdout, "[]\n")
	e.outputs["healthy"]["status"] = answers.Output{Stdout: "[" + row + "," + row + "]"}
	members, err := e.client.QuotaUsage(t.Context(), e.states[1], e.profile.Hooks)
	assert.Assert(t, err != nil && len(members) == 0, "%+v", members)
}

// newRecordedEtcdForQuota puts the member in cluster b in the given situation.
func newRecordedEtcdForQuota(t *testing.T, version, situation string) *recordedEtcd {
	t.Helper()
	e := newRecordedEtcd(t, version, "healthy", situation)
	e.client.Forbidden = func(err error) bool { return err != nil && err.Error() == "forbidden" }
	e.client.OnError = func(context.Context, string, string, error) {}
	return e
}
