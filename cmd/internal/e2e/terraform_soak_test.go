//go:build soak

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// One configuration installs and destroys two deployments concurrently in the same clusters.
func TestTerraformParallelDeployments(t *testing.T) {
	t.Parallel()
	program := os.Getenv("QUORATE_TERRAFORM")
	if program == "" {
		t.Skip("needs Terraform or OpenTofu: make test-integration")
	}
	h := sharedSandbox(t, "gate-on")
	one, other := newTestDeployment(t, h, "onehalf"), newTestDeployment(t, h, "otherhalf")
	tf := newTerraformWorkspace(one, program)
	second := strings.Replace(fmt.Sprintf(terraformRootModule, other.topologyPath(), h.kubeconfig, testEnv.quorate), `"bank"`, `"other"`, 1)
	assert.NilError(t, os.WriteFile(filepath.Join(tf.dir, "other.tf"), []byte(second), 0o600))
	tf.mustRun("init")
	tf.mustRun("apply", "-auto-approve")
	for _, d := range []*testDeployment{one, other} {
		d.expectSteadyState()
		d.expectEmptyPlan()
	}
	tf.mustRun("destroy", "-auto-approve")
}
