package planner

import (
	"regexp"
	"slices"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// literalNamePattern matches a value without unresolved variables or command substitutions.
var literalNamePattern = regexp.MustCompile(`^[-._A-Za-z0-9]+$`)

// WithClusterName appends the cluster name flag to a command for a replica's container, if the replica was started with a cluster name
// and the command must repeat it ([profiles.ClusterNameFlag]).
func WithClusterName(profile profiles.Profile, state regions.ClusterState, id regions.ReplicaID, argv []string) []string {
	cfg, pod := profile.Members.ClusterName, FindPod(state, id)
	if pod == nil || !cfg.RequiredBy(argv) {
		return argv
	}
	pods, err := startup.ParsePodTemplate(templateOfPod(state, *pod), "", state.Namespace, "")
	if err != nil {
		return argv // the API server would have rejected this template
	}
	start, _ := pods.FindInvocation()
	switch name, found := start.Command.FlagValue([]string{cfg.Flag}); {
	case !found || name == "":
		return argv
	case !literalNamePattern.MatchString(name):
		return slices.Concat(argv, cfg.Unresolved)
	default:
		return slices.Concat(argv, []string{cfg.Flag + "=" + name})
	}
}
