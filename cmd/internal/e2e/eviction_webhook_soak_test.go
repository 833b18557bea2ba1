//go:build soak

package e2e

import (
	"context"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions/drains"
)

// The API server calls the real webhook, which follows changes to its Secret and admits a safe eviction.
func TestEvictionWebhookFollowsItsSecret(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "drained")
	d.enableEvictionWebhook("Fail")
	d.mustApply()
	d.expectEmptyPlan()
	d.waitForCoordinatedDrains()

	// Without the webhook, the eviction of the probe's name would fail with NotFound.
	waitForProbeResult := func(what string, isExpected func(error) bool) {
		d.waitForCondition(what, func(ctx context.Context) (bool, error) {
			return isExpected(d.requestEviction(ctx, "use1", drains.ProbeName("drained"))), nil
		})
	}
	waitForProbeResult("the denial of the probe", apierrors.IsForbidden)
	_, err := d.sandbox.clients["use1"].CoreV1().Secrets("drained").Patch(t.Context(), drains.SecretName("drained"), types.MergePatchType,
		[]byte(`{"stringData": {"path": "/other"}}`), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	waitForProbeResult("the denial of a request to the previous path", apierrors.IsTooManyRequests)
	d.mustApply()
	waitForProbeResult("the registration of the new path", apierrors.IsForbidden)

	d.waitForCondition("the admission of an eviction", func(ctx context.Context) (bool, error) {
		err := d.requestEviction(ctx, "use1", "drained-1")
		if apierrors.IsTooManyRequests(err) {
			return false, nil
		}
		return true, err
	})
}
