package loadbalancer

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/sandbox/internal/kubefake"
)

func TestFinalizerPrecedesAddressAndDelaysDeletion(t *testing.T) {
	service := newService("db", "1", "")
	r := &reconciler{Controller: Controller{Client: kubefake.NewClientset(&service)}, tracker: *newTracker()}
	r.tracker.updateAt(0, withPod(service, "p1"))
	r.tracker.updateAt(2, withPod(service, "p1"))
	update := func(deletedBefore int64) bool {
		updated, err := r.updateService(t.Context(), service.DeepCopy(), time.Unix(deletedBefore, 0))
		assert.NilError(t, err)
		if updated {
			live, err := r.Client.CoreV1().Services("ns").Get(t.Context(), "db", metav1.GetOptions{})
			assert.NilError(t, err)
			service = *live
		}
		return updated
	}
	assert.Assert(t, update(0) && len(service.Finalizers) == 1 && len(service.Status.LoadBalancer.Ingress) == 0)
	assert.Assert(t, update(0) && *service.Status.LoadBalancer.Ingress[0].IPMode == corev1.LoadBalancerIPModeProxy)
	assert.Assert(t, !update(0))
	service.DeletionTimestamp = &metav1.Time{Time: time.Unix(10, 0)}
	assert.Assert(t, !update(9))
	assert.Assert(t, update(11) && len(service.Finalizers) == 0)
}
