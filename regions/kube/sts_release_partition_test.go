package kube

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// A released StatefulSet keeps its replicas and their owner. Its partition is 0 and has no owner.
func TestReleasePartition(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	resourceVersion, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 3, Partition: 3}, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.ReleasePartition(t.Context(), namespace, "db", 3, "1"); !errors.Is(err, ErrObjectChanged) {
		t.Errorf("stale resourceVersion: %v, want ErrChanged", err)
	}
	if _, err := c.ReleasePartition(t.Context(), namespace, "db", 3, ""); err == nil {
		t.Error("a release without a resourceVersion was accepted")
	}
	// The controller keeps updating the status, so retry with the latest resourceVersion, as the engine does.
	for range 20 {
		if _, err = c.ReleasePartition(t.Context(), namespace, "db", 3, resourceVersion); !errors.Is(err, ErrObjectChanged) {
			break
		}
		sts, getErr := c.clientset.AppsV1().StatefulSets(namespace).Get(t.Context(), "db", metav1.GetOptions{})
		if getErr != nil {
			t.Fatal(getErr)
		}
		resourceVersion = sts.ResourceVersion
	}
	if err != nil {
		t.Fatal(err)
	}
	state, err := c.Observe(t.Context(), newTestScope(namespace))
	if err != nil {
		t.Fatal(err)
	}
	sts := state.StatefulSets[0]
	if sts.Replicas != 3 || sts.Partition != 0 || len(sts.PartitionManagers) != 0 ||
		!slices.Equal(sts.ReplicasManagers, []string{ManagerRollout}) || sts.ReplicasTime.IsZero() {
		t.Errorf("%+v", sts)
	}
	if _, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3)); err == nil {
		t.Error("a released StatefulSet was applied without pinning the partition")
	}
}

func TestApplyForcesOnlyNamedManagers(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	desired := newConfigMapManifest(namespace, "cm", map[string]any{"a": "ours", "b": "ours"})
	applyAsManager(t, c, newConfigMapManifest(namespace, "cm", map[string]any{"a": "theirs"}), "helm", false)
	applyAsManager(t, c, newConfigMapManifest(namespace, "cm", map[string]any{"b": "theirs"}), "kubectl", false)
	state := mustCompareObject(t, c, namespace, desired)
	if len(state.Conflicts) != 2 || state.Conflicts[0].Time.IsZero() {
		t.Errorf("conflicts: %v", state.Conflicts)
	}
	for _, force := range [][]string{nil, {"helm"}, {"kubectl"}, {"argocd"}} {
		_, err := c.Apply(t.Context(), desired, ApplyOptions{Manager: ManagerQuorate, TakeOver: true, Force: force})
		conflict, conflicts := errors.AsType[*FieldConflictError](err)
		if !conflicts || slices.ContainsFunc(conflict.Fields, func(f regions.FieldConflict) bool {
			return slices.Contains(force, f.Manager)
		}) {
			t.Errorf("forcing %v: %v", force, err)
		}
	}
	if _, err := c.Apply(t.Context(), desired, ApplyOptions{Manager: ManagerQuorate, Force: []string{"helm", "kubectl"}}); err != nil {
		t.Error(err)
	}
	if again := mustCompareObject(t, c, namespace, desired); !equalObjects(again.Live, again.After) || len(again.Conflicts) > 0 {
		t.Errorf("after a forced apply: %+v", again)
	}
}

type methodCountingTransport struct {
	next   http.RoundTripper
	mu     sync.Mutex
	counts map[string]int
}

func (m *methodCountingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	m.mu.Lock()
	m.counts[r.Method]++
	m.mu.Unlock()
	return m.next.RoundTrip(r)
}

// A read-only comparison and Observe send only GET requests.
func TestCompareReadOnly(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	counter := &methodCountingTransport{next: c.http.Transport, counts: map[string]int{}}
	c.http.Transport = counter
	changed := newConfigMapManifest(namespace, "cm", map[string]any{"a": "b"})
	states, err := c.CompareReadOnly(t.Context(), newTestScope(namespace), []map[string]any{newStatefulSetManifest(namespace, 3), changed})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Observe(t.Context(), newTestScope(namespace)); err != nil {
		t.Fatal(err)
	}
	if counter.counts[http.MethodGet] == 0 || len(counter.counts) != 1 {
		t.Errorf("it sent %v", counter.counts)
	}
	for _, s := range states {
		if s.ClientSide == "" || s.After == nil || (s.Live == nil) != (s.Ref.Kind == "ConfigMap") {
			t.Errorf("%+v", s)
		}
	}
}
