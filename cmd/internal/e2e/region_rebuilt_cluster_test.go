package e2e

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
)

// rebuildCluster replaces a cluster with an empty one that has the same name and context, but a new CA. No other test may use the sandbox
// meanwhile.
func (h *sandboxHandle) rebuildCluster(t *testing.T, cluster string) {
	t.Helper()
	h.mustRunSandboxCLI(t, "rebuild", cluster, "--name", h.name)
	assert.NilError(t, h.createClients())
}

// A rebuilt cluster rejoins only with --rebuilt, whether its region was evacuated first or lost. No other replica goes down.
func TestRebuiltClustersRejoin(t *testing.T) {
	t.Parallel()
	h := reserveOldKubernetesSandbox(t)
	h.setDeadNodeTimeout(t, "20s")
	d := newTestDeployment(t, h, "remade")
	d.writeTopology(func(s *topologySettings) { s.TLS = "" })
	d.mustApply()

	d.evacuateWhileAnotherEvacuationWaits()
	h.rebuildCluster(t, "use1")
	podEvents := podaudit.StartRecording(t, h.clients, d.settings.Name)
	d.mustApply() // the other clusters still work
	d.expectExit(17, "pause")
	d.expectExit(17, "resume")
	d.expectExit(12, "region", "restore", "us-east1", "--auto-approve")
	run := d.startQuorate("region", "restore", "us-east1", "--rebuilt", "use1", "--auto-approve")
	run.waitForProgress(t, "Recover use1/remade-0")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	d.expectExit(0, "region", "restore", "us-east1", "--auto-approve")
	d.expectSteadyState()
	d.expectEmptyPlan()
	d.expectClusterUIDsRecorded()
	podEvents.Close()
	for _, cluster := range []string{"usw1", "euw1"} {
		for _, e := range podEvents.Events(cluster) {
			if !e.Ready {
				t.Errorf("%s/%s went down", cluster, e.Pod)
			}
		}
	}

	h.rebuildCluster(t, "euw1")
	refused := d.planWithExitCode(12)
	if r := refused.Refusals[0]; r.Code != "wrong-cluster" || r.Stranger == nil || !r.Stranger.Empty || r.Stranger.APIServer == "" ||
		r.Stranger.Regions[0] != "europe-west1" {
		t.Errorf("refused with %+v (%+v)", r, r.Stranger)
	}
	d.expectExit(12, "apply", "--auto-approve")
	d.expectExit(12, "apply", "--auto-approve", "--rebuilt", "usw1")
	d.expectExit(0, subprocess.RunbookArgs(d.t, "lost-region", "apply --rebuilt", "use1", "euw1", "$", "--auto-approve")...)
	d.expectSteadyState()
	d.expectEmptyPlan()
	d.expectClusterUIDsRecorded()
	d.expectExit(0, "certs", "check")
}

// evacuateWhileAnotherEvacuationWaits evacuates us-east1 while the prompt for europe-west1 is open. Both together would lose quorum.
func (d *testDeployment) evacuateWhileAnotherEvacuationWaits() {
	t := d.t
	waiting := d.startOnTerminal("", "region", "evacuate", "europe-west1")
	waiting.WaitForOutput(t, "", "'yes'")
	d.expectExit(0, "region", "evacuate", "us-east1", "--auto-approve", "--assume-safe", "capacity")
	assert.Assert(t, strings.Contains(d.expectExit(0, "history", "--output", "json").stdout, `"`+string(regions.ChangeAssumedSafe)+`"`))
	pods := d.podUIDs()
	waiting.SendInput(t, "yes\n")
	assert.Equal(t, waiting.Wait(), 12, waiting.Output())
	assert.DeepEqual(t, d.podUIDs(), pods)
	assert.DeepEqual(t, d.planWithExitCode(0).EvacuatedRegions(), []string{"us-east1"})
}

// expectClusterUIDsRecorded checks that every state ConfigMap has the current UIDs of all clusters.
func (d *testDeployment) expectClusterUIDsRecorded() {
	d.t.Helper()
	uids := map[string]string{}
	for _, cluster := range clusterNames {
		system, err := d.sandbox.clients[cluster].CoreV1().Namespaces().Get(d.t.Context(), metav1.NamespaceSystem, metav1.GetOptions{})
		assert.NilError(d.t, err)
		uids[cluster] = string(system.UID)
	}
	for _, cluster := range clusterNames {
		stateConfigMap, err := d.sandbox.clients[cluster].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(),
			regions.StateConfigMapName(d.settings.Name), metav1.GetOptions{})
		assert.NilError(d.t, err)
		known := map[string]string{}
		assert.NilError(d.t, json.Unmarshal([]byte(stateConfigMap.Data["clusters.json"]), &known))
		assert.DeepEqual(d.t, known, uids)
	}
}
