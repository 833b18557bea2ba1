//go:build soak

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// A stand-in for quorate writes the first flag of each apply to its report, which identifies the resource that ran it.
func TestTerraformKeepsTheReportOfTheInstallation(t *testing.T) {
	d := &testDeployment{}
	d.t, d.dir = t, t.TempDir()
	tf, program := &terraformWorkspace{requireTerraform(t), d, t.TempDir()}, filepath.Join(d.dir, "stand-in")
	subprocess.WriteShellScript(t, program, `[ "$2" != external ] || exec quorate "$@"
for argument; do [ "$previous" != --report ] || echo "$2" > "$argument"; previous=$argument; done`)
	tf.copyFiles(terraformModuleDir, "quorate", "main.tf")
	tf.copyFiles(terraformModuleDir+"-sandbox", ".", "topology.yaml", "patch.yaml")
	tf.writeFile("main.tf", fmt.Sprintf(terraformRootModule, "topology.yaml", "unused", program))
	tf.editFile("main.tf", "  source ", "  report = \"the run.json\"\n  source ")
	tf.mustRun("init")

	tf.mustRun("apply", "-auto-approve")
	assert.Equal(t, mustReadFile(t, filepath.Join(tf.dir, "the run.json")), "--auto-approve\n")
	tf.mustRun("apply", "-auto-approve", "-replace=module.bank.terraform_data.rollout")
	assert.Equal(t, mustReadFile(t, filepath.Join(tf.dir, "the run.json")), "--require-owner\n")
}
