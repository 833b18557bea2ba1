package kube

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"pgregory.net/rapid"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

func TestParseConflictManager(t *testing.T) {
	for message, want := range map[string]string{
		`conflict with "kubectl"`:                                            "kubectl",
		`conflict with "a \"b\"" using v1`:                                   `a "b"`,
		`conflict with "kubectl" with subresource "scale" using apps/v1`:     "kubectl",
		`conflict with "kubectl-edit" using apps/v1 at 2026-01-01T00:00:00Z`: "kubectl-edit",
		`something else`:       "something else",
		`conflict with nobody`: "conflict with nobody",
	} {
		if got := parseConflictManager(message); got != want {
			t.Errorf("%s: %q, want %q", message, got, want)
		}
	}
}

func newManagedFieldsEntry(manager, fields string) metav1.ManagedFieldsEntry {
	return metav1.ManagedFieldsEntry{
		Manager: manager, Operation: metav1.ManagedFieldsOperationApply,
		FieldsV1: metav1.NewFieldsV1(fields),
	}
}

func TestFieldOwners(t *testing.T) {
	managed := []metav1.ManagedFieldsEntry{
		newManagedFieldsEntry("z", `{"f:spec":{"f:replicas":{}}}`),
		newManagedFieldsEntry("kubectl", `{"f:spec":{"f:replicas":{},"f:updateStrategy":{"f:rollingUpdate":{"f:partition":{}}}}}`),
		newManagedFieldsEntry("z", `{"f:spec":{"f:replicas":{}}}`),
		newManagedFieldsEntry("torn", `{"f:spec":`),
		newManagedFieldsEntry("parent", `{"f:spec":{"f:updateStrategy":{"f:type":{}}}}`),
		{Manager: "empty"},
	}
	if got := fieldOwners(managed, replicasPath()); !slices.Equal(got, []string{"kubectl", "z"}) {
		t.Errorf("replicas: %v", got)
	}
	if got := fieldOwners(managed, partitionPath()); !slices.Equal(got, []string{"kubectl"}) {
		t.Errorf("partition: %v", got)
	}
}

func TestSplitValueAndOwnershipConflicts(t *testing.T) {
	object := func(image, protocol string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{
			"containers": []any{
				map[string]any{"name": "side", "image": "other"},
				map[string]any{"name": "db", "image": image, "ports": []any{
					map[string]any{"containerPort": int64(80), "protocol": protocol, "name": "x"},
				}},
			},
			"finalizers": []any{"a", "b"},
		}}}
	}
	live := object("v1", "TCP")
	live.SetManagedFields([]metav1.ManagedFieldsEntry{newManagedFieldsEntry("m", `{"f:spec":{
		"f:containers":{"k:{\"name\":\"db\"}":{".":{},"f:image":{},"f:ports":{"k:{\"containerPort\":80,\"protocol\":\"TCP\"}":{"f:name":{}}}}},
		"f:finalizers":{"v:\"b\"":{}}}}`)})
	conflicts := []regions.FieldConflict{
		{Manager: "m", Field: `.spec.containers[name="db"].image`},
		{Manager: "m", Field: `.spec.containers[name="db"].ports[containerPort=80,protocol="TCP"].name`},
		{Manager: "m", Field: `.spec.finalizers[="b"]`},
		{Manager: "stranger", Field: ".spec.never"},
	}
	valueConflicts, shared := splitValueAndOwnershipConflicts(conflicts, live, object("v2", "TCP"))
	if want := []regions.FieldConflict{conflicts[0], conflicts[3]}; !slices.Equal(valueConflicts, want) || !slices.Equal(shared,
		[]string{"m"}) {
		t.Errorf("valued %v, shared %v", valueConflicts, shared)
	}
}

