//go:build soak

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/planner"
)

// quorate takes full ownership of objects that were applied or recreated with kubectl, or restored from a backup. This restarts no pod,
// and later updates need no flag.
func TestTakeoverIsWhole(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "whole")
	b.write(func(s *settings) { s.Replicas = each(3) })
	b.apply()
	recorded := podwatch.Record(t, b.sandbox.clients, "whole")
	b.writtenByOthers()
	b.plansToTakeOver(map[string]string{"use1": "kubectl-client-side-apply", "usw1": "kubectl", "euw1": "velero-server"})
	b.apply()
	b.expectEmpty()
	for _, cluster := range clusterNames {
		for _, e := range recorded.Events(cluster) {
			if !e.Up {
				t.Errorf("%s/%s went down", cluster, e.Pod)
			}
		}
	}
	before := len(b.journals())
	own := []string{"configmap/quorate-whole", "lease/quorate-whole"}
	written := b.saves("euw1", own...)
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	b.apply()
	b.restores("euw1", written, own...) // makes the state in that cluster stale
	b.expect(0, "plan")
	b.moreMemory()
	b.apply()
	recorded.Close()
	if order := recorded.Judge(t, b.journals()[before:]); len(order) != 18 {
		t.Errorf("updated replicas: %v", order)
	}
	b.expectSettled()
	b.expectEmpty()
}

// writtenByOthers orphan-deletes the objects and applies them client-side in use1, applies them server-side in usw1, and restores them
// from a backup in euw1.
func (b *bank) writtenByOthers() {
	b.t.Helper()
	rendered := filepath.Join(b.dir, "rendered")
	b.expect(0, "render", "-o", rendered)
	objects := []string{"statefulset,service,poddisruptionbudget,serviceaccount", "-l", "app.kubernetes.io/name=cockroachdb"}
	b.byKubectl("use1", "", append([]string{"delete", "--cascade=orphan", "-n", b.settings.Name}, objects...)...)
	b.byKubectl("use1", "", "apply", "-k", filepath.Join(rendered, "overlays", "use1"))
	b.byKubectl("usw1", "", "apply", "--server-side", "--force-conflicts", "-k", filepath.Join(rendered, "overlays", "usw1"))
	b.restores("euw1", b.saves("euw1", objects...), objects...)
}

// plansToTakeOver checks that the plan only transfers field ownership, and names the previous manager in each cluster.
func (b *bank) plansToTakeOver(from map[string]string) {
	b.t.Helper()
	plan := b.plan()
	if len(plan.Refusals) > 0 || plan.Summary != (planner.Summary{}) {
		b.t.Errorf("the plan has %+v, refusals %v", plan.Summary, plan.Refusals)
	}
	for cluster, manager := range from {
		for _, kind := range []string{"StatefulSet", "Service", "PodDisruptionBudget"} {
			if !slices.ContainsFunc(plan.Objects, func(o planner.ObjectChange) bool {
				return o.Cluster == cluster && o.Object.Kind == kind && o.Action == planner.ActionTakeOver &&
					strings.Contains(o.Note, manager)
			}) {
				b.t.Errorf("%s: the plan does not adopt the %s from %s", cluster, kind, manager)
			}
		}
	}
}

func (b *bank) moreMemory() {
	b.t.Helper()
	topology, err := os.ReadFile(b.file())
	if err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(b.file(), []byte(strings.ReplaceAll(string(topology), "memory: 64Mi", "memory: 96Mi")), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bank) saves(cluster string, objects ...string) string {
	b.t.Helper()
	return restorable(b.t, b.byKubectl(cluster, "", append([]string{"get", "-o", "json", "-n", b.settings.Name}, objects...)...))
}

// restores deletes objects with --cascade=orphan and recreates them from a backup.
func (b *bank) restores(cluster, backup string, objects ...string) {
	b.t.Helper()
	b.byKubectl(cluster, "", append([]string{"delete", "--cascade=orphan", "-n", b.settings.Name}, objects...)...)
	b.byKubectl(cluster, backup, "create", "--field-manager", "velero-server", "-f", "-")
}

func (b *bank) byKubectl(cluster, stdin string, args ...string) string {
	b.t.Helper()
	return b.sandbox.kubectl(b.t, stdin, append([]string{"--context", cluster}, args...)...)
}

// restorable strips status and server-set metadata from a JSON list of objects and adds a backup label, as Velero does.
func restorable(t *testing.T, list string) string {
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
