//go:build soak

package e2e

import (
	"context"
	"testing"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// While a replica in one region is updated, evictions in another region are denied. They succeed after the run.
func TestEvictionDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "evicted")
	b.apply()
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	run := b.start("apply", "--auto-approve")
	run.narrates(t, "usw1/evicted-1")
	b.awaitUp("usw1", "evicted-1", false)
	if err := b.evict("euw1", "evicted-0"); !apierrors.IsTooManyRequests(err) {
		t.Errorf("eviction in euw1 while a replica of usw1 is down: %v", err)
	}
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d\n%s", code, run.Output())
	}
	b.await("the eviction in euw1", func(context.Context) (bool, error) {
		err := b.evict("euw1", "evicted-0")
		if apierrors.IsTooManyRequests(err) { // the disruption controller has not updated the PDB status yet
			return false, nil
		}
		return true, err
	})
	b.awaitUp("euw1", "evicted-0", true)
	b.expectSettled()
	b.expectEmpty()
}

// evict uses the Eviction API, as `kubectl drain` does.
func (b *bank) evict(cluster, pod string) error {
	b.t.Helper()
	return b.sandbox.clients[cluster].PolicyV1().Evictions(b.settings.Name).Evict(b.t.Context(), &policyv1.Eviction{
		ObjectMeta: metav1.ObjectMeta{Name: pod, Namespace: b.settings.Name},
	})
}
