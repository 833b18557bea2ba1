//go:build soak

package e2e

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// An upgrade does not restart a replica while all nodes in its volume's availability zone are cordoned, and the plan says so. It
// continues once they are uncordoned.
func TestUpgradeWaitsForCordonedZone(t *testing.T) {
	t.Parallel()
	h := reserveOldKubernetesSandbox(t) // tests in the other sandbox need schedulable nodes
	d := newTestDeployment(t, h, "cordoned")
	d.mustApply()
	d.grantRBACMode("apply", "cordoned-apply")
	operator := *d // has exactly the printed permissions
	var usage *permissionRecorder
	operator.sandbox, usage = h.impersonateUser(t, "cordoned-apply")
	node, err := h.clients["use1"].CoreV1().Nodes().Get(t.Context(), d.getPodInUse1("cordoned-1").Spec.NodeName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	zone := node.Labels[corev1.LabelTopologyZone]
	d.setZoneCordoned(zone, true)
	defer d.setZoneCordoned(zone, false)
	podEvents := podaudit.StartRecording(t, h.clients, "cordoned")
	before := d.getPodInUse1("cordoned-1")
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	const awaited = "a node on which use1/cordoned-1 can be rescheduled (cordoned: "
	if plan := operator.mustPlan(); !slices.ContainsFunc(plan.Notes, func(note string) bool { return strings.Contains(note, awaited) }) {
		t.Errorf("the plan does not say that it waits for a node: %q", plan.Notes)
	}
	run := operator.startQuorate("apply", "--auto-approve")
	run.waitForProgress(t, "waiting for "+awaited)
	if now := d.getPodInUse1("cordoned-1"); now.UID != before.UID || now.DeletionTimestamp != nil {
		t.Error("the pod was deleted while no node could schedule it")
	}
	d.setZoneCordoned(zone, false)
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d\n%s", code, run.Output())
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
	podEvents.Close()
	podEvents.AssertOneDownAtATime(t, d.journalEntries())
	if !usage.wasUsed("use1", "get", "persistentvolumes") {
		t.Error("the nodes that can attach the replica's volume were not checked")
	}
}

func (d *testDeployment) getPodInUse1(name string) *corev1.Pod {
	d.t.Helper()
	pod, err := d.sandbox.clients["use1"].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	return pod
}

// setZoneCordoned cordons or uncordons all nodes in an availability zone of use1.
func (d *testDeployment) setZoneCordoned(zone string, cordoned bool) {
	d.t.Helper()
	nodes := d.sandbox.clients["use1"].CoreV1().Nodes()
	list, err := nodes.List(d.t.Context(), metav1.ListOptions{LabelSelector: corev1.LabelTopologyZone + "=" + zone})
	if err != nil || len(list.Items) == 0 {
		d.t.Fatalf("zone %s has %d nodes, %v", zone, len(list.Items), err)
	}
	patch := `{"spec":{"unschedulable":true}}`
	if !cordoned {
		patch = `{"spec":{"unschedulable":null}}`
	}
	for _, node := range list.Items {
		if _, err := nodes.Patch(d.t.Context(), node.Name, types.StrategicMergePatchType, []byte(patch),
			metav1.PatchOptions{}); err != nil {
			d.t.Fatal(err)
		}
	}
}
