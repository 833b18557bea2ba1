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

// inEurope writes a topology with in-cluster DNS servers, with or without europe-west1.
func (b *bank) inEurope(there bool) {
	b.t.Helper()
	b.write(func(s *settings) { s.TLS, s.Replicas = "builtin", map[string]int{"usw1": 2, "use1": 1, "euw1": 1} })
	b.putInside()
	data, err := os.ReadFile(b.file())
	assert.NilError(b.t, err)
	text := strings.NewReplacer("failure: region, voters: 5", "failure: node, voters: 3", ".53]", ".57]").Replace(string(data))
	if !there {
		text, _, _ = strings.Cut(strings.Replace(text, ", europe-west1]", "]", 1), "    - name: europe-west1")
	}
	assert.NilError(b.t, os.WriteFile(b.file(), []byte(text), 0o600))
}

func (b *bank) stayingUIDs() []string {
	b.t.Helper()
	var out []string
	for _, cluster := range []string{"usw1", "use1"} {
		pod, err := b.sandbox.clients[cluster].CoreV1().Pods(b.settings.Name).Get(b.t.Context(), b.settings.Name+"-0", metav1.GetOptions{})
		assert.NilError(b.t, err)
		out = append(out, string(pod.UID))
	}
	return out
}

// A region is added and removed without restarting a replica elsewhere, even if the removal is killed. Only its retained PVC remains, and
// the other clusters keep no credentials for it.
func TestRegionLeaves(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "parting")
	b.inEurope(false)
	b.apply()
	before := b.stayingUIDs()
	b.inEurope(true)
	b.apply()
	assert.Equal(t, len(b.tokens()), 6)

	b.inEurope(false)
	var status struct{ Clusters []struct{ Leaves bool } }
	b.document(&status, 0, "status")
	assert.Assert(t, len(status.Clusters) == 3 && status.Clusters[2].Leaves)
	plan := b.plan()
	assert.Assert(t, len(plan.Leavers) == 1 && plan.Leavers[0].Context == "euw1" && plan.Summary.Removed == 1)
	b.expect(12, "restart", "--dry-run")
	run := b.start("apply", "--auto-approve")
	run.narrates(t, "objects from euw1")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	b.apply()
	b.expectEmpty()
	b.expectSettled()
	assert.DeepEqual(t, b.stayingUIDs(), before)
	b.expectOnlyDisks("euw1", 1)
	for _, cluster := range []string{"usw1", "use1"} {
		_, token := b.credentials(cluster).Data[regions.CredentialsToken("euw1")]
		account := regions.NameServerAccount("parting", "euw1")
		_, err := b.sandbox.clients[cluster].CoreV1().ServiceAccounts("parting").Get(t.Context(), account, metav1.GetOptions{})
		assert.Assert(t, !token && apierrors.IsNotFound(err), "%s: token %t, account %v", cluster, token, err)
	}
	var history struct {
		Runs []struct{ Changes []regions.Change }
	}
	b.document(&history, 0, "history")
	assert.Assert(t, slices.Contains(history.Runs[0].Changes, regions.Change{Kind: regions.ChangeLeft, Where: "euw1"}), history)
}

// expectOnlyDisks checks that count retained PVCs are all that remains of the deployment in a cluster.
func (b *bank) expectOnlyDisks(cluster string, kept int) {
	b.t.Helper()
	const kinds = "statefulsets,deployments,services,configmaps,secrets,serviceaccounts,roles,rolebindings,leases,poddisruptionbudgets," +
		"networkpolicies,persistentvolumeclaims"
	left := strings.Fields(b.sandbox.kubectl(b.t, "", "--context", cluster, "-n", b.settings.Name, "get", kinds, "-o", "name"))
	left = slices.DeleteFunc(left, func(name string) bool {
		return name == "serviceaccount/default" || name == "configmap/kube-root-ca.crt"
	})
	other := func(name string) bool { return !strings.HasPrefix(name, "persistentvolumeclaim/kept-") }
	assert.Assert(b.t, len(left) == kept && !slices.ContainsFunc(left, other), left)
	ca := regions.CAName(b.settings.Name)
	_, err := b.sandbox.clients[cluster].CoreV1().Secrets(ca).Get(b.t.Context(), ca, metav1.GetOptions{})
	assert.Assert(b.t, apierrors.IsNotFound(err), "the CA key: %v", err)
}
