//go:build soak

package e2e

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

func (b *bank) setProtectedSize(size string) {
	b.t.Helper()
	b.write(func(s *settings) { s.Storage = size })
	text, err := os.ReadFile(b.file())
	assert.NilError(b.t, err)
	assert.NilError(b.t, os.WriteFile(b.file(), append(text, "  scaleInProtection: enabled\n"...), 0o600))
}

// gitOpsSync renders the topology, and returns a function that applies a cluster's overlay the way the example of a controller does.
func (b *bank) gitOpsSync(example, manager, cluster string) func() {
	b.t.Helper()
	rendered := filepath.Join(b.dir, "rendered")
	b.expect(0, "render", "-o", rendered)
	dir := b.asExample(example, filepath.Join(rendered, "overlays", cluster))
	return func() {
		b.sandbox.kubectl(b.t, "", "--context", cluster, "apply", "-k", dir, "--server-side", "--force-conflicts",
			"--field-manager", manager)
	}
}

// With kubectl standing in for Argo CD and Flux: an expansion is refused until reconciliation is suspended, a StatefulSet that a killed
// run left missing is created without the flag, and the controllers resume without restarting a pod.
func TestExpansionUnderGitOps(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "synced")
	b.makesClass("synced")
	b.write(func(s *settings) { s.Replicas, s.Class = each(3), "synced" })
	b.apply()
	syncAll := func() {
		b.gitOpsSync("argocd", "argocd-controller", "usw1")()
		b.gitOpsSync("flux", "kustomize-controller", "use1")()
	}
	syncAll()
	recorded, sets := podwatch.Record(t, b.sandbox.clients, "synced"), b.setUIDs()

	b.write(func(s *settings) { s.Storage = "2Gi" })
	notes := strings.Join(b.plan().Notes, "\n")
	assert.Check(t, strings.Contains(notes, "Argo CD") && strings.Contains(notes, "Flux"), notes)
	b.setProtectedSize("2Gi")
	b.awaitRefusal("gitops-not-suspended", "usw1", "use1")
	b.expect(12, "apply", "--auto-approve")
	saved := filepath.Join(b.dir, "expand.json")
	b.expect(0, "plan", "--gitops-suspended", "-o", saved)
	assert.Check(t, b.quorate("apply", saved).code != 0)
	assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"1Gi of 1Gi": 9})

	b.killedAfter("DELETE statefulsets", http.StatusOK, "apply", saved, "--gitops-suspended")
	assert.Check(t, strings.Contains(b.expect(17, "apply", "--auto-approve").stderr, "--gitops-suspended"))
	assert.Check(t, b.statefulSet("usw1").UID != sets["usw1"] && b.statefulSet("use1").UID == sets["use1"])
	b.expect(0, "apply", "--auto-approve", "--gitops-suspended")
	b.expectGrown("2Gi", sets)

	b.setProtectedSize("3Gi") // the recreated StatefulSets have no field manager of a controller
	b.awaitRefusal("gitops-not-suspended", "usw1", "use1")
	b.setProtectedSize("2Gi")
	syncAll()
	b.apply() // as after every first sync, this only takes over field ownership
	b.expectEmpty()
	recorded.Close()
	assert.DeepEqual(t, remade(recorded), []string(nil))
}

// The controller was not suspended after all, and recreates the StatefulSet first. That terminates two replicas; a re-run restores them.
func TestGitOpsControllerRecreatesStatefulSetFirst(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "raced")
	b.makesClass("raced")
	b.write(func(s *settings) { s.Replicas, s.Class = each(3), "raced" })
	b.apply()
	sync, sets := b.gitOpsSync("argocd", "argocd-controller", "usw1"), b.setUIDs()
	sync()
	b.setProtectedSize("2Gi")
	command := []string{"apply", "--auto-approve", "--gitops-suspended"}
	b.killedAfter("DELETE statefulsets", http.StatusOK, command...)
	b.sandbox.kubectl(t, "", "--context", "usw1", "-n", "raced", "wait", "--for=delete", "statefulset/raced", "--timeout=2m")
	sync()
	b.await("one pod in usw1", func(context.Context) (bool, error) {
		pods := b.sandbox.kubectl(t, "", "--context", "usw1", "-n", "raced", "get", "pods", "-o", "name")
		return slices.Equal(strings.Fields(pods), []string{"pod/raced-0"}), nil
	})
	b.expect(0, command...)
	b.expectGrown("2Gi", sets)
}

const denyLastPVC = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: policed}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [persistentvolumeclaims]}]
  validations:
    - expression: object.metadata.name != 'datadir-policed-2' || object.spec == oldObject.spec
      message: this resource cannot be expanded without a ticket
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: policed}
spec: {policyName: policed, validationActions: [Deny]}
`

// A policy that denies only the last PVC of the last cluster stops the expansion before the first. Once it is gone, the expansion
// succeeds under a quota that allows exactly one StatefulSet.
func TestExpansionChecksEveryPVCFirst(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "policed")
	b.makesClass("policed")
	b.write(func(s *settings) { s.Replicas, s.Class = each(3), "policed" })
	b.apply()
	sets := b.setUIDs()
	b.sandbox.kubectl(t, "", "--context", "usw1", "-n", "policed", "create", "quota", "sets", "--hard=count/statefulsets.apps=1")
	b.sandbox.kubectl(t, denyLastPVC, "--context", "euw1", "create", "-f", "-")
	b.write(func(s *settings) { s.Storage = "2Gi" })
	b.awaitRefusal("cannot-grow", "euw1")
	b.expect(12, "apply", "--auto-approve")
	assert.DeepEqual(t, tally(b.claimSizes()), map[string]int{"1Gi of 1Gi": 9})

	b.sandbox.kubectl(t, denyLastPVC, "--context", "euw1", "delete", "-f", "-")
	b.await("the policy to be unloaded", func(context.Context) (bool, error) { return b.quorate("plan").code == 0, nil })
	b.apply()
	b.expectGrown("2Gi", sets)
}
