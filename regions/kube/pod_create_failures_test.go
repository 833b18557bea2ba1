package kube

import (
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// Observe and Watch both report the controller's FailedCreate event, and the StatefulSet's dry run warns beforehand.
func TestPodCreationFailureIsReported(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	applyAsManager(t, c, map[string]any{
		"apiVersion": "v1", "kind": "Namespace",
		"metadata": map[string]any{"name": namespace, "labels": map[string]any{"pod-security.kubernetes.io/enforce": "restricted"}},
	}, "somebody", false)
	sts := newStatefulSetManifest(namespace, 1)
	states, err := c.Compare(t.Context(), newTestScope(namespace), []map[string]any{sts})
	if err != nil {
		t.Fatal(err)
	}
	if len(states[0].Warnings) != 1 || !strings.Contains(states[0].Warnings[0], `would violate PodSecurity "restricted:latest"`) {
		t.Errorf("warnings %q", states[0].Warnings)
	}
	applyAsManager(t, c, sts, "somebody", false)
	explained := func(state regions.ClusterState) bool {
		return len(state.StatefulSets) == 1 && strings.Contains(state.StatefulSets[0].CreateFailure, "violates PodSecurity")
	}
	eventually(t, "a new observation reports why there is no pod", func() bool {
		state, err := c.Observe(t.Context(), newTestScope(namespace))
		return err == nil && explained(state)
	})
	for snapshot := range c.Watch(t.Context(), newTestScope(namespace)) {
		if explained(snapshot.State) {
			return
		}
	}
	t.Error("the watch ended without a reason")
}
