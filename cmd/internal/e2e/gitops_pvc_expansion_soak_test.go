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

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

func (d *testDeployment) writeSizeWithScaleInProtection(size string) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) { s.Storage = size })
	text, err := os.ReadFile(d.topologyPath())
	assert.NilError(d.t, err)
	assert.NilError(d.t, os.WriteFile(d.topologyPath(), append(text, "  scaleInProtection: enabled\n"...), 0o600))
}

// newGitOpsSyncFunc renders the topology, and returns a function that applies a cluster's overlay the way the example of a controller does.
func (d *testDeployment) newGitOpsSyncFunc(example, manager, cluster string) func() {
	d.t.Helper()
	rendered := filepath.Join(d.dir, "rendered")
	d.expectExit(0, "render", "-o", rendered)
	dir := d.writeGitOpsKustomization(example, filepath.Join(rendered, "overlays", cluster))
	return func() {
		d.sandbox.kubectl(d.t, "", "--context", cluster, "apply", "-k", dir, "--server-side", "--force-conflicts",
			"--field-manager", manager)
	}
}

// With kubectl standing in for Argo CD and Flux: an expansion is refused until reconciliation is suspended, a StatefulSet that a killed
// run left missing is created without the flag, and the controllers resume without restarting a pod.
func TestPVCExpansionUnderGitOps(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "synced")
	d.createStorageClass("synced")
	d.writeTopology(func(s *topologySettings) { s.Replicas, s.Class = replicasPerCluster(3), "synced" })
	d.mustApply()
	syncAll := func() {
		d.newGitOpsSyncFunc("argocd", "argocd-controller", "usw1")()
		d.newGitOpsSyncFunc("flux", "kustomize-controller", "use1")()
	}
	syncAll()
	podEvents, sets := podaudit.StartRecording(t, d.sandbox.clients, "synced"), d.statefulSetUIDs()

	d.writeTopology(func(s *topologySettings) { s.Storage = "2Gi" })
	notes := strings.Join(d.mustPlan().Notes, "\n")
	assert.Check(t, strings.Contains(notes, "Argo CD") && strings.Contains(notes, "Flux"), notes)
	d.writeSizeWithScaleInProtection("2Gi")
	d.waitForRefusalInClusters("gitops-not-suspended", "usw1", "use1")
	d.expectExit(12, "apply", "--auto-approve")
	saved := filepath.Join(d.dir, "expand.json")
	d.expectExit(0, "plan", "--gitops-suspended", "-o", saved)
	assert.Check(t, d.runQuorate("apply", saved).code != 0)
	assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"1Gi of 1Gi": 9})

	d.runAndKillAfterRequest("DELETE statefulsets", http.StatusOK, "apply", saved, "--gitops-suspended")
	assert.Check(t, strings.Contains(d.expectExit(17, "apply", "--auto-approve").stderr, "--gitops-suspended"))
	assert.Check(t, d.getStatefulSet("usw1").UID != sets["usw1"] && d.getStatefulSet("use1").UID == sets["use1"])
	d.expectExit(0, "apply", "--auto-approve", "--gitops-suspended")
	d.expectPVCsExpanded("2Gi", sets)

	d.writeSizeWithScaleInProtection("3Gi") // the recreated StatefulSets have no field manager of a controller
	d.waitForRefusalInClusters("gitops-not-suspended", "usw1", "use1")
	d.writeSizeWithScaleInProtection("2Gi")
	syncAll()
	d.expectEmptyPlan()
	podEvents.Close()
	assert.DeepEqual(t, replicasWithRecreatedPods(podEvents), []string(nil))
}

// The controller was not suspended after all, and recreates the StatefulSet first. That terminates two replicas; a re-run restores them.
func TestGitOpsControllerRecreatesStatefulSetFirst(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "raced")
	d.createStorageClass("raced")
	d.writeTopology(func(s *topologySettings) { s.Replicas, s.Class = replicasPerCluster(3), "raced" })
	d.mustApply()
	sync, sets := d.newGitOpsSyncFunc("argocd", "argocd-controller", "usw1"), d.statefulSetUIDs()
	sync()
	d.writeSizeWithScaleInProtection("2Gi")
	command := []string{"apply", "--auto-approve", "--gitops-suspended"}
	d.runAndKillAfterRequest("DELETE statefulsets", http.StatusOK, command...)
	d.sandbox.kubectl(t, "", "--context", "usw1", "-n", "raced", "wait", "--for=delete", "statefulset/raced", "--timeout=2m")
	sync()
	d.waitForCondition("one pod in usw1", func(context.Context) (bool, error) {
		pods := d.sandbox.kubectl(t, "", "--context", "usw1", "-n", "raced", "get", "pods", "-o", "name")
		return slices.Equal(strings.Fields(pods), []string{"pod/raced-0"}), nil
	})
	d.expectExit(0, command...)
	d.expectPVCsExpanded("2Gi", sets)
}

const denyLastPVCPolicy = `apiVersion: admissionregistration.k8s.io/v1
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
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "policed")
	d.createStorageClass("policed")
	d.writeTopology(func(s *topologySettings) { s.Replicas, s.Class = replicasPerCluster(3), "policed" })
	d.mustApply()
	sets := d.statefulSetUIDs()
	d.sandbox.kubectl(t, "", "--context", "usw1", "-n", "policed", "create", "quota", "sets", "--hard=count/statefulsets.apps=1")
	d.sandbox.kubectl(t, denyLastPVCPolicy, "--context", "euw1", "create", "-f", "-")
	d.writeTopology(func(s *topologySettings) { s.Storage = "2Gi" })
	d.waitForRefusalInClusters("cannot-grow", "euw1")
	d.expectExit(12, "apply", "--auto-approve")
	assert.DeepEqual(t, countBySize(d.pvcSizes()), map[string]int{"1Gi of 1Gi": 9})

	d.sandbox.kubectl(t, denyLastPVCPolicy, "--context", "euw1", "delete", "-f", "-")
	d.waitForCondition("the policy to be unloaded", func(context.Context) (bool, error) { return d.runQuorate("plan").code == 0, nil })
	d.mustApply()
	d.expectPVCsExpanded("2Gi", sets)
}
