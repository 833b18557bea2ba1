package serve

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/regions/kube/kubefake"
)

// Opening a streaming list (KEP-3157) is not enough: until it completes, the cache predates the outage.
func TestWatchIsHealthyOnlyAfterResync(t *testing.T) {
	client, down := kubefake.NewClientset(), true
	client.PrependWatchReactor("endpointslices", func(clienttesting.Action) (bool, watch.Interface, error) {
		if down {
			return true, nil, errors.New("connection refused")
		}
		return true, watch.NewRaceFreeFake(), nil
	})
	w := newEndpointSliceWatcher(Source{
		Cluster: "use1", Namespace: "bank", Client: client, Services: map[string]string{"bank": "bank"},
	}, time.Now, slog.New(slog.DiscardHandler), func() {})
	openWatch := func() {
		source, initial := cache.ToListerWatcherWithContext(w.newListWatch(client)), true
		_, err := source.WatchWithContext(t.Context(), metav1.ListOptions{SendInitialEvents: &initial})
		if (err != nil) != down {
			t.Fatal(err)
		}
	}
	if err := w.Replace(nil, "1"); err != nil {
		t.Fatal(err)
	}
	openWatch()
	down = false
	openWatch()
	if w.status().Err == nil {
		t.Error("the cluster counts as watched before the re-read")
	}
	if err := w.Replace(nil, "2"); err != nil || w.status().Err != nil {
		t.Errorf("after the re-read: %v, %v", err, w.status().Err)
	}
}
