package view

import (
	"io/fs"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestBuiltinScriptsAreOneLineOfAPlan(t *testing.T) {
	admin, err := fs.ReadFile(profiles.FS(), "postgres/base/admin.py")
	assert.NilError(t, err)
	type fields = []planner.FieldChange
	change := func(key string, before, after any, by string) planner.FieldChange {
		return planner.FieldChange{Path: "data['" + key + "']", Before: before, After: after, By: by}
	}
	stub := func(key string) string { return "import _packed; _packed.run('" + key + "', globals())\n" }
	firstPack := func(by string) fields {
		return fields{
			change("_packed.txt", nil, "two", ""), change("admin.py", "old", string(admin), by), change("a.py", "old", stub("a.py"), by),
			change("b.py", "old", stub("b.py"), by), change("added.py", nil, stub("added.py"), ""),
		}
	}
	nextPack := fields{change("_packed.txt", "one", "two", ""), change("added.py", nil, stub("added.py"), "")}
	const summary, mine = "built-in scripts", "data['mine.py']"
	for name, c := range map[string]struct {
		builtin, others fields
		want            []string
	}{
		"from plain scripts":        {firstPack(""), nil, []string{summary}},
		"applied by a controller":   {firstPack("set by flux"), nil, []string{summary}},
		"from an earlier pack":      {nextPack, nil, []string{summary}},
		"a new patch":               {nextPack, fields{change("mine.py", stub("mine.py"), "mine", "")}, []string{summary, mine}},
		"a removed patch":           {nextPack, fields{change("mine.py", "mine", stub("mine.py"), "")}, []string{summary, mine}},
		"a removed key":             {nextPack, fields{change("mine.py", stub("mine.py"), nil, "")}, []string{summary, mine}},
		"a patched entry point":     {nextPack, fields{change("admin.py", "old", "mine", "")}, []string{summary, "data['admin.py']"}},
		"an overwritten edit":       {firstPack(""), fields{change("mine.py", "fix", stub("mine.py"), "me")}, []string{summary, mine}},
		"a label":                   {nextPack, fields{{Path: "metadata.labels", After: "a"}}, []string{summary, "metadata.labels"}},
		"only a patch is withdrawn": {nil, fields{change("mine.py", "mine", stub("mine.py"), "")}, []string{mine}},
	} {
		t.Run(name, func(t *testing.T) {
			all := slices.Concat(c.builtin, c.others)
			groups := GroupChanges(lists.Map([]string{"east", "west"}, func(cluster string) planner.ObjectChange {
				object := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Name: "db-scripts"}
				return planner.ObjectChange{Cluster: cluster, Object: object, Action: planner.ActionUpdate, Fields: all}
			}))
			assert.Equal(t, len(groups), 1)
			assert.DeepEqual(t, lists.Map(groups[0].Change.Fields, func(f planner.FieldChange) string { return f.Path }), c.want)
			assert.DeepEqual(t, all, slices.Concat(c.builtin, c.others))
		})
	}
}
