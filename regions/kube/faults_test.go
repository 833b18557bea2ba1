package kube

import (
	"context"
	"fmt"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// broken installs two replicas, and injects a fault that keeps them down.
func broken(t *testing.T, lasts time.Duration) (*Cluster, Fault) {
	t.Helper()
	c, namespace := sandboxCluster(t)
	if err := c.InstallStatefulSet(t.Context(), database(namespace, 2), 2); err != nil {
		t.Fatal(err)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 2, Partition: 2}, ""); err != nil {
		t.Fatal(err)
	}
	f := Fault{
		Deployment: "bank", Namespace: namespace, Pods: []string{"db-0", "db-1"}, Stay: true, Image: "quorate.test/none",
		Sets: []string{"a-former-one", "db"}, Lasts: lasts,
	}
	eventually(t, "two pods", func() bool { return dbPods(t, c, f) == 2 })
	for range 2 { // BeginFault is idempotent
		if err := c.BeginFault(t.Context(), f); err != nil {
			t.Fatal(err)
		}
	}
	if n := dbPods(t, c, f); n != 1 { // only the wakeup pod remains
		t.Fatalf("%d pods still exist", n)
	}
	if state, err := c.Observe(t.Context(), Scope{Deployment: f.Deployment, Namespace: f.Namespace, Pools: f.Sets}); err != nil ||
		len(state.Pods) > 0 {
		t.Fatalf("the alarm counts as a replica: %+v (%v)", state.Pods, err)
	}
	return c, f
}

func dbPods(t *testing.T, c *Cluster, f Fault) int {
	t.Helper()
	list, err := c.clientset.CoreV1().Pods(f.Namespace).List(t.Context(), metav1.ListOptions{LabelSelector: "app=db"})
	if err != nil {
		t.Fatal(err)
	}
	return len(list.Items)
}

// nothingLeft waits until the fault's objects are gone and both pods are back.
func nothingLeft(t *testing.T, c *Cluster, f Fault) {
	t.Helper()
	eventually(t, "an end of the failure", func() bool {
		_, job := c.clientset.BatchV1().Jobs(f.Namespace).Get(t.Context(), f.name(), metav1.GetOptions{})
		_, quota := c.clientset.CoreV1().ResourceQuotas(f.Namespace).Get(t.Context(), f.name(), metav1.GetOptions{})
		return apierrors.IsNotFound(job) && apierrors.IsNotFound(quota)
	})
	eventually(t, "two pods again", func() bool { return dbPods(t, c, f) == 2 })
	set, err := c.clientset.AppsV1().StatefulSets(f.Namespace).Get(t.Context(), "db", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if value, left := set.Annotations[faultLabel]; left {
		t.Errorf("the StatefulSet keeps the annotation %q", value)
	}
}

func TestAFailureEndsByItself(t *testing.T) {
	t.Parallel()
	began := time.Now()
	c, f := broken(t, 6*time.Second)
	if err := c.RenewFault(t.Context(), f, time.Since(began)); err != nil {
		t.Fatal(err)
	}
	renewed := time.Now()
	nothingLeft(t, c, f)
	if lasted := time.Since(renewed); lasted < 5*time.Second {
		t.Errorf("it ended %s after it was renewed for 6s", lasted)
	}
	if err := c.RenewFault(t.Context(), f, 0); err == nil {
		t.Error("an expired failure was renewed")
	}
}

// The replicas return soon after the fault expires, although the StatefulSet controller's backoff exceeds ten minutes by then.
func TestReplicasAreBackWithoutQuorate(t *testing.T) {
	t.Parallel()
	c, f := broken(t, 15*time.Second)
	sets := c.clientset.AppsV1().StatefulSets(f.Namespace)
	for i := range 18 { // 5 ms × 2¹⁷ is more than ten minutes
		set, err := sets.Patch(t.Context(), "db", types.MergePatchType, fmt.Appendf(nil, `{"spec":{"minReadySeconds":%d}}`, i%2),
			metav1.PatchOptions{})
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "another attempt to create the pods", func() bool {
			seen, err := sets.Get(t.Context(), "db", metav1.GetOptions{})
			return err == nil && seen.Status.ObservedGeneration >= set.Generation
		})
	}
	nothingLeft(t, c, f)
}

func TestAFailureIsEnded(t *testing.T) {
	t.Parallel()
	c, f := broken(t, time.Hour)
	for range 2 {
		if err := c.EndFault(context.WithoutCancel(t.Context()), f); err != nil {
			t.Fatal(err)
		}
	}
	nothingLeft(t, c, f)
}

func TestARestartIsNoLastingFailure(t *testing.T) {
	t.Parallel()
	c, f := broken(t, time.Hour)
	if err := c.EndFault(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	nothingLeft(t, c, f)
	f.Stay, f.Pods = false, f.Pods[:1]
	if err := c.BeginFault(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	if err := c.RenewFault(t.Context(), f, 0); err != nil {
		t.Errorf("renewed: %v", err)
	}
	nothingLeft(t, c, f)
}
