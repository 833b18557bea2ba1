package kube

import (
	"maps"
	"slices"
	"testing"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// guardedDatabase installs three replicas and a PDB with maxUnavailable 1.
func guardedDatabase(t *testing.T) (*Cluster, Scope) {
	t.Helper()
	c, namespace := sandboxCluster(t)
	if err := c.InstallStatefulSet(t.Context(), database(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 3, Partition: 3}, ""); err != nil {
		t.Fatal(err)
	}
	most := intstr.FromInt32(1)
	_, err := c.clientset.PolicyV1().PodDisruptionBudgets(namespace).Create(t.Context(), &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: "db"},
		Spec: policyv1.PodDisruptionBudgetSpec{
			MaxUnavailable: &most, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "one replica may be evicted", func() bool { return c.budget(t, namespace).Status.DisruptionsAllowed == 1 })
	return c, dbScope(namespace)
}

func (c *Cluster) budget(t *testing.T, namespace string) *policyv1.PodDisruptionBudget {
	t.Helper()
	b, err := c.clientset.PolicyV1().PodDisruptionBudgets(namespace).Get(t.Context(), "db", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// evict uses the Eviction API, as a drain does. A dry run also checks the PDB.
func (c *Cluster) evict(t *testing.T, namespace, pod string, dry bool) error {
	t.Helper()
	options := &metav1.DeleteOptions{}
	if dry {
		options.DryRun = []string{metav1.DryRunAll}
	}
	return c.clientset.PolicyV1().Evictions(namespace).Evict(t.Context(), &policyv1.Eviction{
		ObjectMeta: metav1.ObjectMeta{Name: pod, Namespace: namespace}, DeleteOptions: options,
	})
}

// The block takes effect immediately, survives the controller's next sync, and tolerates local clock skew.
func TestHoldEvictions(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]time.Duration{"right": 0, "ahead": 3 * time.Hour, "behind": -3 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, scope := guardedDatabase(t)
			now := func() time.Time { return time.Now().Add(off) }
			for range 2 { // a renewal does not use a second disruption
				if leaving, err := c.HoldEvictions(t.Context(), scope, now); err != nil || len(leaving) > 0 {
					t.Fatalf("pods being evicted: %v: %v", leaving, err)
				}
				if err := c.evict(t, scope.Namespace, "db-1", false); !apierrors.IsTooManyRequests(err) {
					t.Fatalf("an eviction ends with %v", err)
				}
				eventually(t, "the controller recomputes the budget", func() bool {
					return c.budget(t,
						scope.Namespace).Status.CurrentHealthy == 2
				})
				if err := c.evict(t, scope.Namespace, "db-1", false); !apierrors.IsTooManyRequests(err) {
					t.Fatalf("after the controller's sync an eviction returns %v", err)
				}
				status := c.budget(t, scope.Namespace).Status
				if at := status.DisruptedPods["db-0"]; len(status.DisruptedPods) != 1 || time.Since(at.Time).Abs() > 2*clockSlack {
					t.Errorf("disrupted pods: %v", status.DisruptedPods)
				}
			}
			if err := c.ReleaseEvictions(t.Context(), scope); err != nil {
				t.Fatal(err)
			}
			eventually(t, "an eviction is allowed", func() bool { return c.evict(t, scope.Namespace, "db-1", true) == nil })
		})
	}
}

// A disruptedPods entry that the API server wrote is preserved and reported.
func TestHoldKeepsRealEvictions(t *testing.T) {
	t.Parallel()
	c, scope := guardedDatabase(t)
	eventually(t, "the note is written", func() bool {
		b := c.budget(t, scope.Namespace)
		b.Status.DisruptedPods = map[string]metav1.Time{"db-0": metav1.Now()}
		b.Status.DisruptionsAllowed = 0
		_, err := c.clientset.PolicyV1().PodDisruptionBudgets(scope.Namespace).UpdateStatus(t.Context(), b,
			metav1.UpdateOptions{FieldManager: "kube-apiserver"})
		return err == nil
	})
	leaving, err := c.HoldEvictions(t.Context(), scope, time.Now)
	if err != nil || len(leaving) != 1 || leaving[0].Ordinal != 0 {
		t.Errorf("pods being evicted: %v: %v", leaving, err)
	}
	if err := c.ReleaseEvictions(t.Context(), scope); err != nil {
		t.Fatal(err)
	}
	if named := slices.Collect(maps.Keys(c.budget(t, scope.Namespace).Status.DisruptedPods)); !slices.Equal(named, []string{"db-0"}) {
		t.Errorf("disrupted pods after the release: %v", named)
	}
}

func TestHoldEvictionsWithoutABudget(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	if _, err := c.HoldEvictions(t.Context(), dbScope(namespace), time.Now); err != nil {
		t.Error(err)
	}
	if err := c.ReleaseEvictions(t.Context(), dbScope(namespace)); err != nil {
		t.Error(err)
	}
}
