package kustomize

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The output of `helm template` includes hooks that Helm and Argo CD do not apply during an installation or upgrade.

// runsAtOtherTimes reports whether an object is a hook only for deletion, rollback or tests. Applied with the rest, a cleanup Job would
// delete the data during the installation.
func runsAtOtherTimes(object *yaml.Node) bool {
	annotations := child(child(object, "metadata"), "annotations")
	var times []string
	for _, key := range []string{"helm.sh/hook", "argocd.argoproj.io/hook"} {
		times = append(times, strings.FieldsFunc(text(annotations, key), func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return len(times) > 0 && !slices.ContainsFunc(times, func(when string) bool { return !slices.Contains(otherTimes(), when) })
}

// otherTimes lists those phases for Helm (https://helm.sh/docs/topics/charts_hooks/) and Argo CD
// (https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/).
func otherTimes() []string {
	return []string{
		"pre-delete", "post-delete", "pre-rollback", "post-rollback", "test", "test-success", "test-failure",
		"PreDelete", "PostDelete", "SyncFail", "Skip",
	}
}
