package kube

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

func mustObserveStatefulSet(t *testing.T, c *Cluster, namespace string) regions.StatefulSetState {
	t.Helper()
	state, err := c.Observe(t.Context(), newTestScope(namespace))
	if err != nil {
		t.Fatal(err)
	}
	if len(state.StatefulSets) != 1 {
		t.Fatalf("%d StatefulSets, want 1", len(state.StatefulSets))
	}
	return state.StatefulSets[0]
}

func assertRolloutFields(t *testing.T, sts regions.StatefulSetState, replicas, partition int) {
	t.Helper()
	if sts.Replicas != replicas || sts.Partition != partition {
		t.Errorf("replicas %d, partition %d; want %d, %d", sts.Replicas, sts.Partition, replicas, partition)
	}
	rollout := []string{ManagerRollout}
	if !slices.Equal(sts.ReplicasManagers, rollout) || !slices.Equal(sts.PartitionManagers, rollout) {
		t.Errorf("managers of replicas %v, of the partition %v; want %v alone", sts.ReplicasManagers, sts.PartitionManagers, rollout)
	}
}

func TestInstallTransfersRolloutFields(t *testing.T) {
	t.Parallel()
	// Each case is an installation that was interrupted at a different point.
	cases := map[string]func(*testing.T, *Cluster, resolvedObject){
		"from nothing": func(*testing.T, *Cluster, resolvedObject) {},
		"interrupted after creation": func(t *testing.T, c *Cluster, resolved resolvedObject) {
			if err := c.createPinnedStatefulSet(t.Context(), resolved, 3); err != nil {
				t.Fatal(err)
			}
		},
		"interrupted after adoption": func(t *testing.T, c *Cluster, resolved resolvedObject) {
			if err := c.createPinnedStatefulSet(t.Context(), resolved, 3); err != nil {
				t.Fatal(err)
			}
			if _, err := c.SetRollout(t.Context(), resolved.ref.Namespace, "db", RolloutFields{Partition: 3}, ""); err != nil {
				t.Fatal(err)
			}
		},
	}
	for name, before := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, namespace := newSandboxNamespace(t)
			object := newStatefulSetManifest(namespace, 3)
			resolved, err := c.resolveStatefulSet(t.Context(), object)
			if err != nil {
				t.Fatal(err)
			}
			before(t, c, resolved)
			for range 2 { // installing is idempotent
				if err := c.InstallStatefulSet(t.Context(), object, 3); err != nil {
					t.Fatal(err)
				}
				assertRolloutFields(t, mustObserveStatefulSet(t, c, namespace), 0, 3)
			}
			assertNoPodWasCreated(t, c, namespace)
			assertReapplyIsNoOp(t, c, namespace, object)
		})
	}
}

// assertNoPodWasCreated also checks for PVCs, which would outlive a short-lived pod.
func assertNoPodWasCreated(t *testing.T, c *Cluster, namespace string) {
	t.Helper()
	eventually(t, "the controller has seen the set", func() bool {
		sts := mustObserveStatefulSet(t, c, namespace)
		return sts.ObservedGeneration == sts.Generation
	})
	state, err := c.Observe(t.Context(), newTestScope(namespace))
	if err != nil {
		t.Fatal(err)
	}
	if len(state.Pods)+len(state.PVCs) != 0 {
		t.Errorf("pods %v, PVCs %v; an installation starts with none", state.Pods, state.PVCs)
	}
}

func assertReapplyIsNoOp(t *testing.T, c *Cluster, namespace string, object map[string]any) {
	t.Helper()
	applied, err := c.ApplyStatefulSet(t.Context(), object)
	if err != nil || applied.Changed {
		t.Errorf("applying it again: changed %v, %v", applied.Changed, err)
	}
	states, err := c.Compare(t.Context(), newTestScope(namespace), []map[string]any{object})
	if err != nil {
		t.Fatal(err)
	}
	s := states[0]
	if len(s.Conflicts)+len(s.Shared) != 0 || s.Rejected != "" || s.ClientSide != "" {
		t.Errorf("compare: %+v", s)
	}
	if !equalObjects(s.Live, s.After) {
		t.Errorf("live and after differ:\n%v\n%v", s.Live, s.After)
	}
}

