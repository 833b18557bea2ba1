//go:build soak

package e2e

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// An upgrade does not restart a replica while all nodes in its volume's availability zone are cordoned, and the plan says so. It
// continues once they are uncordoned.
func TestUpgradeOfACordonedZone(t *testing.T) {
	h := sandbox(t, "stopped") // tests in the other sandboxes need schedulable nodes
	t.Parallel()
	h.reserve(t)
	b := newBank(t, h, "cordoned")
	b.apply()
	b.grant("apply", "cordoned-apply")
	operator := *b // has exactly the printed permissions
	var record *recorder
	operator.sandbox, record = h.as(t, "cordoned-apply")
	zone := b.pod("cordoned-1").Labels[corev1.LabelTopologyZone]
	b.cordon(zone, true)
	defer b.cordon(zone, false)
	recorded := podwatch.Record(t, h.clients, "cordoned")
	before := b.pod("cordoned-1")
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	const awaited = "a node on which use1/cordoned-1 can be rescheduled (cordoned: "
	if plan := operator.plan(); !slices.ContainsFunc(plan.Notes, func(note string) bool { return strings.Contains(note, awaited) }) {
		t.Errorf("the plan does not say that it waits for a node: %q", plan.Notes)
	}
	run := operator.start("apply", "--auto-approve")
	run.narrates(t, "waiting for "+awaited)
	if now := b.pod("cordoned-1"); now.UID != before.UID || now.DeletionTimestamp != nil {
		t.Error("the pod was deleted while no node could schedule it")
	}
	b.cordon(zone, false)
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d\n%s", code, run.Output())
	}
	b.expectSettled()
	b.expectEmpty()
	recorded.Close()
	recorded.Judge(t, b.journals())
	if !record.made("use1", "get", "persistentvolumes") {
		t.Error("the nodes that can attach the replica's volume were not checked")
	}
}

func (b *bank) pod(name string) *corev1.Pod {
	b.t.Helper()
	pod, err := b.sandbox.clients["use1"].CoreV1().Pods(b.settings.Name).Get(b.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return pod
}

// cordon cordons or uncordons all nodes in an availability zone of use1.
func (b *bank) cordon(zone string, on bool) {
	b.t.Helper()
	nodes := b.sandbox.clients["use1"].CoreV1().Nodes()
	list, err := nodes.List(b.t.Context(), metav1.ListOptions{LabelSelector: corev1.LabelTopologyZone + "=" + zone})
	if err != nil || len(list.Items) == 0 {
		b.t.Fatalf("zone %s has %d nodes, %v", zone, len(list.Items), err)
	}
	patch := `{"spec":{"unschedulable":true}}`
	if !on {
		patch = `{"spec":{"unschedulable":null}}`
	}
	for _, node := range list.Items {
		if _, err := nodes.Patch(b.t.Context(), node.Name, types.StrategicMergePatchType, []byte(patch),
			metav1.PatchOptions{}); err != nil {
			b.t.Fatal(err)
		}
	}
}
