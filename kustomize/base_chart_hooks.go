package kustomize

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
)

// The output of `helm template` includes hooks that Helm and Argo CD do not apply during an installation or upgrade.

// isNonInstallHook reports whether an object is a hook only for deletion, rollback or tests. Applied with the rest, a cleanup Job would
// delete the data during the installation.
func isNonInstallHook(object *yaml.Node) bool {
	annotations := yamlnode.Follow(yamlnode.Follow(object, "metadata"), "annotations")
	var phases []string
	for _, key := range []string{"helm.sh/hook", "argocd.argoproj.io/hook"} {
		phases = append(phases, strings.FieldsFunc(yamlString(annotations, key), func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return len(phases) > 0 && !slices.ContainsFunc(phases, func(phase string) bool {
		return !slices.Contains(nonInstallHookPhases(),
			phase)
	})
}

// nonInstallHookPhases lists those phases for Helm (https://helm.sh/docs/topics/charts_hooks/) and Argo CD
// (https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/).
func nonInstallHookPhases() []string {
	return []string{
		"pre-delete", "post-delete", "pre-rollback", "post-rollback", "test", "test-success", "test-failure",
		"PreDelete", "PostDelete", "SyncFail", "Skip",
	}
}
