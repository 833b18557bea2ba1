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

func TestPostgresWithTerraform(t *testing.T) {
	d := newPostgresDeployment(t, "declared")
	d.connectionString = d.installWithTerraform()
	d.createClientUser()
	expectNoLostCommit(d.startClient("application"))
}

// installWithTerraform returns the module's connection string.
func (d *postgresDeployment) installWithTerraform() string {
	d.t.Helper()
	tofu, _ := d.newTerraform(fmt.Sprintf("%q", d.sandbox.kubeconfig), "output \"uri\" {\nvalue = module.db.connection_string\n}\n")
	tofu("apply -auto-approve")
	tofu("plan -detailed-exitcode")
	return tofu("output -raw uri").Stdout
}

// newTerraform initialises a configuration with the module "db". The function runs OpenTofu there, and expects success.
func (d *postgresDeployment) newTerraform(kubeconfig, more string) (tofu func(args string) subprocess.Result, dir string) {
	d.t.Helper()
	program, err := subprocess.Output(exec.CommandContext(d.t.Context(), "../../../../.ci/terraform"))
	assert.NilError(d.t, err)
	program, dir = strings.TrimSpace(program), d.t.TempDir()
	assert.NilError(d.t, os.Mkdir(filepath.Join(dir, "quorate"), 0o700))
	mirror := filepath.Join(program, "../../plugins")
	for name, text := range map[string]string{
		"quorate/main.tf": mustReadFile(d.t, "../../../../docs/examples/terraform/main.tf"),
		"terraformrc":     fmt.Sprintf("provider_installation {\nfilesystem_mirror {\npath = %q\n}\n}\n", mirror),
		"main.tf": fmt.Sprintf("module \"db\" {\nsource = \"./quorate\"\ntopology = %q\nkubeconfig = %s\nquorate = %q\n"+
			"report = \"report.json\"\n}\n%s", d.topologyPath(), kubeconfig, binaryPaths.quorate, more),
	} {
		assert.NilError(d.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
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

func mustReadFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	assert.NilError(t, err)
	return string(data)
}
