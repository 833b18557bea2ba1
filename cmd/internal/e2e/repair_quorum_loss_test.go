package e2e

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/planner"
)

// checkRepairAfterQuorumLoss deletes the StatefulSets and pods of two clusters. If exec into a surviving replica is denied, the missing
// replicas start one at a time. If all survivors report that quorum is lost, they start together. No survivor restarts.
func (d *testDeployment) checkRepairAfterQuorumLoss() {
	t := d.t
	t.Helper()
	survivors := d.replicaPodUIDs("use1")
	proxy := d.routeThroughProxy()
	for _, execDenied := range []bool{true, false} {
		d.deleteStatefulSetsWithPods("usw1", "euw1")
		proxy.forbidRequests(func(cluster string, r *http.Request) bool {
			return execDenied && cluster == "use1" && strings.HasSuffix(r.URL.Path, "/pods/"+d.settings.Name+"-1/exec")
		})
		together, missing := 0, 0
		for _, s := range d.mustPlan().Steps {
			if s.Kind != planner.KindScale {
				continue
			}
			missing += len(s.Payload.Targets)
			if s.Payload.Together {
				together++
			}
		}
		if want := map[bool]int{true: 0, false: 2}[execDenied]; missing != 4 || together != want {
			t.Errorf("a command is refused: %t: %d replicas are started, in %d steps all at once", execDenied, missing, together)
		}
		d.mustApply()
		d.expectSteadyState()
		d.expectEmptyPlan()
	}
	if now := d.replicaPodUIDs("use1"); !maps.Equal(now, survivors) {
		t.Errorf("surviving replicas were replaced: %v, then %v", survivors, now)
	}
}

// replicaPodUIDs returns the UIDs of a cluster's replica pods, by name.
func (d *testDeployment) replicaPodUIDs(cluster string) map[string]types.UID {
	d.t.Helper()
	selector := "app.kubernetes.io/component=database,app.kubernetes.io/instance=" + d.settings.Name
	pods, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).List(d.t.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		d.t.Fatal(err)
	}
	out := map[string]types.UID{}
	for _, pod := range pods.Items {
		out[pod.Name] = pod.UID
	}
	return out
}

// deleteStatefulSetsWithPods waits until the pods have terminated.
func (d *testDeployment) deleteStatefulSetsWithPods(clusters ...string) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	foreground := metav1.DeletePropagationForeground
	for _, cluster := range clusters {
		if err := d.sandbox.clients[cluster].AppsV1().StatefulSets(d.settings.Name).Delete(ctx, d.settings.Name,
			metav1.DeleteOptions{PropagationPolicy: &foreground}); err != nil {
			d.t.Fatal(err)
		}
	}
	for _, cluster := range clusters {
		for len(d.replicaPodUIDs(cluster)) > 0 {
			if ctx.Err() != nil {
				d.t.Fatalf("the pods of %s do not terminate", cluster)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}
