package kube

import (
	"testing"
)

func TestWellKnownKindsMatchDiscovery(t *testing.T) {
	t.Parallel()
	c := loadSandboxKubeconfig(t).openCluster(t, Options{})
	for kind := range wellKnownKinds {
		want, err := c.mapper.RESTMappingWithContext(t.Context(), kind.GroupKind(), kind.Version)
		if err != nil {
			t.Errorf("%s: %v", kind, err)
			continue
		}
		got := wellKnownMapping(kind)
		if got.Resource != want.Resource || got.Scope.Name() != want.Scope.Name() || got.GroupVersionKind != want.GroupVersionKind {
			t.Errorf("%s: %+v, discovery says %+v", kind, got, want)
		}
	}
}
