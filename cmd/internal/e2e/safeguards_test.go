package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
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
	b := newBank(t, formerSandbox(t), "safeguards")
	b.enableScaleInProtection()
	b.apply()
	b.expectEmpty()

	b.write(func(s *settings) { s.Replicas["euw1"] = 1 }) // this file lacks the field
	b.expectRefusal("removal-not-allowed", "apply")
	b.expect(12, "apply", "--auto-approve", "--allow-removal", "use1")
	assert.DeepEqual(t, b.planned(12).Removal.Replicas, []regions.ReplicaID{{Cluster: "euw1", Pool: "safeguards", Ordinal: 1}})
	saved := filepath.Join(b.dir, "saved.json")
	b.expect(0, "plan", "-o", saved, "--allow-removal", "euw1")
	b.expect(12, "apply", saved)
	assert.Equal(t, b.startOnTerminal("yes\nyes\n", "apply").Wait(), 14)

	b.sandbox.kubectl(t, "", "--context", "use1", "-n", "safeguards", "create", "quota", "storage", "--hard=persistentvolumeclaims=2")
	b.expectRefusal("no-room", "replace", "use1/safeguards-1")
	b.denyByPolicy("euw1", "DELETE", "", "persistentvolumeclaims")
	b.expectRefusal("write-denied", "scale", "euw1=1")
	b.expectRefusal("write-denied", "destroy", "--delete-data", "safeguards")
	assert.DeepEqual(t, b.memberships("euw1", "safeguards-1"), []string{"active"})

	run := b.startOnTerminal("euw1\nyes\n", "apply", "--keep-pvc-names")
	assert.Equal(t, run.Wait(), 0, run.Output())
	assert.DeepEqual(t, b.memberships("euw1", "safeguards-1"), []string{"decommissioned"})
	b.expectEmpty()
}

func (b *bank) enableScaleInProtection() {
	b.t.Helper()
	text, err := os.ReadFile(b.file())
	assert.NilError(b.t, err)
	assert.NilError(b.t, os.WriteFile(b.file(), append(text, "  scaleInProtection: enabled\n"...), 0o600))
}

// expectRefusal waits until a command's plan is refused with this code, since admission learns of policies and quotas by a watch. Then
// it checks that the command exits 12 under --auto-approve.
func (b *bank) expectRefusal(code string, command ...string) {
	b.t.Helper()
	b.await(fmt.Sprint("refusal ", code, " of ", command), func(context.Context) (bool, error) {
		var shown struct{ Plan planner.Plan }
		r := b.quorate(append(command, "--dry-run", "--output", "json")...)
		if err := json.Unmarshal([]byte(r.stdout), &shown); err != nil {
			return false, fmt.Errorf("%w: %s", err, r.stderr)
		}
		refusals := shown.Plan.Refusals
		if len(refusals) > 0 && !slices.ContainsFunc(refusals, func(r planner.Refusal) bool { return r.Code == code }) {
			return false, fmt.Errorf("refused with %v", refusals)
		}
		return len(refusals) > 0, nil
	})
	b.expect(12, append(command, "--auto-approve")...)
}

// denyByPolicy installs a ValidatingAdmissionPolicy that denies an operation in the deployment's namespace.
func (b *bank) denyByPolicy(cluster, operation, group, resource string) {
	b.t.Helper()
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
`, b.settings.Name, operation, group, resource)
	b.sandbox.kubectl(b.t, policy, "--context", cluster, "apply", "-f", "-")
}