func TestForeignPodTemplateFields(t *testing.T) {
	at := metav1.NewTime(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	template := func(fields string) string { return `{"f:spec":{"f:template":` + fields + `}}` }
	entries := []metav1.ManagedFieldsEntry{
		newManagedFieldsEntry(ManagerQuorate, template(`{"f:spec":{"f:containers":{"k:{\"name\":\"db\"}":{"f:image":{}}}}}`)),
		newManagedFieldsEntry("kubectl-set",
			template(`{"f:spec":{"f:containers":{"k:{\"name\":\"db\"}":{"f:image":{},"f:ports":{"k:{\"containerPort\":80,\"protocol\":\"TCP\"}":{"f:name":{}}}}}}}`)), newManagedFieldsEntry("kubectl-rollout", template(`{"f:metadata":{"f:annotations":{"f:kubectl.kubernetes.io/restartedAt":{}}}}`)),
		newManagedFieldsEntry("autoscaler", `{"f:spec":{"f:replicas":{}}}`),
	}
	entries[1].Time = &at
	want := []regions.FieldConflict{
		{Manager: "kubectl-set", Time: at.Time, Field: `.spec.template.spec.containers[name="db"].image`},
		{
			Manager: "kubectl-set", Time: at.Time,
			Field: `.spec.template.spec.containers[name="db"].ports[containerPort=80,protocol="TCP"].name`,
		},
		{Manager: "kubectl-rollout", Field: ".spec.template.metadata.annotations.kubectl.kubernetes.io/restartedAt"},
	}
	if got := foreignPodTemplateFields(entries); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestValueAtPathHandlesInvalidPaths(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		index := rapid.IntRange(-2, 4).Draw(t, "index")
		field := rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "field")
		path := fieldpath.Path{{FieldName: &field}, {Index: &index}, {FieldName: &field}}
		in := map[string]any{"a": []any{"x", map[string]any{"a": "deep"}}}
		v, ok := valueAtPath(path, in)
		if want := field == "a" && index == 1; ok != want || (ok && v != "deep") {
			t.Fatalf("%v: %v, %v", path, v, ok)
		}
	})
}

func TestPodWaitingReason(t *testing.T) {
	status := func(name, reason string) corev1.ContainerStatus {
		return corev1.ContainerStatus{Name: name, State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: "because"},
		}}
	}
	running := corev1.ContainerStatus{Name: "db", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
	unscheduled := corev1.PodCondition{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: "0/3 nodes",
	}
	cases := []struct {
		name         string
		status       corev1.PodStatus
		reason, text string
	}{
		{"running", corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{running}}, "", ""},
		{"starting", corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{status("db", "ContainerCreating")}}, "", ""},
		{"behind init", corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{status("db", "PodInitializing")}}, "", ""},
		{
			"no image",
			corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{running, status("db", "ErrImagePull")}},
			"ErrImagePull", "container db: because",
		},
		{"init crashes", corev1.PodStatus{
			InitContainerStatuses: []corev1.ContainerStatus{status("init", "CrashLoopBackOff")},
			ContainerStatuses:     []corev1.ContainerStatus{status("db", "PodInitializing")},
		}, "CrashLoopBackOff", "container init: because"},
		{"unscheduled", corev1.PodStatus{Conditions: []corev1.PodCondition{unscheduled}}, "Unschedulable", "0/3 nodes"},
	}
	for _, tc := range cases {
		if reason, text := podWaitingReason(&corev1.Pod{Status: tc.status}); reason != tc.reason || text != tc.text {
			t.Errorf("%s: %q, %q", tc.name, reason, text)
		}
	}
}

