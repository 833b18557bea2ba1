package kustomize

import (
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestCommandContainerMustKeepRunning(t *testing.T) {
	inTools := &profiles.Hook{Argv: []string{"@container", "tools", "dbctl"}}
	p := profiles.Profile{Hooks: profiles.Hooks{Init: inTools, QuorumRead: inTools, NoQuorum: &profiles.Hook{Argv: []string{"dbctl"}}}}
	for pod, want := range map[string]int{
		"containers: [{name: db}, {name: tools}]":                                          0,
		"containers: [{name: db}], initContainers: [{name: tools, restartPolicy: Always}]": 0,
		"containers: [{name: db}], initContainers: [{name: tools}]":                        1,
		"containers: [{name: db}]":                                                         1,
	} {
		var sts map[string]any
		assert.NilError(t, yaml.Unmarshal([]byte("spec: {template: {spec: {"+pod+"}}}"), &sts))
		assert.Equal(t, len(checkCommandContainers(p, sts)), want, pod)
	}
}
