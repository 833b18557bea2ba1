package session

import (
	"net/http"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

func TestFixedTimeoutAppliesToTombstonedClusters(t *testing.T) {
	t.Parallel()
	config, kubeconfig := clientcmdapi.NewConfig(), filepath.Join(t.TempDir(), "kubeconfig")
	config.Clusters["c"], config.Contexts["c"] = &clientcmdapi.Cluster{Server: "http://127.0.0.1:1"}, &clientcmdapi.Context{Cluster: "c"}
	assert.NilError(t, clientcmd.WriteToFile(*config, kubeconfig))
	slow := roundTripFunc(func(r *http.Request) (*http.Response, error) {
		return fakeAPIServer{latency: 4 * time.Second}.RoundTrip(r)
	})
	for fixed, responds := range map[time.Duration]bool{0: false, 30 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			w := newStatusClusters(t, "etcd", &StatusTimeouts{Fixed: fixed}, threeServers{})
			w.tombstones = tombstoneAccess{kubeconfig: kubeconfig, options: kube.Options{Transport: slow}}
			w.PartialInput.Tombstoned = []planner.TombstonedCluster{
				{Tombstone: regions.Tombstone{Name: "old", Region: "d", Context: "c", Namespace: "bank"}},
			}
			got := w.ProbeTombstonedClusters(t.Context())()[0].Observed
			assert.Equal(t, got.Unreachable == "", responds, "--timeout %s: %s", fixed, got.Unreachable)
		})
	}
}
