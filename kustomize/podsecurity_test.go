package kustomize_test

import (
	"testing"

	"quorate.dev/quorate/regions"
)

// Without spec.podSecurity the pods must be unchanged. TestRestrictedNamespaceTakesThePods checks the level against an API server.
func TestPodSecurity(t *testing.T) {
	for _, name := range []string{"three", "members"} {
		for _, test := range []struct {
			value                  string
			notRoot, user, fsGroup any
		}{
			{"", nil, nil, nil},
			{regions.PodSecurityRestricted, true, int64(1000), int64(1000)},
			{regions.PodSecurityOpenShift, true, nil, nil},
		} {
			t.Run(name+" "+test.value, func(t *testing.T) {
				top := topology(t, name)
				top.Spec.PodSecurity = test.value
				set := object(t, built(t, top, top.Spec.Regions[0].Clusters[0].Name), "StatefulSet", top.Metadata.Name)
				context := at(set, "spec", "template", "spec", "securityContext")
				want(t, "not root", at(context, "runAsNonRoot"), test.notRoot)
				want(t, "user", at(context, "runAsUser"), test.user)
				want(t, "group", at(context, "runAsGroup"), test.user)
				want(t, "group of the volume", at(context, "fsGroup"), test.fsGroup)
			})
		}
	}
}

// OpenShift rejects a UID outside the namespace's range.
func TestNameServerOnOpenShift(t *testing.T) {
	top := topology(t, "inside")
	top.Spec.PodSecurity = regions.PodSecurityOpenShift
	context := at(nameServerOf(t, top, "par1")["Deployment"], "spec", "template", "spec", "securityContext")
	want(t, "securityContext", context, map[string]any{"runAsNonRoot": true, "seccompProfile": map[string]any{"type": "RuntimeDefault"}})
}
