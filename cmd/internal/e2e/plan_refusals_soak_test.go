//go:build soak

package e2e

import (
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Each edit is refused and changes nothing in the clusters.
func TestUnsafeTopologyEditsAreRefused(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "refused")
	d.mustApply()
	written, err := os.ReadFile(d.topologyPath())
	if err != nil {
		t.Fatal(err)
	}
	for name, edit := range map[string]struct{ old, new, code string }{
		"another name": {
			"metadata: {name: refused}\nspec:\n", "metadata: {name: renamed}\nspec:\n  namespace: refused\n", "other-deployment",
		},
		"another zone":      {"zone: refused.db.example.com", "zone: other.db.example.com", "zone-changed"},
		"another namespace": {"spec:\n", "spec:\n  namespace: elsewhere\n", "dropped-namespace"},
		"a renamed cluster": {"{name: euw1, replicas", "{name: euw9, context: euw1, replicas", "dropped-cluster"},
		"context of another cluster": {
			"{name: euw1, replicas", "{name: euw1, context: use1, namespace: stray, replicas", "context-in-two-regions",
		},
		"contexts swapped": {
			"{name: use1, replicas: 2, zones: [us-east1-a, us-east1-b, us-east1-c]}]\n    - name: us-west1\n      clusters: [{name: usw1,",
			"{name: use1, context: usw1, replicas: 2, zones: [us-east1-a, us-east1-b, us-east1-c]}]\n    - name: us-west1\n      " +
				"clusters: [{name: usw1, context: use1,", "wrong-cluster",
		},
		"survival goal not met": {"voters: 5}", "voters: 5, whileUpdating: region}", "update-promise-not-kept"},
	} {
		text := strings.Replace(string(written), edit.old, edit.new, 1)
		if text == string(written) {
			t.Fatalf("%s: nothing was edited", name)
		}
		if err := os.WriteFile(d.topologyPath(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		want := 12
		if edit.code == "context-in-two-regions" || edit.code == "update-promise-not-kept" {
			want = 10 // validation of the topology alone detects it
		}
		if r := d.expectExit(want, "plan"); !strings.Contains(r.stdout+r.stderr, edit.code) {
			t.Errorf("%s: refusal %s is not reported:\n%s%s", name, edit.code, r.stdout, r.stderr)
		}
		d.expectExit(want, "apply", "--auto-approve")
	}
	d.writeTopology(func(*topologySettings) {})
	d.expectSteadyState()
	d.expectEmptyPlan()
	pods, err := d.sandbox.clients["use1"].CoreV1().Pods("").List(t.Context(),
		metav1.ListOptions{LabelSelector: "app.kubernetes.io/instance in (renamed)"})
	if err != nil || len(pods.Items) != 0 {
		t.Errorf("%d pods of a refused plan, %v", len(pods.Items), err)
	}
}
