//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A stale topology file removes nothing under scale-in protection, and a quota or an admission policy is found before any member or
// volume is touched.
func TestRemovalSafeguards(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "safeguards")
	d.mustApply()
	d.expectEmptyPlan()

	d.writeTopology(func(s *topologySettings) { s.Replicas["euw1"] = 1 })
	d.expectCommandRefused("removal-not-allowed", "apply")
	d.expectExit(12, "apply", "--auto-approve", "--allow-removal", "use1")
	assert.DeepEqual(t, d.planWithExitCode(12).Removal.Replicas, []regions.ReplicaID{{Cluster: "euw1", Pool: "safeguards", Ordinal: 1}})
	saved := filepath.Join(d.dir, "saved.json")
	d.expectExit(0, "plan", "-o", saved, "--allow-removal", "euw1")
	d.expectExit(12, "apply", saved)
	assert.Equal(t, d.startOnTerminal("yes\nyes\n", "apply").Wait(), 14)

	d.sandbox.kubectl(t, "", "--context", "use1", "-n", "safeguards", "create", "quota", "storage", "--hard=persistentvolumeclaims=2")
	d.expectCommandRefused("no-room", "replace", "use1/safeguards-1")
	d.denyWithAdmissionPolicy("euw1", "DELETE", "", "persistentvolumeclaims")
	d.expectCommandRefused("write-denied", "scale", "euw1=1")
	d.expectCommandRefused("write-denied", "destroy", "--delete-data", "safeguards")
	assert.DeepEqual(t, d.membershipStates("euw1", "safeguards-1"), []string{"active"})

	run := d.startOnTerminal("euw1\nyes\n", "apply", "--keep-pvc-names")
	assert.Equal(t, run.Wait(), 0, run.Output())
	assert.DeepEqual(t, d.membershipStates("euw1", "safeguards-1"), []string{"decommissioned"})
	d.expectEmptyPlan()
}

// expectCommandRefused waits until a command's plan is refused with this code, since admission learns of policies and quotas by a watch.
// Then it checks that the command exits 12 under --auto-approve.
func (d *testDeployment) expectCommandRefused(code string, command ...string) {
	d.t.Helper()
	d.waitForCondition(fmt.Sprint("refusal ", code, " of ", command), func(context.Context) (bool, error) {
		var shown struct{ Plan planner.Plan }
		r := d.runQuorate(append(command, "--dry-run", "--output", "json")...)
		if err := json.Unmarshal([]byte(r.stdout), &shown); err != nil {
			return false, fmt.Errorf("%w: %s", err, r.stderr)
		}
		refusals := shown.Plan.Refusals
		if len(refusals) > 0 && !slices.ContainsFunc(refusals, func(r planner.Refusal) bool { return r.Code == code }) {
			return false, fmt.Errorf("refused with %v", refusals)
		}
		return len(refusals) > 0, nil
	})
	d.expectExit(12, append(command, "--auto-approve")...)
}

// denyWithAdmissionPolicy installs a ValidatingAdmissionPolicy that denies an operation in the deployment's namespace.
func (d *testDeployment) denyWithAdmissionPolicy(cluster, operation, group, resource string) {
	d.t.Helper()
	policy := fmt.Sprintf(`apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s-%[4]s}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [%[3]q], apiVersions: [v1], operations: [%[2]s], resources: [%[4]s]}]}
  validations: [{expression: "request.namespace != '%[1]s'", message: denied by the test}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s-%[4]s}
spec: {policyName: %[1]s-%[4]s, validationActions: [Deny]}
`, d.settings.Name, operation, group, resource)
	d.sandbox.kubectl(d.t, policy, "--context", cluster, "apply", "-f", "-")
}
