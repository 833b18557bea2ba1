package answers_test

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
)

func spaceHook(t *testing.T) kustomize.Space {
	t.Helper()
	p, err := kustomize.LoadProfile("etcd")
	assert.NilError(t, err)
	return *p.Hooks.Space
}

// The fixtures are from three members with an 8 MiB quota: new, full, after deleting keys and defragmenting one member, and with one
// member down.
func TestReadSpace(t *testing.T) {
	for _, version := range []string{"v3.6.16", "v3.7.3"} {
		read := func(state string) []answers.Space {
			text, err := os.ReadFile("testdata/etcd/sizes-" + version + "-" + state + ".json")
			assert.NilError(t, err)
			members, err := answers.ReadSpace(spaceHook(t), string(text))
			assert.NilError(t, err, version)
			return members
		}
		assert.DeepEqual(t, read("full")[0], answers.Space{
			Host: "store-0.use1.store.internal", Size: 9043968, InUse: 6041600, Quota: 8 << 20, Revision: 14, Alarm: true,
		})
		assert.Equal(t, len(read("new")), 3)
		assert.Assert(t, !read("new")[0].Alarm, version)
		small := read("defragmented-one")[1]
		assert.Assert(t, small.Alarm && small.Size < 1<<20, "%s: %+v", version, small)
		assert.Equal(t, len(read("one-down")), 2)
	}
}

func TestReadSpaceOfOtherAnswers(t *testing.T) {
	for _, text := range []string{
		"", "null", "{}", `[{"Status":{"dbSize":1}}]`, `[{"Endpoint":"http://a:1"}]`,
		`[{"Endpoint":"http://a:1","Status":{"dbSize":-1}}]`, `[{"Endpoint":"http://a:1","Status":{"dbSize":1,"dbSizeQuota":"much"}}]`,
	} {
		_, err := answers.ReadSpace(spaceHook(t), text)
		assert.Assert(t, err != nil, text)
	}
	members, err := answers.ReadSpace(spaceHook(t), `[{"Endpoint":"https://a:1","Status":{"dbSize":1,"errors":["alarm:CORRUPT"]}}]`)
	assert.NilError(t, err)
	assert.DeepEqual(t, members, []answers.Space{{Host: "a", Size: 1}})
}
