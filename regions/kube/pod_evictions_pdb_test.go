package kube

import (
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/kubernetes/scheme"

	"quorate.dev/quorate/regions"
)

// newTestPDB returns a PDB that covers db-0 to db-2, with the given desiredHealthy.
func newTestPDB(healthy int32) coveringPDB {
	b := coveringPDB{PodDisruptionBudget: &policyv1.PodDisruptionBudget{}}
	b.Generation, b.Status.ObservedGeneration = 2, 2
	b.Status.ExpectedPods, b.Status.DesiredHealthy, b.Status.DisruptionsAllowed = 3, healthy, 3-healthy
	for i := range 3 {
		b.pods = append(b.pods, regions.ReplicaID{Cluster: "c1", Pool: "db", Ordinal: i})
	}
	return b
}

// withDisruptedPods adds pods to status.disruptedPods as the given manager.
func (b coveringPDB) withDisruptedPods(t *testing.T, manager string, at time.Time, pods ...string) coveringPDB {
	t.Helper()
	after := b.clone()
	if after.Status.DisruptedPods == nil {
		after.Status.DisruptedPods = map[string]metav1.Time{}
	}
	for _, pod := range pods {
		after.Status.DisruptedPods[pod] = metav1.NewTime(at)
	}
	after.Status.CurrentHealthy++
	return b.withStatusUpdate(t, manager, after)
}

func (b coveringPDB) clone() coveringPDB { return coveringPDB{b.DeepCopy(), b.pods} }

// withStatusUpdate returns the PDB after a status update, with managedFields tracked as in the API server.
func (b coveringPDB) withStatusUpdate(t *testing.T, manager string, after coveringPDB) coveringPDB {
	t.Helper()
	kind := policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget")
	fields, err := managedfields.NewDefaultFieldManager(builtinTypeConverter(), scheme.Scheme, noopDefaulter{}, scheme.Scheme, kind,
		kind.GroupVersion(), "status", nil)
	if err != nil {
		t.Fatal(err)
	}
	b.SetGroupVersionKind(kind)
	after.SetGroupVersionKind(kind)
	written, err := fields.Update(b.PodDisruptionBudget, after.PodDisruptionBudget, manager)
	if err != nil {
		t.Fatal(err)
	}
	return coveringPDB{written.(*policyv1.PodDisruptionBudget), b.pods}
}

func (b coveringPDB) disruptedPodNames() []string {
	return slices.Sorted(maps.Keys(b.Status.DisruptedPods))
}

func TestMarkAndClearDisruptedPods(t *testing.T) {
	t.Parallel()
	before, now := time.Unix(1000, 0), time.Unix(1060, 0)
	staleStatus, missingPod := newTestPDB(2), newTestPDB(2)
	staleStatus.Generation++
	missingPod.pods = missingPod.pods[1:] // db-0 is being recreated
	for name, test := range map[string]struct {
		budget    coveringPDB
		want      []string // disruptedPods after the block
		renewed   []string // entries with the current time
		remaining []string // disruptedPods after unblocking
		evicting  int
	}{
		"one disruption allowed":  {newTestPDB(2), []string{"db-0"}, []string{"db-0"}, nil, 0},
		"two disruptions allowed": {newTestPDB(1), []string{"db-0", "db-1"}, []string{"db-0", "db-1"}, nil, 0},
		"no disruption allowed":   {newTestPDB(3), nil, nil, nil, 0},
		"another one is missing":  {missingPod, []string{"db-1"}, []string{"db-1"}, nil, 0},
		"its spec is new":         {staleStatus, []string{"db-0", "db-1", "db-2"}, []string{"db-0", "db-1", "db-2"}, nil, 0},
		"refused before": {
			newTestPDB(2).withDisruptedPods(t, ManagerRollout, before, "db-0"),
			[]string{"db-0"},
			[]string{"db-0"},
			nil, 0,
		},
		"one eviction in progress": {
			newTestPDB(2).withDisruptedPods(t, "kube-apiserver", before, "db-0"),
			[]string{"db-0", "db-1"},
			[]string{"db-1"},
			[]string{"db-0"},
			1,
		},
		"one eviction in progress, refused before": {
			newTestPDB(2).withDisruptedPods(t, "kube-apiserver", before, "db-1").withDisruptedPods(t, ManagerRollout, before, "db-2"),
			[]string{"db-0", "db-1"},
			[]string{"db-0"},
			[]string{"db-1"},
			1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := test.budget.clone()
			if evicting := b.replicasBeingEvicted(); len(evicting) != test.evicting {
				t.Errorf("pods being evicted: %v", evicting)
			}
			written := b.markPodsDisrupted(now)
			if !slices.Equal(b.disruptedPodNames(), test.want) || !slices.Equal(written, test.renewed) || b.Status.DisruptionsAllowed != 0 {
				t.Errorf("disrupted pods %v, newly added %v; %d disruptions allowed", b.disruptedPodNames(), written,
					b.Status.DisruptionsAllowed)
			}
			for pod, at := range b.Status.DisruptedPods {
				if at.Time.Equal(now) != slices.Contains(test.renewed, pod) {
					t.Errorf("%s is named at %s", pod, at)
				}
			}
			// a controller sync that changes no entry
			b = test.budget.withStatusUpdate(t, ManagerRollout, b).withDisruptedPods(t, "kube-controller-manager", now)
			if released := b.clearDisruptedMarks(); released != (len(written) > 0) || !slices.Equal(b.disruptedPodNames(), test.remaining) {
				t.Errorf("released: %t; remaining: %v", released, b.disruptedPodNames())
			}
		})
	}
}

func TestPDBSelectsOnlyActiveReplicas(t *testing.T) {
	t.Parallel()
	pod := func(statefulSet, name, app string, terminating bool) corev1.Pod {
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Name: name, Labels: map[string]string{"app": app},
			OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Name: statefulSet, Controller: new(true)}},
		}}
		if terminating {
			p.DeletionTimestamp = &metav1.Time{}
		}
		return p
	}
	pods := []corev1.Pod{
		pod("db", "db-2", "db", false), pod("db", "db-1", "db", true), pod("db", "db-0", "db", false), pod("db", "db-3", "x", false),
		pod("other", "other-0", "db", false),
	}
	b := coveringPDB{PodDisruptionBudget: &policyv1.PodDisruptionBudget{Spec: policyv1.PodDisruptionBudgetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
	}}}
	b.selectReplicas(pods, []string{"db"}, "c1")
	want := []regions.ReplicaID{{Cluster: "c1", Pool: "db", Ordinal: 0}, {Cluster: "c1", Pool: "db", Ordinal: 2}}
	if !slices.Equal(b.pods, want) {
		t.Errorf("covered pods: %v", b.pods)
	}
}
