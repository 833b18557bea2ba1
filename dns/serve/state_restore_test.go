package serve

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns"
)

// slicesWithPodIP returns one EndpointSlice in which bank-0 has the given address.
func slicesWithPodIP(ip string) []any {
	pod := "bank-0"
	return []any{&discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Name: "s", Labels: map[string]string{discoveryv1.LabelServiceName: "bank"},
		}, AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{ip}, Hostname: &pod}},
	}}
}

func TestSharedStateIsUsedOnlyForUnreachableClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, topology := newRestoredServer(t, &stateWithSaveHook{})
		w := server.watchers[0].pods
		expect := func(description, want string) {
			t.Helper()
			server.rebuildZone()
			for _, set := range server.zone.Records() {
				if set.Name == dns.Canonical("bank-0.use1."+testZone) && set.Values[0] != want {
					t.Errorf("%s: %s is answered, want %s", description, set.Values[0], want)
				}
			}
			if len(server.zone.Records()) == 0 {
				t.Errorf("%s: nothing is answered", description)
			}
			time.Sleep(time.Minute)
		}
		mergeShared := func(ip string, known time.Time) {
			data, err := savedState{Deployment: topology.Metadata.Name, Zone: dns.Canonical(testZone), Clusters: []savedCluster{{
				Name: "use1", Region: "us-east1", Namespace: "bank", Services: w.source.Services, Known: known,
				Pods: []savedPod{{Pool: "bank", IPs: []string{ip}}},
			}}}.encodeWithChecksum()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := server.mergeSharedState(data); err != nil {
				t.Error(err)
			}
		}
		resync := func(ip string) {
			if err := w.Replace(slicesWithPodIP(ip), "1"); err != nil {
				t.Error(err)
			}
		}
		resync("10.1.0.1")
		expect("read", "10.1.0.1")
		mergeShared("10.9.0.1", time.Now())
		expect("watched", "10.1.0.1")
		disconnectedAt := time.Now()
		w.recordRequestResult(t.Context(), "watch", errors.New("no route to host"))
		mergeShared("10.9.0.1", disconnectedAt.Add(-time.Hour))
		expect("disconnected, shared state is older", "10.1.0.1")
		mergeShared("10.1.0.2", time.Now())
		expect("disconnected, shared state is newer", "10.1.0.2")
		w.setResyncing(true)
		w.recordRequestResult(t.Context(), "watch", nil)
		expect("during the re-read", "10.1.0.2")
		resync("10.1.0.3")
		expect("after the re-read", "10.1.0.3")
		w.recordRequestResult(t.Context(), "watch", errors.New("no route to host"))
		mergeShared("10.9.0.1", time.Now().Add(time.Hour))
		expect("shared by a server whose clock is ahead", "10.9.0.1")
		w.recordRequestResult(t.Context(), "watch", nil)
		if err := w.Bookmark("2"); err != nil {
			t.Error(err)
		}
		expect("watch resumed", "10.1.0.3")
	})
}

// Formats before 1.2 have no save time, so the latest cluster contact is used.
func TestOldStateFormatDefaultsSaveTime(t *testing.T) {
	newest := time.Unix(1_700_000_000, 0).UTC()
	data, err := savedState{Clusters: []savedCluster{
		{Known: newest.Add(-time.Hour)}, {Known: newest}, {Known: newest.Add(-time.Minute)},
	}}.encodeWithChecksum()
	if err != nil {
		t.Fatal(err)
	}
	if known, err := decodeSavedState(data); err != nil || !known.Saved.Equal(newest) {
		t.Errorf("kept %s, %v; want %s", known.Saved, err, newest)
	}
}