// A run was interrupted after creating a StatefulSet to adopt a pod. There is no diff, although only ManagerQuorate owns the partition.
func TestCompareAfterInterruptedInstall(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	object := newStatefulSetManifest(namespace, 3)
	assert.NilError(t, unstructured.SetNestedField(object, "RollingUpdate", "spec", "updateStrategy", "type"))
	resolved, err := c.resolveStatefulSet(t.Context(), object)
	assert.NilError(t, err)
	first := resolved.object.DeepCopy()
	assert.NilError(t, unstructured.SetNestedField(first.Object, int64(3), partitionJSONKeys()...))
	_, err = c.serverSideApply(t.Context(), resolved, first, metav1.ApplyOptions{FieldManager: ManagerQuorate})
	assert.NilError(t, err)
	state := mustCompareObject(t, c, namespace, object)
	assert.DeepEqual(t, state.After, state.Live)
}

func TestInstallKeepsExistingReplicas(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	applyAsManager(t, c, newStatefulSetManifest(namespace, 2), "kubectl", false)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 0); err != nil {
		t.Fatal(err)
	}
	sts := mustObserveStatefulSet(t, c, namespace)
	if sts.Replicas != 2 || sts.Partition != 2 {
		t.Errorf("replicas %d, partition %d; want both at the 2 pods there are", sts.Replicas, sts.Partition)
	}
	if want := []string{ManagerRollout}; !slices.Equal(sts.ReplicasManagers, want) {
		t.Errorf("replicas are owned by %v, want %v", sts.ReplicasManagers, want)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 3, Partition: 3}, ""); err != nil {
		t.Fatal(err)
	}
	assertRolloutFields(t, mustObserveStatefulSet(t, c, namespace), 3, 3)
}

func TestApplyStatefulSetRefusesUnsafeStates(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if _, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3)); err == nil {
		t.Error("a set that does not exist was applied")
	}
	applyAsManager(t, c, newStatefulSetManifest(namespace, 1), ManagerQuorate, false)
	if _, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 1)); err == nil {
		t.Error("replicas would have been dropped by their only owner")
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 1, Partition: 0}, ""); err != nil {
		t.Fatal(err)
	}
	if _, err := c.ApplyStatefulSet(t.Context(), setImage(newStatefulSetManifest(namespace, 1), "example.com/db:v2")); err == nil {
		t.Error("a template was changed under a partition that lets pods be replaced")
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 1, Partition: 1}, ""); err != nil {
		t.Fatal(err)
	}
	applied, err := c.ApplyStatefulSet(t.Context(), setImage(newStatefulSetManifest(namespace, 1), "example.com/db:v2"))
	if err != nil || !applied.Changed {
		t.Errorf("changed %v, %v", applied.Changed, err)
	}
	assertRolloutFields(t, mustObserveStatefulSet(t, c, namespace), 1, 1)
}

func TestApplyStatefulSetConflicts(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	applyAsManager(t, c, setImage(newStatefulSetManifest(namespace, 0), "example.com/db:theirs"), "somebody", false)
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{}, ""); err != nil {
		t.Fatal(err)
	}
	_, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 0))
	var conflict *FieldConflictError
	if !errors.As(err, &conflict) {
		t.Fatalf("%v is no Conflict", err)
	}
	want := []regions.FieldConflict{{Manager: "somebody", Field: `.spec.template.spec.containers[name="db"].image`}}
	if !slices.Equal(conflict.Fields, want) {
		t.Errorf("conflicts %v, want %v", conflict.Fields, want)
	}
	// The remaining conflicts are only about ownership, and are forced.
	if _, err := c.ApplyStatefulSet(t.Context(), setImage(newStatefulSetManifest(namespace, 0), "example.com/db:theirs")); err != nil {
		t.Error(err)
	}
}

