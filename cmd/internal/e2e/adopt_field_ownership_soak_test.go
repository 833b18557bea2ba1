//go:build soak

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/planner"
)

// quorate takes full ownership of objects that were applied or recreated with kubectl, or restored from a backup. This restarts no pod,
// and later updates need no flag.
func TestFieldOwnershipIsFullyAdopted(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "whole")
	d.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	d.mustApply()
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "whole")
	d.rewriteWithOtherFieldManagers()
	d.expectOwnershipTransferPlan(map[string]string{"use1": "kubectl-client-side-apply", "usw1": "kubectl", "euw1": "velero-server"})
	d.mustApply()
	d.expectEmptyPlan()
	for _, cluster := range clusterNames {
		for _, e := range podEvents.Events(cluster) {
			if !e.Ready {
				t.Errorf("%s/%s went down", cluster, e.Pod)
			}
		}
	}
	before := len(d.journalEntries())
	own := []string{"configmap/quorate-whole", "lease/quorate-whole"}
	written := d.backUpObjects("euw1", own...)
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	d.mustApply()
	d.restoreObjects("euw1", written, own...) // makes the state in that cluster stale
	d.expectExit(0, "plan")
	d.increaseMemory()
	d.mustApply()
	podEvents.Close()
	if order := podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:]); len(order) != 18 {
		t.Errorf("updated replicas: %v", order)
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// rewriteWithOtherFieldManagers orphan-deletes the objects and applies them client-side in use1, applies them server-side in usw1, and
// restores them from a backup in euw1.
func (d *testDeployment) rewriteWithOtherFieldManagers() {
	d.t.Helper()
	rendered := filepath.Join(d.dir, "rendered")
	d.expectExit(0, "render", "-o", rendered)
	objects := []string{"statefulset,service,poddisruptionbudget,serviceaccount", "-l", "app.kubernetes.io/name=cockroachdb"}
	d.kubectlInCluster("use1", "", append([]string{"delete", "--cascade=orphan", "-n", d.settings.Name}, objects...)...)
	d.kubectlInCluster("use1", "", "apply", "-k", filepath.Join(rendered, "overlays", "use1"))
	d.kubectlInCluster("usw1", "", "apply", "--server-side", "--force-conflicts", "-k", filepath.Join(rendered, "overlays", "usw1"))
	d.restoreObjects("euw1", d.backUpObjects("euw1", objects...), objects...)
}

// expectOwnershipTransferPlan checks that the plan only transfers field ownership, and names the previous manager in each cluster.
func (d *testDeployment) expectOwnershipTransferPlan(from map[string]string) {
	d.t.Helper()
	plan := d.mustPlan()
	if len(plan.Refusals) > 0 || plan.Summary != (planner.Summary{}) {
		d.t.Errorf("the plan has %+v, refusals %v", plan.Summary, plan.Refusals)
	}
	for cluster, manager := range from {
		for _, kind := range []string{"StatefulSet", "Service", "PodDisruptionBudget"} {
			if !slices.ContainsFunc(plan.Objects, func(o planner.ObjectChange) bool {
				return o.Cluster == cluster && o.Object.Kind == kind && o.Action == planner.ActionTakeOver &&
					strings.Contains(o.Note, manager)
			}) {
				d.t.Errorf("%s: the plan does not adopt the %s from %s", cluster, kind, manager)
			}
		}
	}
}

func (d *testDeployment) increaseMemory() {
	d.t.Helper()
	topology, err := os.ReadFile(d.topologyPath())
	if err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(d.topologyPath(), []byte(strings.ReplaceAll(string(topology), "memory: 64Mi", "memory: 96Mi")),
		0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testDeployment) backUpObjects(cluster string, objects ...string) string {
	d.t.Helper()
	return toRestoredObjects(d.t, d.kubectlInCluster(cluster, "", append([]string{"get", "-o", "json", "-n", d.settings.Name},
		objects...)...))
}

// restoreObjects deletes objects with --cascade=orphan and recreates them from a backup.
func (d *testDeployment) restoreObjects(cluster, backup string, objects ...string) {
	d.t.Helper()
	d.kubectlInCluster(cluster, "", append([]string{"delete", "--cascade=orphan", "-n", d.settings.Name}, objects...)...)
	d.kubectlInCluster(cluster, backup, "create", "--field-manager", "velero-server", "-f", "-")
}

func (d *testDeployment) kubectlInCluster(cluster, stdin string, args ...string) string {
	d.t.Helper()
	return d.sandbox.kubectl(d.t, stdin, append([]string{"--context", cluster}, args...)...)
}

// toRestoredObjects strips status and server-set metadata from a JSON list of objects and adds a backup label, as Velero does.
func toRestoredObjects(t *testing.T, list string) string {
	t.Helper()
	var objects map[string]any
	if err := json.Unmarshal([]byte(list), &objects); err != nil {
		t.Fatal(err)
	}
	for _, item := range objects["items"].([]any) {
		object := item.(map[string]any)
		delete(object, "status")
		metadata := object["metadata"].(map[string]any)
		for _, field := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "ownerReferences"} {
			delete(metadata, field)
		}
		labels, _ := metadata["labels"].(map[string]any)
		if labels == nil {
			labels = map[string]any{}
		}
		labels["velero.io/backup-name"], metadata["labels"] = "nightly", labels
	}
	return asJSON(t, objects)
}
