//go:build soak

package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const connectionOutputs = `output "uri" { value = module.db.connection_string }
output "service_uri" { value = module.db.service_connection_string }
`

func (d *postgresDeployment) installWithTerraform() {
	d.t.Helper()
	tofu, _ := d.newTerraform(fmt.Sprintf("%q", d.sandbox.kubeconfig), "")
	tofu("apply -auto-approve")
	tofu("plan -detailed-exitcode")
}

// newTerraform initialises a configuration with the module "db". The function runs OpenTofu there, and expects success.
func (d *postgresDeployment) newTerraform(kubeconfig, more string) (tofu func(args string) subprocess.Result, dir string) {
	d.t.Helper()
	program, err := subprocess.Output(exec.CommandContext(d.t.Context(), "../../../../.ci/terraform"))
	assert.NilError(d.t, err)
	program, dir = strings.TrimSpace(program), d.t.TempDir()
	assert.NilError(d.t, os.Mkdir(filepath.Join(dir, "quorate"), 0o700))
	settings := fmt.Sprintf("provider_installation {\nfilesystem_mirror {\npath = %q\n}\n}\n", filepath.Join(program, "../../plugins"))
	assert.NilError(d.t, os.WriteFile(filepath.Join(dir, "terraformrc"), []byte(settings), 0o600))
	d.writeTerraformFiles(dir, kubeconfig, more)
	tofu = func(args string) subprocess.Result {
		d.t.Helper()
		cmd := exec.CommandContext(d.t.Context(), program, strings.Fields(args)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "XDG_STATE_HOME="+d.stateDir, "TF_CLI_CONFIG_FILE="+filepath.Join(dir, "terraformrc"))
		r := subprocess.Run(d.t, cmd)
		assert.Equal(d.t, r.Code, 0, "%s: %s%s", args, r.Stdout, r.Stderr)
		return r
	}
	tofu("init")
	return tofu, dir
}

// writeTerraformFiles uses the module of the same version as the deployment's binary.
func (d *postgresDeployment) writeTerraformFiles(dir, kubeconfig, more string) {
	d.t.Helper()
	source, program := "../../../..", binaryPaths.quorate
	if d.program != "" {
		source, program = filepath.Dir(d.program), d.program
	}
	for name, text := range map[string]string{
		"quorate/main.tf": mustReadFile(d.t, filepath.Join(source, "docs/examples/terraform/main.tf")),
		"main.tf": fmt.Sprintf("module \"db\" {\nsource = \"./quorate\"\ntopology = %q\nkubeconfig = %s\nquorate = %q\n"+
			"report = \"report.json\"\n}\n%s", d.topologyPath(), kubeconfig, program, more),
	} {
		assert.NilError(d.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}

func mustReadFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	assert.NilError(t, err)
	return string(data)
}
