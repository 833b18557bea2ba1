package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const terraformModuleDir = "../../../docs/examples/terraform"

// terraformTool is Terraform or OpenTofu, with a CLI configuration that installs providers only from a filesystem mirror.
type terraformTool struct{ program, cliConfig string }

// requireTerraform finds the program and the mirror that .ci/terraform describes.
func requireTerraform(t *testing.T) terraformTool {
	t.Helper()
	program := os.Getenv("QUORATE_TERRAFORM")
	mirror := cmp.Or(os.Getenv("QUORATE_TERRAFORM_PROVIDERS"), filepath.Join(filepath.Dir(program), "..", "plugins"))
	if _, err := os.Stat(mirror); program == "" || err != nil {
		t.Skip("needs Terraform or OpenTofu, and a mirror with the external provider: see .ci/terraform")
	}
	tool := terraformTool{program, filepath.Join(t.TempDir(), "terraformrc")}
	// Without a direct block, no registry is contacted.
	config := fmt.Appendf(nil, "provider_installation {\n  filesystem_mirror {\n    path = %q\n  }\n}\n", mirror)
	assert.NilError(t, os.WriteFile(tool.cliConfig, config, 0o600))
	return tool
}

// terraformWorkspace is a root module in a temporary directory.
type terraformWorkspace struct {
	terraformTool
	deployment *testDeployment
	dir        string
}

// terraformRootModule is the user's configuration. The sensitive value makes Terraform hide quorate's output.
const terraformRootModule = `module "bank" {
  source     = "./quorate"
  topology   = %q
  kubeconfig = %q
  quorate    = sensitive(%q)
}
`

// newWorkspace initialises a configuration that manages the deployment with the module in moduleDir.
func (tool terraformTool) newWorkspace(d *testDeployment, moduleDir string) *terraformWorkspace {
	d.t.Helper()
	tf := &terraformWorkspace{tool, d, d.t.TempDir()}
	tf.copyFiles(moduleDir, "quorate", "main.tf")
	tf.writeFile("main.tf", fmt.Sprintf(terraformRootModule, d.topologyPath(), d.sandbox.kubeconfig, testEnv.quorate))
	if moduleDir == terraformModuleDir { // the released module lacks the variable
		tf.editFile("main.tf", "}", terraformUnprotected+"}")
	}
	tf.mustRun("init")
	return tf
}

const terraformUnprotected = "  deletion_protection = false\n"

// copyFiles copies only the named files, because an example's directory may contain a developer's Terraform state.
func (tf *terraformWorkspace) copyFiles(from, to string, names ...string) {
	tf.deployment.t.Helper()
	for _, name := range names {
		tf.writeFile(filepath.Join(to, name), mustReadFile(tf.deployment.t, filepath.Join(from, name)))
	}
}

func (tf *terraformWorkspace) writeFile(name, text string) {
	tf.deployment.t.Helper()
	path := filepath.Join(tf.dir, name)
	assert.NilError(tf.deployment.t, os.MkdirAll(filepath.Dir(path), 0o700))
	assert.NilError(tf.deployment.t, os.WriteFile(path, []byte(text), 0o600))
}

// editFile replaces the first occurrence of from.
func (tf *terraformWorkspace) editFile(name, from, to string) {
	tf.deployment.t.Helper()
	text := mustReadFile(tf.deployment.t, filepath.Join(tf.dir, name))
	assert.Assert(tf.deployment.t, strings.Contains(text, from), "%s lacks %q", name, from)
	tf.writeFile(name, strings.Replace(text, from, to, 1))
}

func (tf *terraformWorkspace) buildCommand(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(tf.deployment.t.Context(), tf.program, args...)
	cmd.Dir = tf.dir
	path := []string{filepath.Dir(testEnv.quorate), filepath.Dir(testEnv.sandbox), os.Getenv("PATH")}
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(tf.deployment.dir, "state"), "TF_CLI_CONFIG_FILE="+tf.cliConfig,
		"CHECKPOINT_DISABLE=1", "TF_INPUT=0", "TF_CLI_ARGS=-no-color", "PATH="+strings.Join(path, string(os.PathListSeparator)))
	return cmd
}

func (tf *terraformWorkspace) mustRun(args ...string) string {
	tf.deployment.t.Helper()
	r := subprocess.Run(tf.deployment.t, tf.buildCommand(args...))
	assert.Equal(tf.deployment.t, r.Code, 0, "%s\n%s", r.Stdout, r.Stderr)
	return r.Stdout
}

// expectRefusal runs a command that must fail with a refusal code, or with the address of a resource.
func (tf *terraformWorkspace) expectRefusal(code string, args ...string) {
	tf.deployment.t.Helper()
	r := subprocess.Run(tf.deployment.t, tf.buildCommand(args...))
	assert.Assert(tf.deployment.t, r.Code != 0 && strings.Contains(r.Stderr, code), "want %s:\n%s\n%s", code, r.Stdout, r.Stderr)
}

// recordedOwner returns the owner ID in one cluster.
func (d *testDeployment) recordedOwner(cluster string) string {
	d.t.Helper()
	state, err := d.sandbox.clients[cluster].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(), "quorate-"+d.settings.Name,
		metav1.GetOptions{})
	assert.NilError(d.t, err)
	var owner struct{ ID string }
	assert.NilError(d.t, json.Unmarshal([]byte(state.Data["owner.json"]), &owner))
	return owner.ID
}

// takeOver sets take_over_from to the current owner.
func (tf *terraformWorkspace) takeOver() {
	tf.deployment.t.Helper()
	tf.editFile("main.tf", "  source ", fmt.Sprintf("  take_over_from = %q\n  source ", tf.deployment.recordedOwner("use1")))
}

// expectPlan saves a plan as tfplan, and checks its actions by resource address, without the prefix module.bank. A data source is listed
// only if it is read during the apply.
func (tf *terraformWorkspace) expectPlan(want map[string]string) {
	t := tf.deployment.t
	t.Helper()
	tf.mustRun("plan", "-out=tfplan")
	var plan struct {
		Changes []struct {
			Address string `json:"address"`
			Change  struct {
				Actions []string `json:"actions"`
			} `json:"change"`
		} `json:"resource_changes"`
	}
	assert.NilError(t, json.Unmarshal([]byte(tf.mustRun("show", "-json", "tfplan")), &plan))
	got := map[string]string{}
	for _, c := range plan.Changes {
		got[strings.TrimPrefix(c.Address, "module.bank.")] = strings.Join(c.Change.Actions, ",")
	}
	assert.DeepEqual(t, got, want)
}
