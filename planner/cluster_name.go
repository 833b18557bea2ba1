package planner

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// literalName matches a value without unresolved variables or command substitutions.
var literalName = regexp.MustCompile(`^[-._A-Za-z0-9]+$`)

// WithClusterName appends the cluster name flag to a command for a replica's container, if the replica was started with a cluster name
// and the command must repeat it ([kustomize.ClusterName]).
func WithClusterName(profile kustomize.Profile, state regions.ClusterState, id regions.ReplicaID, argv []string) []string {
	how, pod := profile.Members.ClusterName, FindPod(state, id)
	if pod == nil || !how.RequiredBy(argv) {
		return argv
	}
	pods, err := startup.Of(templateOf(state, *pod), "", state.Namespace, "")
	if err != nil {
		return argv // the API server would have rejected this template
	}
	start, _ := pods.Start()
	switch name, found := start.Command.Value([]string{how.Flag}); {
	case !found || name == "":
		return argv
	case !literalName.MatchString(name):
		return slices.Concat(argv, how.Unresolved)
	default:
		return slices.Concat(argv, []string{how.Flag + "=" + name})
	}
}
