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

// sliceAt returns one EndpointSlice in which bank-0 has the given address.
func sliceAt(ip string) []any {
	pod := "bank-0"
	return []any{&discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Name: "s", Labels: map[string]string{discoveryv1.LabelServiceName: "bank"},
		}, AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{ip}, Hostname: &pod}},
	}}
}

func TestLearnsFromWhoIsNotCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, topology := restoredServer(t, &hookedState{})
		w := server.watchers[0]
		expect := func(what, want string) {
			t.Helper()
			server.rebuild()
			for _, set := range server.zone.Records() {
				if set.Name == dns.Canonical("bank-0.use1."+testZone) && set.Values[0] != want {
					t.Errorf("%s: %s is answered, want %s", what, set.Values[0], want)
				}
			}
			if len(server.zone.Records()) == 0 {
				t.Errorf("%s: nothing is answered", what)
			}
			time.Sleep(time.Minute)
		}
		tell := func(ip string, known time.Time) {
			data, err := knownState{Deployment: topology.Metadata.Name, Zone: dns.Canonical(testZone), Clusters: []knownCluster{{
				Name: "use1", Region: "us-east1", Namespace: "bank", Services: w.source.Services, Known: known,
				Pods: []knownPod{{Pool: "bank", IPs: []string{ip}}},
			}}}.seal()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := server.merge(data); err != nil {
				t.Error(err)
			}
		}
		read := func(ip string) {
			if err := w.Replace(sliceAt(ip), "1"); err != nil {
				t.Error(err)
			}
		}
		read("10.1.0.1")
		expect("read", "10.1.0.1")
		tell("10.9.0.1", time.Now())
		expect("watched", "10.1.0.1")
		cutOff := time.Now()
		w.attempted(t.Context(), "watch", errors.New("no route to host"))
		tell("10.9.0.1", cutOff.Add(-time.Hour))
		expect("disconnected, shared state is older", "10.1.0.1")
		tell("10.1.0.2", time.Now())
		expect("disconnected, shared state is newer", "10.1.0.2")
		w.reads(true)
		w.attempted(t.Context(), "watch", nil)
		expect("during the re-read", "10.1.0.2")
		read("10.1.0.3")
		expect("after the re-read", "10.1.0.3")
		w.attempted(t.Context(), "watch", errors.New("no route to host"))
		tell("10.9.0.1", time.Now().Add(time.Hour))
		expect("shared by a server whose clock is ahead", "10.9.0.1")
		w.attempted(t.Context(), "watch", nil)
		if err := w.Bookmark("2"); err != nil {
			t.Error(err)
		}
		expect("watch resumed", "10.1.0.3")
	})
}

// Formats before 1.2 have no save time, so the latest cluster contact is used.
func TestStateThatDoesNotSayWhenItWasKept(t *testing.T) {
	newest := time.Unix(1_700_000_000, 0).UTC()
	data, err := knownState{Clusters: []knownCluster{
		{Known: newest.Add(-time.Hour)}, {Known: newest}, {Known: newest.Add(-time.Minute)},
	}}.seal()
	if err != nil {
		t.Fatal(err)
	}
	if known, err := unsealState(data); err != nil || !known.Kept.Equal(newest) {
		t.Errorf("kept %s, %v; want %s", known.Kept, err, newest)
	}
}
