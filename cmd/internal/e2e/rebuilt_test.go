package e2e

import (
	"encoding/json"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/regions"
)

// rebuild replaces a cluster with an empty one that has the same name and context, but a new CA. No other test may use the sandbox
// meanwhile.
func (h *sandboxHandle) rebuild(t *testing.T, cluster string) {
	t.Helper()
	h.must(t, "rebuild", cluster, "--name", h.name)
	assert.NilError(t, h.connect())
}

// A rebuilt cluster rejoins only with --rebuilt, whether its region was evacuated first or lost. No other replica goes down.
func TestRebuiltClusters(t *testing.T) {
	t.Parallel()
	h := formerSandbox(t)
	h.forgetsAfter(t, "20s")
	b := newBank(t, h, "remade")
	b.write(func(s *settings) { s.TLS = "" })
	b.apply()

	b.expect(0, "region", "evacuate", "us-east1", "--auto-approve")
	h.rebuild(t, "use1")
	recorded := podwatch.Record(t, h.clients, b.settings.Name)
	b.apply() // the other clusters still work
	b.expect(17, "pause")
	b.expect(17, "resume")
	b.expect(12, "region", "restore", "us-east1", "--auto-approve")
	run := b.start("region", "restore", "us-east1", "--rebuilt", "use1", "--auto-approve")
	run.narrates(t, "Recover use1/remade-0")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	b.expect(0, "region", "restore", "us-east1", "--auto-approve")
	b.expectSettled()
	b.expectEmpty()
	b.knowsAll()
	recorded.Close()
	for _, cluster := range []string{"usw1", "euw1"} {
		for _, e := range recorded.Events(cluster) {
			if !e.Up {
				t.Errorf("%s/%s went down", cluster, e.Pod)
			}
		}
	}

	h.rebuild(t, "euw1")
	refused := b.planned(12)
	if r := refused.Refusals[0]; r.Code != "wrong-cluster" || r.Stranger == nil || !r.Stranger.Empty || r.Stranger.APIServer == "" ||
		r.Stranger.Regions[0] != "europe-west1" {
		t.Errorf("refused with %+v (%+v)", r, r.Stranger)
	}
	b.expect(12, "apply", "--auto-approve")
	b.expect(12, "apply", "--auto-approve", "--rebuilt", "usw1")
	b.expect(0, "apply", "--auto-approve", "--rebuilt", "euw1")
	b.expectSettled()
	b.expectEmpty()
	b.knowsAll()
	b.expect(0, "certs", "check")
}

// knowsAll checks that every state ConfigMap has the current UIDs of all clusters.
func (b *bank) knowsAll() {
	b.t.Helper()
	uids := map[string]string{}
	for _, cluster := range clusterNames {
		system, err := b.sandbox.clients[cluster].CoreV1().Namespaces().Get(b.t.Context(), metav1.NamespaceSystem, metav1.GetOptions{})
		assert.NilError(b.t, err)
		uids[cluster] = string(system.UID)
	}
	for _, cluster := range clusterNames {
		record, err := b.sandbox.clients[cluster].CoreV1().ConfigMaps(b.settings.Name).Get(b.t.Context(),
			regions.RecordName(b.settings.Name), metav1.GetOptions{})
		assert.NilError(b.t, err)
		known := map[string]string{}
		assert.NilError(b.t, json.Unmarshal([]byte(record.Data["clusters.json"]), &known))
		assert.DeepEqual(b.t, known, uids)
	}
}
