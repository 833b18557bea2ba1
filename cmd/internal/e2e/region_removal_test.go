package e2e

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// writeTopologyWithEurope writes a topology with in-cluster DNS servers, with or without europe-west1.
func (d *testDeployment) writeTopologyWithEurope(includeEurope bool) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) {
		s.TLS, s.Replicas = "builtin", map[string]int{"usw1": 2, "use1": 1, "euw1": 1}
	})
	d.enableInClusterDNS(63)
	data, err := os.ReadFile(d.topologyPath())
	assert.NilError(d.t, err)
	text := strings.Replace(string(data), "failure: region, voters: 5", "failure: node, voters: 3", 1)
	if !includeEurope {
		text, _, _ = strings.Cut(strings.Replace(text, ", europe-west1]", "]", 1), "    - name: europe-west1")
	}
	assert.NilError(d.t, os.WriteFile(d.topologyPath(), []byte(text), 0o600))
}

func (d *testDeployment) remainingClusterPodUIDs() []string {
	d.t.Helper()
	var out []string
	for _, cluster := range []string{"usw1", "use1"} {
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.settings.Name+"-0", metav1.GetOptions{})
		assert.NilError(d.t, err)
		out = append(out, string(pod.UID))
	}
	return out
}

// A region is added and removed without restarting a replica elsewhere, even if the removal is killed. Only its retained PVC remains, and
// the other clusters keep no credentials for it.
func TestAddAndRemoveRegion(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "parting")
	d.writeTopologyWithEurope(false)
	d.mustApply()
	before := d.remainingClusterPodUIDs()
	d.writeTopologyWithEurope(true)
	d.mustApply()
	assert.Equal(t, len(d.dnsServerTokens()), 6)

	d.writeTopologyWithEurope(false)
	var status struct{ Clusters []struct{ Leaves bool } }
	d.runForJSON(&status, 0, "status")
	assert.Assert(t, len(status.Clusters) == 3 && status.Clusters[2].Leaves)
	plan := d.planWithExitCode(0, "--allow-removal=euw1")
	assert.Assert(t, len(plan.RemovedClusters) == 1 && plan.RemovedClusters[0].Context == "euw1" && plan.Summary.Removed == 1)
	d.expectExit(12, "restart", "--dry-run")
	run := d.startQuorate("apply", "--auto-approve", "--allow-removal=euw1")
	run.waitForProgress(t, "objects from euw1")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	d.mustApply()
	d.expectEmptyPlan()
	d.expectSteadyState()
	assert.DeepEqual(t, d.remainingClusterPodUIDs(), before)
	d.expectOnlyRetainedPVCs("euw1", 1)
	for _, cluster := range []string{"usw1", "use1"} {
		_, token := d.credentialsSecret(cluster).Data[regions.CredentialsTokenKey("euw1")]
		account := regions.PerClusterDNSAccount("parting", "euw1")
		_, err := d.sandbox.clients[cluster].CoreV1().ServiceAccounts("parting").Get(t.Context(), account, metav1.GetOptions{})
		assert.Assert(t, !token && apierrors.IsNotFound(err), "%s: token %t, account %v", cluster, token, err)
	}
	var history struct {
		Runs []struct{ Changes []regions.Change }
	}
	d.runForJSON(&history, 0, "history")
	assert.Assert(t, slices.Contains(history.Runs[0].Changes, regions.Change{Kind: regions.ChangeClusterRemoved, Where: "euw1"}), history)
}

// expectOnlyRetainedPVCs checks that count retained PVCs are all that remains of the deployment in a cluster.
func (d *testDeployment) expectOnlyRetainedPVCs(cluster string, count int) {
	d.t.Helper()
	const kinds = "statefulsets,deployments,services,configmaps,secrets,serviceaccounts,roles,rolebindings,leases,poddisruptionbudgets," +
		"networkpolicies,persistentvolumeclaims"
	remaining := strings.Fields(d.sandbox.kubectl(d.t, "", "--context", cluster, "-n", d.settings.Name, "get", kinds, "-o", "name"))
	remaining = slices.DeleteFunc(remaining, func(name string) bool {
		return name == "serviceaccount/default" || name == "configmap/kube-root-ca.crt"
	})
	other := func(name string) bool { return !strings.HasPrefix(name, "persistentvolumeclaim/kept-") }
	assert.Assert(d.t, len(remaining) == count && !slices.ContainsFunc(remaining, other), remaining)
	ca := regions.CASecretName(d.settings.Name)
	_, err := d.sandbox.clients[cluster].CoreV1().Secrets(ca).Get(d.t.Context(), ca, metav1.GetOptions{})
	assert.Assert(d.t, apierrors.IsNotFound(err), "the CA key: %v", err)
}
