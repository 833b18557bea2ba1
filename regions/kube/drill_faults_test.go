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

// installDatabaseWithFault installs two replicas, and injects a fault that keeps them down.
func installDatabaseWithFault(t *testing.T, duration time.Duration) (*Cluster, Fault) {
	t.Helper()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 2), 2); err != nil {
		t.Fatal(err)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 2, Partition: 2}, ""); err != nil {
		t.Fatal(err)
	}
	f := Fault{
		Deployment: "bank", Namespace: namespace, Pods: []string{"db-0", "db-1"}, Stay: true, Image: "quorate.test/none",
		StatefulSets: []string{"a-former-one", "db"}, Duration: duration,
	}
	eventually(t, "two pods", func() bool { return countDatabasePods(t, c, f) == 2 })
	for range 2 { // BeginFault is idempotent
		if err := c.BeginFault(t.Context(), f); err != nil {
			t.Fatal(err)
		}
	}
	if n := countDatabasePods(t, c, f); n != 1 { // only the wakeup pod remains
		t.Fatalf("%d pods still exist", n)
	}
	if state, err := c.Observe(t.Context(), Scope{Deployment: f.Deployment, Namespace: f.Namespace, Pools: f.StatefulSets}); err != nil ||
		len(state.Pods) > 0 {
		t.Fatalf("the alarm counts as a replica: %+v (%v)", state.Pods, err)
	}
	return c, f
}

func countDatabasePods(t *testing.T, c *Cluster, f Fault) int {
	t.Helper()
	list, err := c.clientset.CoreV1().Pods(f.Namespace).List(t.Context(), metav1.ListOptions{LabelSelector: "app=db"})
	if err != nil {
		t.Fatal(err)
	}
	return len(list.Items)
}

// waitForFaultCleanup waits until the fault's objects are gone and both pods are back.
func waitForFaultCleanup(t *testing.T, c *Cluster, f Fault) {
	t.Helper()
	eventually(t, "an end of the failure", func() bool {
		_, job := c.clientset.BatchV1().Jobs(f.Namespace).Get(t.Context(), f.objectName(), metav1.GetOptions{})
		_, quota := c.clientset.CoreV1().ResourceQuotas(f.Namespace).Get(t.Context(), f.objectName(), metav1.GetOptions{})
		return apierrors.IsNotFound(job) && apierrors.IsNotFound(quota)
	})
	eventually(t, "two pods again", func() bool { return countDatabasePods(t, c, f) == 2 })
	sts, err := c.clientset.AppsV1().StatefulSets(f.Namespace).Get(t.Context(), "db", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if value, exists := sts.Annotations[drillLabel]; exists {
		t.Errorf("the StatefulSet keeps the annotation %q", value)
	}
}

func TestFaultExpiresWithoutRenewal(t *testing.T) {
	t.Parallel()
	start := time.Now()
	c, f := installDatabaseWithFault(t, time.Hour) // a short fault could expire during the setup
	f.Duration = 6 * time.Second
	renewed := time.Now() // before the request, whose duration counts towards the 6s
	if err := c.RenewFault(t.Context(), f, renewed.Sub(start)); err != nil {
		t.Fatal(err)
	}
	waitForFaultCleanup(t, c, f)
	if lasted := time.Since(renewed); lasted < 5*time.Second {
		t.Errorf("it ended %s after it was renewed for 6s", lasted)
	}
	if err := c.RenewFault(t.Context(), f, 0); err == nil {
		t.Error("an expired failure was renewed")
	}
}

// The replicas return soon after the fault expires, although the StatefulSet controller's backoff exceeds ten minutes by then.
func TestWakeupPodRestoresReplicasDespiteBackoff(t *testing.T) {
	t.Parallel()
	c, f := installDatabaseWithFault(t, 15*time.Second)
	statefulSets := c.clientset.AppsV1().StatefulSets(f.Namespace)
	for i := range 18 { // 5 ms × 2¹⁷ is more than ten minutes
		sts, err := statefulSets.Patch(t.Context(), "db", types.MergePatchType, fmt.Appendf(nil, `{"spec":{"minReadySeconds":%d}}`, i%2),
			metav1.PatchOptions{})
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "another attempt to create the pods", func() bool {
			observed, err := statefulSets.Get(t.Context(), "db", metav1.GetOptions{})
			return err == nil && observed.Status.ObservedGeneration >= sts.Generation
		})
	}
	waitForFaultCleanup(t, c, f)
}

func TestEndFaultIsIdempotent(t *testing.T) {
	t.Parallel()
	c, f := installDatabaseWithFault(t, time.Hour)
	for range 2 {
		if err := c.EndFault(context.WithoutCancel(t.Context()), f); err != nil {
			t.Fatal(err)
		}
	}
	waitForFaultCleanup(t, c, f)
}

func TestOneOffPodKillLeavesNoJob(t *testing.T) {
	t.Parallel()
	c, f := installDatabaseWithFault(t, time.Hour)
	if err := c.EndFault(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	waitForFaultCleanup(t, c, f)
	f.Stay, f.Pods = false, f.Pods[:1]
	if err := c.BeginFault(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	if err := c.RenewFault(t.Context(), f, 0); err != nil {
		t.Errorf("renewed: %v", err)
	}
	waitForFaultCleanup(t, c, f)
}
