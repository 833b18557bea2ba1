package kube

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// Invalid fields are reported before the namespace exists, and the contents of namespace default do not affect the result.
func TestCompareWithoutNamespace(t *testing.T) {
	t.Parallel()
	c, _ := sandboxCluster(t)
	gone := randomName()
	change := func(edit func(container map[string]any)) map[string]any {
		set := database(gone, 1)
		spec := set["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
		edit(spec["containers"].([]any)[0].(map[string]any))
		return set
	}
	taken := configMap("default", gone, map[string]any{"a": "b"})
	taken["immutable"] = true
	applyAs(t, c, taken, ManagerQuorate, false)
	t.Cleanup(func() {
		err := c.Delete(context.WithoutCancel(t.Context()), regions.ObjectRef{
			APIVersion: "v1", Kind: "ConfigMap", Namespace: "default",
			Name: gone,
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
		"not a key!":  configMap(gone, "cm", map[string]any{"not a key!": "x"}),
		"":            configMap(gone, gone, map[string]any{"a": "c"}),
	} {
		s := compareOne(t, c, gone, object)
		if (s.Rejected == "") != (field == "") || !strings.Contains(s.Rejected, field) || strings.Contains(s.Rejected, "default") ||
			(s.ClientSide == "") != (field != "") {
			t.Errorf("%s: rejected %q, client side %q", field, s.Rejected, s.ClientSide)
		}
	}
	for _, namespace := range []string{gone, "default"} {
		if exists, _, err := c.namespaceExists(t.Context(), namespace); err != nil || exists != (namespace == "default") {
			t.Errorf("%s exists: %v, %v", namespace, exists, err)
		}
	}
}