func TestToPodState(t *testing.T) {
	controller := true
	now := metav1.NewTime(time.Unix(1000, 0))
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: "db-7", UID: "u", ResourceVersion: "8", DeletionTimestamp: &now,
			Labels:          map[string]string{appsv1.ControllerRevisionHashLabelKey: "db-1"},
			OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Name: "db", Controller: &controller}},
		},
		Spec: corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Name: "side", Image: "s"}, {Name: "db", Image: "d"}}},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: "10.0.0.1"}, {IP: "fd00::1"}},
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: now}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "side", RestartCount: 9}, {Name: "db", RestartCount: 2}},
		},
	}
	id, ok := podReplicaID(pod, []string{"db"})
	if !ok || id.Ordinal != 7 {
		t.Fatalf("%v, %v", id, ok)
	}
	got := toPodState(pod, id, "db", map[string]string{"n1": "z1"})
	want := regions.PodState{
		ID: id, UID: "u", ResourceVersion: "8", Revision: "db-1", Phase: "Running", Ready: true, ReadySince: now.Time, Terminating: true,
		IPs: []string{"10.0.0.1", "fd00::1"}, Node: "n1", Zone: "z1", Image: "d", Restarts: 2,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	pod.Labels[corev1.LabelTopologyZone], pod.Labels[appsv1.PodIndexLabel] = "z2", "3"
	id, _ = podReplicaID(pod, []string{"db"})
	if other := toPodState(pod, id, "absent", nil); other.Zone != "z2" || other.ID.Ordinal != 3 || other.Image != "s" {
		t.Errorf("%+v", other)
	}
	if _, ok := podReplicaID(pod, []string{"other"}); ok {
		t.Error("a pod of another StatefulSet was included")
	}
}

func TestIsPVCOfPools(t *testing.T) {
	sts := func(name string) *appsv1.StatefulSet {
		sts := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: name}}
		sts.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}}}
		return sts
	}
	statefulSets := []*appsv1.StatefulSet{sts("db"), sts("not-gone")}
	for pvc, want := range map[string]bool{
		"data-db-0": true, "data-db-12": true, "logs-db-0": false, "data-my-db-0": false, "db-0": false,
		"data-db": false, "data-db-x": false, "any-gone-3": true, "-gone-3": false, "": false,
		"data-not-gone-0": false, // belongs to an unrelated StatefulSet
	} {
		if got := isPVCOfPools(pvc, []string{"db", "gone"}, statefulSets); got != want {
			t.Errorf("%q: %v", pvc, got)
		}
	}
}

func TestParseRevisionTemplate(t *testing.T) {
	got := parseRevisionTemplate([]byte(`{"spec":{"template":{"$patch":"replace","spec":{"n":3}}}}`))
	if want := (map[string]any{"spec": map[string]any{"n": int64(3)}}); !reflect.DeepEqual(got, want) {
		t.Errorf("%#v", got)
	}
	if parseRevisionTemplate([]byte(`torn`)) != nil {
		t.Error("a corrupt revision has a template")
	}
}

func FuzzServersWords(f *testing.F) {
	f.Add(`conflict with "kubectl" using v1`)
	f.Add(`{"spec":{"template":{"spec":{}}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		if manager := parseConflictManager(text); manager == "" && text != "" && !strings.HasPrefix(text, `conflict with ""`) &&
			!strings.HasPrefix(text, "conflict with ``") {
			t.Errorf("%q names no manager", text)
		}
		if template := parseRevisionTemplate([]byte(text)); template != nil && !json.Valid([]byte(text)) {
			t.Errorf("%q has a template", text)
		}
		fieldOwners([]metav1.ManagedFieldsEntry{newManagedFieldsEntry("m", text)}, replicasPath())
	})
}

// A crashing sidecar does not make the database container count as stopped.
func TestContainerStateIsThatOfTheNamedContainer(t *testing.T) {
	pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{
		{Name: "waiting", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{}}},
		{Name: "running", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}},
		{Name: "exited", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}},
	}}}
	for name, want := range map[string]regions.ContainerState{
		"waiting": regions.ContainerStopped, "running": regions.ContainerRunning, "exited": regions.ContainerStopped, "absent": "",
	} {
		var database, sidecar regions.PodState
		observeContainers(pod, name, &database)
		if observeContainers(pod, "other", &sidecar); database.Container != want || sidecar.Sidecars[name] != want {
			t.Errorf("%s: got %q, and %q as a sidecar, want %q", name, database.Container, sidecar.Sidecars[name], want)
		}
	}
}
