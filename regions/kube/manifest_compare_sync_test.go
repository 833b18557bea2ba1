package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"
)

func TestClientSideSyncRemovesDroppedFields(t *testing.T) {
	decode := func(text string) (out any) {
		assert.NilError(t, yaml.Unmarshal([]byte(text), &out))
		return out
	}
	for name, test := range map[string]struct{ live, previous, current, want string }{
		"defaults stay":        {"{a: 1, default: 2}", "{a: 1}", "{a: 1}", "{a: 1, default: 2}"},
		"field":                {"{a: 1, b: 2}", "{a: 1, b: 2}", "{a: 1}", "{a: 1}"},
		"already removed":      {"{a: 1}", "{a: 1, b: 2}", "{a: 1}", "{a: 1}"},
		"null":                 {"{a: 1}", "{a: null}", "{}", "{a: 1}"},
		"map with foreign key": {"{m: {a: 1, foreign: 2}}", "{m: {a: 1}}", "{}", "{m: {foreign: 2}}"},
		"whole list":           {"{l: [1]}", "{l: [1]}", "{}", "{}"},
		"list item":            {"{l: [{a: 1}, {a: 2}]}", "{l: [{a: 1}, {a: 2}]}", "{l: [{a: 1}]}", "{l: [{a: 1}]}"},
		"item already removed": {"{l: [{a: 1}]}", "{l: [{a: 1}, {a: 2}]}", "{l: [{a: 1}]}", "{l: [{a: 1}]}"},
		"field of an item":     {"{l: [{a: 1, b: 2}]}", "{l: [{a: 1, b: 2}]}", "{l: [{a: 1}]}", "{l: [{a: 1}]}"},
		"injected item stays":  {"{l: [{a: 1}, {a: 2}]}", "{l: [{a: 1}]}", "{l: [{a: 1}]}", "{l: [{a: 1}, {a: 2}]}"},
	} {
		t.Run(name, func(t *testing.T) {
			assert.DeepEqual(t, withoutDroppedFields(decode(test.live), decode(test.previous), decode(test.current)), decode(test.want))
		})
	}
}

func TestClientSideSyncRemovesListItemsByKey(t *testing.T) {
	workload := func(env string) (out map[string]any) {
		assert.NilError(t, yaml.Unmarshal([]byte("spec: {template: {spec: {containers: [{name: db, env: ["+env+"]}]}}}"), &out))
		return out
	}
	got, err := mergeTemplateClientSide(workload("{name: a}, {name: b}"), workload("{name: b}"),
		workload("{name: a}, {name: b}, {name: injected}"))
	assert.NilError(t, err)
	assert.DeepEqual(t, got, podTemplateField(workload("{name: b}, {name: injected}")))
}
