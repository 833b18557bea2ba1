package e2e

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/planner"
)

// Two clusters lose their StatefulSets and pods, and quorate queries the surviving replicas. If exec into one of them is denied, the
// missing replicas start one at a time. If all report that quorum is lost, they start together. No survivor restarts.
func TestDatabaseWithoutAQuorum(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "stands")
	b.apply()
	left := b.podsIn("use1")
	proxy := b.proxied()
	for _, refuses := range []bool{true, false} {
		b.deletesSets("usw1", "euw1")
		proxy.refuses(func(cluster string, r *http.Request) bool {
			return refuses && cluster == "use1" && strings.HasSuffix(r.URL.Path, "/pods/stands-1/exec")
		})
		together, missing := 0, 0
		for _, s := range b.plan().Steps {
			if s.Kind != planner.KindScale {
				continue
			}
			missing += len(s.Payload.Targets)
			if s.Payload.Together {
				together++
			}
		}
		if want := map[bool]int{true: 0, false: 2}[refuses]; missing != 4 || together != want {
			t.Errorf("a command is refused: %t: %d replicas are started, in %d steps all at once", refuses, missing, together)
		}
		b.apply()
		b.expectSettled()
		b.expectEmpty()
	}
	if now := b.podsIn("use1"); !maps.Equal(now, left) {
		t.Errorf("surviving replicas were replaced: %v, then %v", left, now)
	}
}

// podsIn returns the UIDs of a cluster's replica pods, by name.
func (b *bank) podsIn(cluster string) map[string]types.UID {
	b.t.Helper()
	selector := "app.kubernetes.io/component=database,app.kubernetes.io/instance=" + b.settings.Name
	pods, err := b.sandbox.clients[cluster].CoreV1().Pods(b.settings.Name).List(b.t.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		b.t.Fatal(err)
	}
	out := map[string]types.UID{}
	for _, pod := range pods.Items {
		out[pod.Name] = pod.UID
	}
	return out
}

// deletesSets waits until the pods have terminated.
func (b *bank) deletesSets(clusters ...string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	foreground := metav1.DeletePropagationForeground
	for _, cluster := range clusters {
		if err := b.sandbox.clients[cluster].AppsV1().StatefulSets(b.settings.Name).Delete(ctx, b.settings.Name,
			metav1.DeleteOptions{PropagationPolicy: &foreground}); err != nil {
			b.t.Fatal(err)
		}
	}
	for _, cluster := range clusters {
		for len(b.podsIn(cluster)) > 0 {
			if ctx.Err() != nil {
				b.t.Fatalf("the pods of %s do not terminate", cluster)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}
