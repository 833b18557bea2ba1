package session

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/access"
)

func TestApplyPermissionsFollowTheProfilesCommands(t *testing.T) {
	get, program := &profiles.Hook{Argv: []string{"@http", "8080", "/"}}, &profiles.Hook{Argv: []string{"dbctl"}}
	for name, test := range map[string]struct {
		profile           profiles.Profile
		exec, portForward bool
	}{
		"only a client": {profile: profiles.Profile{Client: &profiles.Client{Argv: program.Argv}}},
		"only HTTP":     {profile: profiles.Profile{Hooks: profiles.Hooks{ClusterID: get}}, portForward: true},
		"only programs": {profile: profiles.Profile{Members: profiles.Members{PreRemove: program}}, exec: true},
	} {
		target := access.TargetCluster{Deployment: "db", Namespace: "db"}
		target.Execs, target.UsesHTTP = commandTransports(test.profile)
		needs := func(resource string) bool {
			return slices.ContainsFunc(access.Requirements(access.Apply, target),
				func(r access.Requirement) bool { return r.Resource == resource })
		}
		assert.Equal(t, needs("pods/exec"), test.exec, name)
		assert.Equal(t, needs("pods/portforward"), test.portForward, name)
	}
}
