package kube

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"quorate.dev/quorate/regions/drains"
)

// installDatabaseWithPDB installs three replicas and a PDB with maxUnavailable 1.
func installDatabaseWithPDB(t *testing.T) (*Cluster, Scope) {
	t.Helper()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 3, Partition: 3}, ""); err != nil {
		t.Fatal(err)
	}
	maxUnavailable := intstr.FromInt32(1)
	_, err := c.clientset.PolicyV1().PodDisruptionBudgets(namespace).Create(t.Context(), &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: "db"},
		Spec: policyv1.PodDisruptionBudgetSpec{
			MaxUnavailable: &maxUnavailable, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "one replica may be evicted", func() bool { return c.mustGetPDB(t, namespace).Status.DisruptionsAllowed == 1 })
	return c, newTestScope(namespace)
}

func (c *Cluster) mustGetPDB(t *testing.T, namespace string) *policyv1.PodDisruptionBudget {
	t.Helper()
	b, err := c.clientset.PolicyV1().PodDisruptionBudgets(namespace).Get(t.Context(), "db", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// evictPod uses the Eviction API, as a drain does. A dry run also checks the PDB.
func (c *Cluster) evictPod(t *testing.T, namespace, pod string, dryRun bool) error {
	t.Helper()
	options := &metav1.DeleteOptions{}
	if dryRun {
		options.DryRun = []string{metav1.DryRunAll}
	}
	return c.clientset.PolicyV1().Evictions(namespace).Evict(t.Context(), &policyv1.Eviction{
		ObjectMeta: metav1.ObjectMeta{Name: pod, Namespace: namespace}, DeleteOptions: options,
	})
}

// The block takes effect immediately, survives the controller's next sync, and tolerates local clock skew.
func TestBlockEvictions(t *testing.T) {
	t.Parallel()
	for name, skew := range map[string]time.Duration{"right": 0, "ahead": 3 * time.Hour, "behind": -3 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, scope := installDatabaseWithPDB(t)
			now := func() time.Time { return time.Now().Add(skew) }
			for range 2 { // a renewal does not use a second disruption
				if evicting, err := c.BlockEvictions(t.Context(), scope, now); err != nil || len(evicting) > 0 {
					t.Fatalf("pods being evicted: %v: %v", evicting, err)
				}
				if err := c.evictPod(t, scope.Namespace, "db-1", false); !apierrors.IsTooManyRequests(err) {
					t.Fatalf("an eviction ends with %v", err)
				}
				eventually(t, "the controller recomputes the budget", func() bool {
					return c.mustGetPDB(t,
						scope.Namespace).Status.CurrentHealthy == 2
				})
				if err := c.evictPod(t, scope.Namespace, "db-1", false); !apierrors.IsTooManyRequests(err) {
					t.Fatalf("after the controller's sync an eviction returns %v", err)
				}
				status := c.mustGetPDB(t, scope.Namespace).Status
				if at := status.DisruptedPods["db-0"]; len(status.DisruptedPods) != 1 || time.Since(at.Time).Abs() > 2*clockSkewTolerance {
					t.Errorf("disrupted pods: %v", status.DisruptedPods)
				}
			}
			if err := c.UnblockEvictions(t.Context(), scope); err != nil {
				t.Fatal(err)
			}
			eventually(t, "an eviction is allowed", func() bool { return c.evictPod(t, scope.Namespace, "db-1", true) == nil })
		})
	}
}

// Each holder releases only its own hold, and the block ends with the last one.
func TestEvictionHoldsAreIndependent(t *testing.T) {
	t.Parallel()
	c, scope := installDatabaseWithPDB(t)
	assert.NilError(t, c.DryRunEvictionBlock(t.Context(), scope))
	assert.NilError(t, c.evictPod(t, scope.Namespace, "db-1", true))
	holders := []string{drains.HolderRun, drains.HolderWebhook + "a", drains.HolderWebhook + "b"}
	for range holders {
		holders = append(holders[1:], holders[0])
		for _, holder := range holders {
			_, err := c.SetEvictionBlock(t.Context(), scope, holder, "why", time.Now)
			assert.NilError(t, err)
		}
		for _, holder := range holders {
			eventually(t, "the controller recomputes the budget", func() bool {
				return c.mustGetPDB(t, scope.Namespace).Status.CurrentHealthy == 2
			})
			status := c.mustGetPDB(t, scope.Namespace).Status
			assert.Equal(t, len(status.DisruptedPods), 1)
			assert.Assert(t, meta.IsStatusConditionTrue(status.Conditions, "quorate.dev/BlockedBy"+holder))
			assert.Assert(t, apierrors.IsTooManyRequests(c.evictPod(t, scope.Namespace, "db-1", true)))
			assert.NilError(t, c.ReleaseEvictionBlocks(t.Context(), scope, holder))
		}
		eventually(t, "an eviction is allowed", func() bool { return c.evictPod(t, scope.Namespace, "db-1", true) == nil })
	}
}

// A disruptedPods entry that the API server wrote is preserved and reported.
func TestBlockEvictionsPreservesAllowedEviction(t *testing.T) {
	t.Parallel()
	c, scope := installDatabaseWithPDB(t)
	eventually(t, "the note is written", func() bool {
		b := c.mustGetPDB(t, scope.Namespace)
		b.Status.DisruptedPods = map[string]metav1.Time{"db-0": metav1.Now()}
		b.Status.DisruptionsAllowed = 0
		_, err := c.clientset.PolicyV1().PodDisruptionBudgets(scope.Namespace).UpdateStatus(t.Context(), b,
			metav1.UpdateOptions{FieldManager: "kube-apiserver"})
		return err == nil
	})
	evicting, err := c.BlockEvictions(t.Context(), scope, time.Now)
	if err != nil || len(evicting) != 1 || evicting[0].Ordinal != 0 {
		t.Errorf("pods being evicted: %v: %v", evicting, err)
	}
	if err := c.UnblockEvictions(t.Context(), scope); err != nil {
		t.Fatal(err)
	}
	if named := slices.Collect(maps.Keys(c.mustGetPDB(t, scope.Namespace).Status.DisruptedPods)); !slices.Equal(named, []string{"db-0"}) {
		t.Errorf("disrupted pods after the release: %v", named)
	}
}

func TestBlockEvictionsWithoutPDBIsNoOp(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if _, err := c.BlockEvictions(t.Context(), newTestScope(namespace), time.Now); err != nil {
		t.Error(err)
	}
	if err := c.UnblockEvictions(t.Context(), newTestScope(namespace)); err != nil {
		t.Error(err)
	}
}
