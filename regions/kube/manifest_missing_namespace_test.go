package kube

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// Invalid fields are reported before the namespace exists, and the contents of namespace default do not affect the result.
func TestCompareValidatesObjectsInMissingNamespace(t *testing.T) {
	t.Parallel()
	c, _ := newSandboxNamespace(t)
	missing := randomName()
	change := func(edit func(container map[string]any)) map[string]any {
		sts := newStatefulSetManifest(missing, 1)
		spec := sts["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
		edit(spec["containers"].([]any)[0].(map[string]any))
		return sts
	}
	existing := newConfigMapManifest("default", missing, map[string]any{"a": "b"})
	existing["immutable"] = true
	applyAsManager(t, c, existing, ManagerQuorate, false)
	t.Cleanup(func() {
		err := c.Delete(context.WithoutCancel(t.Context()), regions.ObjectRef{
			APIVersion: "v1", Kind: "ConfigMap", Namespace: "default",
			Name: missing,
		})
		if err != nil {
			t.Error(err)
		}
	})
	for field, object := range map[string]map[string]any{
		"PORT": change(func(c map[string]any) { c["env"] = []any{map[string]any{"name": "PORT", "value": 7000}} }),
		"ports[0].name": change(func(c map[string]any) {
			c["ports"] = []any{map[string]any{"name": "much-too-long-a-name", "containerPort": 1}}
		}),
		"imagePolicy": change(func(c map[string]any) { c["imagePolicy"] = "Always" }),
		"not a key!":  newConfigMapManifest(missing, "cm", map[string]any{"not a key!": "x"}),
		"":            newConfigMapManifest(missing, missing, map[string]any{"a": "c"}),
	} {
		s := mustCompareObject(t, c, missing, object)
		if (s.Rejected == "") != (field == "") || !strings.Contains(s.Rejected, field) || strings.Contains(s.Rejected, "default") ||
			(s.ClientSide == "") != (field != "") {
			t.Errorf("%s: rejected %q, client side %q", field, s.Rejected, s.ClientSide)
		}
	}
	for _, namespace := range []string{missing, "default"} {
		if exists, _, err := c.namespaceExists(t.Context(), namespace); err != nil || exists != (namespace == "default") {
			t.Errorf("%s exists: %v, %v", namespace, exists, err)
		}
	}
}
