package explain

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/docs/examples/monitoring"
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

func TestEveryAlertHasARunbookThatStartsWithAnInstruction(t *testing.T) {
	t.Parallel()
	all, err := Load()
	assert.NilError(t, err)
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(monitoring.Rules(), -1)
	assert.Assert(t, len(alerts) > 0)
	for _, alert := range alerts {
		found := all.Find(alert[1])
		assert.Check(t, strings.Contains(monitoring.Rules(), "runbook: quorate explain "+alert[1]+"\n"), alert[1])
		assert.Check(t, len(found) == 1 && regexp.MustCompile(`^#+ .+\n\n\*\*`).MatchString(found[0].Text), alert[1])
	}
}

// A user with only the binary can follow every link between the pages.
func TestPagesLeadToEachOther(t *testing.T) {
	t.Parallel()
	all, err := Load()
	assert.NilError(t, err)
	count, command := 0, regexp.MustCompile("\\(`quorate explain ([^`]+/[^`]+)`\\)")
	for _, page := range all {
		for _, link := range command.FindAllStringSubmatch(page.withText().Text, -1) {
			count++
			assert.Check(t, len(all.findPage(link[1])) == 1, "%s: %s", page.Name, link[1])
		}
	}
	assert.Assert(t, count > 0)
	assert.Equal(t, all.Find("DiskFilling")[0].Name, "QuorateDiskFilling")
	for _, query := range []string{
		"lost-node", "runbooks/lost-node", "docs/runbooks/lost-node.md", "https://example.com/docs/runbooks/lost-node/#verify",
	} {
		assert.Check(t, slices.ContainsFunc(all.Find(query), func(e Entry) bool { return e.Kind == "runbook" && e.Text != "" }), query)
	}
	assert.Equal(t, len(all.Find("runbooks/lost-node#nothing")), 0)
}

func TestSectionEndsAtTheNextHeadingOfItsLevel(t *testing.T) {
	t.Parallel()
	const first = "## One, `two`\n\n```sh\n# comment\n```\n\n### Inside\n\n"
	page := "# Title\n\n" + first + "## Next\n"
	assert.Equal(t, section(page, "one-two"), first)
	assert.Equal(t, section(page, "title"), page)
	assert.Equal(t, section(page, "comment"), "")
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
		assert.Check(t, (len(e.Details) > 0 || e.markdown != "") && !slices.ContainsFunc(e.Details, func(d Detail) bool {
			return strings.Contains(d.Text, "](")
		}), e)
	}
	assert.DeepEqual(t, all.Find("rollout.canary")[0].Fields, []string{"replicas", "soak"})
	assert.Equal(t, len(all.Find("spec.rollout.nothing"))+len(all.Find("[]")), 0)
}
