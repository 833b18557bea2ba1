package explain

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/docs/schema"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/load"
)

type schemaNode struct {
	Properties map[string]schemaNode
	Items      *schemaNode
}

func (n schemaNode) paths(prefix string) (out []string) {
	if n.Items != nil {
		return n.Items.paths(prefix + "[0]")
	}
	for key, child := range n.Properties {
		out = append(append(out, prefix+"."+key), child.paths(prefix+"."+key)...)
	}
	return out
}

func TestPathOfMapEntryFindsItsField(t *testing.T) {
	t.Parallel()
	all, err := Load()
	assert.NilError(t, err)
	for query, want := range map[string]string{
		"spec.parameters.work_mem": "spec.parameters", `spec.parameters["app.x"]`: "spec.parameters",
		"spec.sidecars.etcd.image": "spec.sidecars", "archive.repository.s3-endpoint": "spec.archive.repository",
	} {
		found := all.Find(query)
		assert.Check(t, len(found) == 1 && found[0].Name == want, "%s: %v", query, found)
	}
}

func TestEveryCodeAndFieldHasAnEntry(t *testing.T) {
	t.Parallel()
	all, err := Load()
	assert.NilError(t, err)
	var root schemaNode
	assert.NilError(t, json.Unmarshal([]byte(schema.Topology()), &root))
	assert.Assert(t, slices.Contains(root.paths(""), ".spec.regions[0].clusters[0].storage.size"))
	for kind, queries := range map[string][]string{
		kindField:            append(root.paths(""), "rollout.soak", "maxUnavailable"),
		"validation problem": lists.Map(load.ProblemCodes(), func(c load.CodeDoc) string { return c.Code }),
		"state":              append(lists.Map(condition.CodesByPriority(), func(c condition.Code) string { return string(c) }), "Healthy"),
		"safety check":       planner.CheckNames(),
		"refusal":            {"[breaks-promise]", "ca-lost", "ca-keyless", "target-lagging"},
		"exit code":          {"0", "17"},
	} {
		for _, query := range queries {
			assert.Check(t, slices.ContainsFunc(all.Find(query), func(e Entry) bool { return e.Kind == kind }), "%s %s", kind, query)
		}
	}
	for _, e := range all {
		assert.Check(t, len(e.Details) > 0 && !slices.ContainsFunc(e.Details, func(d Detail) bool {
			return strings.Contains(d.Text, "](")
		}), e)
	}
	assert.DeepEqual(t, all.Find("rollout.canary")[0].Fields, []string{"replicas", "soak"})
	assert.Equal(t, len(all.Find("spec.rollout.nothing"))+len(all.Find("[]")), 0)
}
