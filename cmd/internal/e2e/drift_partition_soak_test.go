//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// External changes are reported with their field manager, invalidate saved plans, and are reverted or adopted only on request. `release`
// and `release --undo` restart no pod.
func TestDriftDetectionAndPartitionUnpin(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "hands")
	d.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	counter := newRequestCounter(t, d.sandbox)
	proxied := *d
	proxied.sandbox = counter.sandbox
	proxied.expectExit(0, "plan", "--read-only")
	if verbs := counter.observedVerbs(); !slices.Equal(verbs, []string{"GET"}) {
		t.Errorf("before the installation, a read-only plan sent %v", verbs)
	}
	file := filepath.Join(d.dir, "offline.plan")
	d.expectExit(0, "plan", "--offline", "-o", file)
	d.expectExit(0, "apply", file) // needs no approval and no terminal
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "hands")
	d.checkManualImageChange()
	d.checkDeletedObjectIsRecreated()
	d.checkManualScaleUp()
	d.checkPartitionUnpinAndRepin()
	d.checkReadOnlyPlan(counter, &proxied)
	podEvents.Close()
	for _, cluster := range clusterNames {
		for _, e := range podEvents.Events(cluster) {
			if !e.Ready && e.Pod != "hands-3" {
				t.Errorf("%s/%s went down", cluster, e.Pod)
			}
		}
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// checkManualImageChange checks that a manually set field makes a saved plan stale and a new plan refused. Only --force-manager with the
// right manager reverts it.
func (d *testDeployment) checkManualImageChange() {
	d.t.Helper()
	file := filepath.Join(d.dir, "image.plan")
	d.writeTopology(func(s *topologySettings) { s.Soak = "301ms" })
	d.expectExit(0, "plan", "-o", file)
	patch := `{"spec":{"template":{"spec":{"containers":[{"name":"cockroachdb","image":"cockroachdb/cockroach:v9"}]}}}}`
	_, err := d.sandbox.clients["use1"].AppsV1().StatefulSets("hands").Patch(d.t.Context(), "hands", types.StrategicMergePatchType,
		[]byte(patch), metav1.PatchOptions{FieldManager: "somebody"})
	if err != nil {
		d.t.Fatal(err)
	}
	entries := len(d.journalEntries())
	stale := d.expectExit(16, "apply", file)
	for _, fact := range []string{
		"use1", "StatefulSet/hands/hands", "spec.template.spec.containers[cockroachdb].image", "cockroach:v25.4.0", "cockroach:v9",
		`"somebody"`,
	} {
		if !strings.Contains(stale.stderr, fact) {
			d.t.Errorf("the list of changes lacks %s:\n%s", fact, stale.stderr)
		}
	}
	if len(d.journalEntries()) != entries {
		d.t.Error("a run started")
	}
	refused := d.expectExit(12, "apply", "--auto-approve", "--force-manager", "somebody-else")
	if !strings.Contains(refused.stdout, "quorate apply --force-manager somebody -f ") {
		d.t.Errorf("the refusal names no command:\n%s", refused.stdout)
	}
	d.expectExit(0, "apply", "--auto-approve", "--force-manager", "somebody")
	d.expectEmptyPlan()
}

func (d *testDeployment) checkDeletedObjectIsRecreated() {
	d.t.Helper()
	err := d.sandbox.clients["usw1"].PolicyV1().PodDisruptionBudgets("hands").Delete(d.t.Context(), "hands", metav1.DeleteOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	if plan := d.mustPlan(); !slices.ContainsFunc(plan.Notes, func(note string) bool {
		return strings.Contains(note, "PodDisruptionBudget/hands/hands")
	}) {
		d.t.Errorf("the deleted object is not named: %q", plan.Notes)
	}
	d.mustApply()
	d.expectEmptyPlan()
}

// checkManualScaleUp checks that the plan is refused and suggests a topology edit, after which quorate owns the replica count again.
func (d *testDeployment) checkManualScaleUp() {
	d.t.Helper()
	sets := d.sandbox.clients["euw1"].AppsV1().StatefulSets("hands")
	scale := &autoscalingv1.Scale{
		ObjectMeta: metav1.ObjectMeta{Name: "hands", Namespace: "hands"}, Spec: autoscalingv1.ScaleSpec{Replicas: 4},
	}
	if _, err := sets.UpdateScale(d.t.Context(), "hands", scale, metav1.UpdateOptions{FieldManager: "kubectl"}); err != nil {
		d.t.Fatal(err)
	}
	r := d.expectExit(12, "plan")
	for _, want := range []string{"kubectl", "`replicas: 4`", "euw1", d.topologyPath() + ":"} {
		if !strings.Contains(r.stdout, want) {
			d.t.Errorf("the refusal does not say %q:\n%s", want, r.stdout)
		}
	}
	d.writeTopology(func(s *topologySettings) { s.Replicas["euw1"] = 4 })
	d.mustApply()
	owned := slices.ContainsFunc(d.getStatefulSet("euw1").ManagedFields, func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == "quorate-rollout" && strings.Contains(string(entry.FieldsV1.GetRawBytes()), "f:replicas")
	})
	if !owned {
		d.t.Error("after the edit, no quorate field manager owns replicas")
	}
	d.expectEmptyPlan()
}

// rollingUpdatePartition returns 0 if the field is unset.
func rollingUpdatePartition(sts *appsv1.StatefulSet) int32 {
	if rolling := sts.Spec.UpdateStrategy.RollingUpdate; rolling != nil && rolling.Partition != nil {
		return *rolling.Partition
	}
	return 0
}

func (d *testDeployment) getStatefulSet(cluster string) *appsv1.StatefulSet {
	d.t.Helper()
	sts, err := d.sandbox.clients[cluster].AppsV1().StatefulSets(d.settings.Name).Get(d.t.Context(), d.settings.Name, metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	return sts
}

// checkPartitionUnpinAndRepin checks that `release` unpins the partition and keeps the replica count, that plans leave it unpinned, and
// that --undo pins it again.
func (d *testDeployment) checkPartitionUnpinAndRepin() {
	d.t.Helper()
	d.expectExit(0, "release", "us-east1", "--auto-approve")
	sts := d.getStatefulSet("use1")
	if *sts.Spec.Replicas != 3 || rollingUpdatePartition(sts) != 0 || d.partitionPinState("use1") != "released" ||
		d.partitionPinState("usw1") != "held" {
		d.t.Errorf("after a release: %d replicas, partition %d, %s", *sts.Spec.Replicas, rollingUpdatePartition(sts),
			d.partitionPinState("use1"))
	}
	d.expectEmptyPlan()
	d.waitForStatefulSetAvailable(sts)
	d.expectExit(0, "release", "--undo", "use1", "--auto-approve")
	if sts := d.getStatefulSet("use1"); *sts.Spec.Replicas != 3 || rollingUpdatePartition(sts) != 3 ||
		d.partitionPinState("use1") != "held" {
		d.t.Errorf("after undoing the release: %d replicas, partition %d", *sts.Spec.Replicas, rollingUpdatePartition(sts))
	}
	d.expectEmptyPlan()
}

// waitForStatefulSetAvailable waits until the controller in use1 has observed the write and all three replicas are available.
func (d *testDeployment) waitForStatefulSetAvailable(written *appsv1.StatefulSet) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	for {
		if sts := d.getStatefulSet("use1"); sts.Status.ObservedGeneration >= written.Generation && sts.Status.AvailableReplicas == 3 {
			return
		}
		select {
		case <-ctx.Done():
			d.t.Fatal("the controller did not see the release")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (d *testDeployment) partitionPinState(cluster string) string {
	d.t.Helper()
	for _, c := range d.readStatus(0).Clusters {
		if c.Name == cluster {
			return c.Pools[0].Hold
		}
	}
	return "no such cluster"
}

// checkReadOnlyPlan checks that --read-only sends only GET requests, and yields the same summary as a plan with dry runs.
func (d *testDeployment) checkReadOnlyPlan(counter *requestCounter, proxied *testDeployment) {
	d.t.Helper()
	image := d.settings.Image
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.2" })
	var full, read struct {
		Summary  any  `json:"summary"`
		ReadOnly bool `json:"read_only"`
	}
	decode := func(text string, into any) {
		if err := json.Unmarshal([]byte(text), into); err != nil {
			d.t.Fatal(err)
		}
	}
	decode(proxied.expectExit(0, "plan", "--read-only", "--output", "json").stdout, &read)
	if verbs := counter.observedVerbs(); !slices.Equal(verbs, []string{"GET"}) {
		d.t.Errorf("a read-only plan sent %v", verbs)
	}
	decode(proxied.expectExit(0, "plan", "--output", "json").stdout, &full)
	if verbs := counter.observedVerbs(); !slices.Equal(verbs, []string{"GET", "PATCH", "POST", "may I"}) {
		d.t.Errorf("a plan with dry runs sent %v: the request count is unreliable", verbs)
	}
	if a, c := asJSON(d.t, full.Summary), asJSON(d.t, read.Summary); a != c || !read.ReadOnly || full.ReadOnly {
		d.t.Errorf("with dry runs %s, read-only %s", a, c)
	}
	d.writeTopology(func(s *topologySettings) { s.Image = image })
	proxied.expectExit(0, "plan", "--read-only", "--detailed-exitcode")
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