func TestSetRolloutPrecondition(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the controller is done writing status", func() bool {
		sts := mustObserveStatefulSet(t, c, namespace)
		return sts.ObservedGeneration == sts.Generation && sts.UpdateRevision != ""
	})
	resourceVersion := mustObserveStatefulSet(t, c, namespace).ResourceVersion
	next, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Partition: 4}, resourceVersion)
	if err != nil || next == resourceVersion {
		t.Fatalf("resourceVersion %q after %q, %v", next, resourceVersion, err)
	}
	_, err = c.SetRollout(t.Context(), namespace, "db", RolloutFields{Partition: 5}, resourceVersion)
	if !errors.Is(err, ErrObjectChanged) {
		t.Errorf("%v, want ErrChanged", err)
	}
	if _, conflicts := errors.AsType[*FieldConflictError](err); conflicts {
		t.Error("a changed resourceVersion was reported as a field conflict")
	}
	if sts := mustObserveStatefulSet(t, c, namespace); sts.Partition != 4 {
		t.Errorf("partition %d, want 4", sts.Partition)
	}
	for _, version := range []string{"", resourceVersion} {
		_, err := c.SetRollout(t.Context(), namespace, "absent", RolloutFields{}, version)
		if err == nil || !strings.Contains(err.Error(), "absent") {
			t.Errorf("a set that does not exist was stepped: %v", err)
		}
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: -1}, ""); err == nil {
		t.Error("negative replicas were accepted")
	}
}

// This verifies the documentation of SetRollout.
func TestRolloutManagerOwnsUpdateStrategyType(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	withType := func(strategy string) map[string]any {
		object := newStatefulSetManifest(namespace, 3)
		object["spec"].(map[string]any)["updateStrategy"] = map[string]any{"type": strategy}
		return object
	}
	if s := mustCompareObject(t, c, namespace, withType("RollingUpdate")); len(s.Conflicts)+len(s.Shared) != 0 || !equalObjects(s.Live,
		s.After) {
		t.Errorf("an overlay that names the same type: %+v", s)
	}
	s := mustCompareObject(t, c, namespace, withType("OnDelete"))
	want := []regions.FieldConflict{{Manager: ManagerRollout, Field: ".spec.updateStrategy.type"}}
	if !slices.Equal(checkAndClearConflictTimes(t, s.Conflicts), want) {
		t.Errorf("an overlay that says OnDelete: conflicts %v, want %v", s.Conflicts, want)
	}
	for _, strategy := range []string{"RollingUpdate", ""} { // specify the type, then omit it again
		object := newStatefulSetManifest(namespace, 3)
		if strategy != "" {
			object = withType(strategy)
		}
		if _, err := c.ApplyStatefulSet(t.Context(), object); err != nil {
			t.Error(err)
		}
		assertRolloutFields(t, mustObserveStatefulSet(t, c, namespace), 0, 3)
	}
}

func TestSetRolloutConvertsOnDeleteStrategy(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	object := newStatefulSetManifest(namespace, 0)
	if err := unstructured.SetNestedField(object["spec"].(map[string]any), "OnDelete", "updateStrategy", "type"); err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, object, "kubectl", false)
	typeless, err := c.resolveObject(t.Context(), map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": "db", "namespace": namespace},
		"spec": map[string]any{"updateStrategy": map[string]any{"rollingUpdate": map[string]any{"partition": 2}}},
	}, "")
	if err != nil {
		t.Fatal(err)
	}
	opts := metav1.ApplyOptions{FieldManager: ManagerRollout, Force: true, DryRun: []string{metav1.DryRunAll}}
	if _, err := c.serverSideApply(t.Context(), typeless, typeless.object, opts); err == nil {
		t.Error("an OnDelete set takes a partition without a type: SetRollout need not own the type")
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Partition: 2}, ""); err != nil {
		t.Fatal(err)
	}
	if sts := mustObserveStatefulSet(t, c, namespace); sts.OnDelete || sts.Partition != 2 {
		t.Errorf("OnDelete %v, partition %d", sts.OnDelete, sts.Partition)
	}
}
