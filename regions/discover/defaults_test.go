package discover

import (
	"fmt"
	"reflect"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// assertRepeatsNoDefault checks that the file parses to another topology without any one of its fields. The CLI's tests cover the
// defaults that are applied after parsing.
func assertRepeatsNoDefault(t *testing.T, p Proposal) {
	t.Helper()
	var file map[string]any
	assert.NilError(t, yaml.Unmarshal(p.Text, &file))
	whole, _ := load.Parse(p.Text, "")
	withoutEachField(file["spec"], "spec", func(path string) {
		text, err := yaml.Marshal(file)
		assert.NilError(t, err)
		got, problems := load.Parse(text, "")
		assert.Check(t, len(problems.Errors()) > 0 || !reflect.DeepEqual(got.Spec, whole.Spec), "%s only repeats its default", path)
	})
}

// withoutEachField calls check while one field is deleted from a decoded document.
func withoutEachField(value any, path string, check func(path string)) {
	switch value := value.(type) {
	case []any:
		for i, item := range value {
			withoutEachField(item, fmt.Sprintf("%s[%d]", path, i), check)
		}
	case map[string]any:
		for _, key := range sortedKeys(value) {
			field := value[key]
			delete(value, key)
			check(path + "." + key)
			value[key] = field
			withoutEachField(field, path+"."+key, check)
		}
	}
}

func TestExamplesRepeatNoDefault(t *testing.T) {
	for _, profile := range profiles.Names() {
		t.Run(profile, func(t *testing.T) {
			p := ProposeExample(newTestChoices(withTestRegistry, func(c *Choices) {
				c.Profile, c.Image, c.Base, c.PreferProfileReplicas = profile, "", "./base", true
			}))
			assert.Assert(t, len(p.Problems.Errors()) == 0, "%v", p.Problems)
			assertRepeatsNoDefault(t, p)
		})
	}
}

func withTestRegistry(c *Choices) { c.Registry, c.Release = "registry.example.com", "v1.0.0" }

func TestWebhookIsEnabledWhereItCanWork(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Choices)
		want   *regions.EvictionWebhook
	}{
		"a registry":      {func(*Choices) {}, &regions.EvictionWebhook{Image: "registry.example.com/quorate:v1.0.0"}},
		"no registry":     {func(c *Choices) { c.Registry = "" }, nil},
		"no quorum model": {func(c *Choices) { c.Profile, c.Base = "generic", "./base" }, nil},
		"one replica": {func(c *Choices) {
			c.ContextReplicas = map[string]int{"use1": 1, "usw1": 0, "euw1": 0}
		}, nil},
	} {
		p := ProposeExample(newTestChoices(withTestRegistry, test.change))
		topology, problems := load.Parse(p.Text, "")
		assert.Assert(t, len(problems.Errors()) == 0, "%s: %v", name, problems)
		assert.DeepEqual(t, topology.Spec.EvictionWebhook, test.want)
		assert.Equal(t, len(p.Ahead) > 0, test.want != nil, name)
	}
}
