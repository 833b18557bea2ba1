package kustomize_test

import (
	"testing"

	"quorate.dev/quorate/regions"
)

// Without spec.podSecurity the pods must be unchanged. TestRestrictedPodSecurityNamespace checks the level against an API server.
func TestPodSecurityContext(t *testing.T) {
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
				top := mustParseTopology(t, name)
				top.Spec.PodSecurity = test.value
				sts := mustFindObject(t, renderAndBuild(t, top, top.Spec.Regions[0].Clusters[0].Name), "StatefulSet", top.Metadata.Name)
				context := valueAt(sts, "spec", "template", "spec", "securityContext")
				assertEqual(t, "not root", valueAt(context, "runAsNonRoot"), test.notRoot)
				assertEqual(t, "user", valueAt(context, "runAsUser"), test.user)
				assertEqual(t, "group", valueAt(context, "runAsGroup"), test.user)
				assertEqual(t, "group of the volume", valueAt(context, "fsGroup"), test.fsGroup)
			})
		}
	}
}

// OpenShift rejects a UID outside the namespace's range.
func TestDNSServerSetsNoUIDOnOpenShift(t *testing.T) {
	top := mustParseTopology(t, "inside")
	top.Spec.PodSecurity = regions.PodSecurityOpenShift
	context := valueAt(buildDNSServerObjects(t, top, "par1")["Deployment"], "spec", "template", "spec", "securityContext")
	assertEqual(t, "securityContext", context, map[string]any{
		"runAsNonRoot":   true,
		"seccompProfile": map[string]any{"type": "RuntimeDefault"},
	})
}
