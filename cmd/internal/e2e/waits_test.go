package e2e

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// awaitUp waits until a pod's readiness equals ready. A missing or terminating pod counts as not ready.
func (b *bank) awaitUp(cluster, name string, up bool) {
	b.t.Helper()
	b.await(name+" of "+cluster, func(ctx context.Context) (bool, error) {
		pod, err := b.sandbox.clients[cluster].CoreV1().Pods(b.settings.Name).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return !up, nil
		}
		return err == nil && unsettled(*pod) != up, err
	})
}

func (b *bank) await(what string, holds func(context.Context) (bool, error)) {
	b.t.Helper()
	if err := wait.PollUntilContextTimeout(b.t.Context(), 20*time.Millisecond, patience, true, holds); err != nil {
		b.t.Fatalf("%s: %v", what, err)
	}
}
