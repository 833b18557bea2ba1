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
func TestTerraformInParallel(t *testing.T) {
	t.Parallel()
	program := os.Getenv("QUORATE_TERRAFORM")
	if program == "" {
		t.Skip("needs Terraform or OpenTofu: make test-integration")
	}
	h := sandbox(t, "gate-on")
	one, other := newBank(t, h, "onehalf"), newBank(t, h, "otherhalf")
	tf := newTerraform(one, program)
	second := strings.Replace(fmt.Sprintf(root, other.file(), h.kubeconfig, shared.quorate), `"bank"`, `"other"`, 1)
	assert.NilError(t, os.WriteFile(filepath.Join(tf.dir, "other.tf"), []byte(second), 0o600))
	tf.must("init")
	tf.must("apply", "-auto-approve")
	for _, b := range []*bank{one, other} {
		b.expectSettled()
		b.expectEmpty()
	}
	tf.must("destroy", "-auto-approve")
}
