package dboutput_test

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dboutput"
)

func etcdQuotaHooks(t *testing.T) profiles.QuotaHooks {
	t.Helper()
	p, err := kustomize.LoadProfile("etcd")
	assert.NilError(t, err)
	return *p.Hooks.Quota
}

// The fixtures are from three members with an 8 MiB quota: new, full, after deleting keys and defragmenting one member, and with one
// member down.
func TestReadQuotaUsage(t *testing.T) {
	for _, version := range []string{"v3.6.16", "v3.7.3"} {
		readFixture := func(state string) []dboutput.QuotaUsage {
			text, err := os.ReadFile("testdata/etcd/sizes-" + version + "-" + state + ".json")
			assert.NilError(t, err)
			members, err := dboutput.ReadQuotaUsage(etcdQuotaHooks(t), string(text))
			assert.NilError(t, err, version)
			return members
		}
		assert.DeepEqual(t, readFixture("full")[0], dboutput.QuotaUsage{
			Host: "store-0.use1.store.internal", Size: 9043968, InUse: 6041600, Quota: 8 << 20, Revision: 14, Alarm: true,
		})
		assert.Equal(t, len(readFixture("new")), 3)
		assert.Assert(t, !readFixture("new")[0].Alarm, version)
		small := readFixture("defragmented-one")[1]
		assert.Assert(t, small.Alarm && small.Size < 1<<20, "%s: %+v", version, small)
		assert.Equal(t, len(readFixture("one-down")), 2)
	}
}

func TestReadQuotaUsageRejectsInvalidOutput(t *testing.T) {
	for _, text := range []string{
		"", "null", "{}", `[{"Status":{"dbSize":1}}]`, `[{"Endpoint":"http://a:1"}]`,
		`[{"Endpoint":"http://a:1","Status":{"dbSize":-1}}]`, `[{"Endpoint":"http://a:1","Status":{"dbSize":1,"dbSizeQuota":"much"}}]`,
	} {
		_, err := dboutput.ReadQuotaUsage(etcdQuotaHooks(t), text)
		assert.Assert(t, err != nil, text)
	}
	members, err := dboutput.ReadQuotaUsage(etcdQuotaHooks(t),
		`[{"Endpoint":"https://a:1","Status":{"dbSize":1,"errors":["alarm:CORRUPT"]}}]`)
	assert.NilError(t, err)
	assert.DeepEqual(t, members, []dboutput.QuotaUsage{{Host: "a", Size: 1}})
}
