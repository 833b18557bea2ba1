package kubelet

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/sandbox/internal/kubefake"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func TestSyncNodeReportsStatusAndHeartbeats(t *testing.T) {
	sim, clock := newTestSimulator(t, t.TempDir())
	client := kubefake.NewClientset(
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{
			Name:        "played",
			Annotations: map[string]string{state.AnnotationNodeInternalIP: "10.192.0.1"},
		}},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "foreign"}},
	)
	informers := newInformerSet(client, 0)
	s := newClusterSession(sim, state.Cluster{Name: "use1", Ports: state.Ports{Kubelet: 7}})
	w := newClusterWorker(s, client, informers)
	defer w.shutDownQueues()
	store := informers.nodes.GetStore()
	// syncAndGet syncs the current version of a node and returns its new status.
	syncAndGet := func(name string) corev1.NodeStatus {
		t.Helper()
		for _, refresh := range []bool{true, false} {
			node, err := client.CoreV1().Nodes().Get(t.Context(), name, metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if !refresh {
				return node.Status
			}
			if err := store.Add(node); err != nil {
				t.Fatal(err)
			}
			if err := w.syncNode(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		panic("unreachable")
	}
	first := syncAndGet("played")
	ready := first.Conditions[0]
	if ready.Type != corev1.NodeReady || ready.Status != corev1.ConditionTrue || first.DaemonEndpoints.KubeletEndpoint.Port != 7 ||
		first.Allocatable.Pods().IsZero() {
		t.Errorf("the node became %+v", first)
	}
	if first.NodeInfo.KubeletVersion != "v1.35.3" {
		t.Errorf("a node of a Kubernetes v1.35.3 sandbox reports version %s", first.NodeInfo.KubeletVersion)
	}
	if addresses := first.Addresses; len(addresses) != 3 || addresses[1].Address != "10.192.0.1" || addresses[2].Address != "127.0.0.1" {
		t.Errorf("addresses %+v", addresses)
	}
	if other := syncAndGet("foreign"); len(other.Conditions) != 0 {
		t.Errorf("a node that is not the sandbox's became %+v", other)
	}
	clock.advance(time.Minute)
	if again := syncAndGet("played").Conditions[0]; !again.LastHeartbeatTime.Equal(&ready.LastHeartbeatTime) {
		t.Error("a healthy node is updated again after a minute")
	}
	clock.advance(nodeHeartbeatInterval)
	again := syncAndGet("played").Conditions[0]
	if !again.LastHeartbeatTime.After(ready.LastHeartbeatTime.Time) || !again.LastTransitionTime.Equal(&ready.LastTransitionTime) {
		t.Errorf("its next heartbeat: %+v", again)
	}
	node, err := client.CoreV1().Nodes().Get(t.Context(), "played", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	node.Status.Conditions[0].Status = corev1.ConditionUnknown // as the node controller does after missed heartbeats
	if _, err := client.CoreV1().Nodes().UpdateStatus(t.Context(), node, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if healed := syncAndGet("played").Conditions[0]; healed.Status != corev1.ConditionTrue {
		t.Errorf("a node that was marked unreachable stays %s", healed.Status)
	}
}
