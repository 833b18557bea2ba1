//go:build soak

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// terraformRunnerModule takes the kubeconfig's expression, and the resources that it needs.
const terraformRunnerModule = `module "bank" {
  source              = "./quorate"
  topology            = "${path.module}/topology.yaml"
  kubeconfig          = %s
  quorate             = null
  read_ca_bundle      = true
  deletion_protection = false
}
output "ca" { value = module.bank.ca_bundle }
%s
`

// onNewRunner deletes the workspace, and returns a new one with only its configuration, its state and its saved plan.
func (tf *terraformWorkspace) onNewRunner() *terraformWorkspace {
	t := tf.deployment.t
	t.Helper()
	next := &terraformWorkspace{tf.terraformTool, tf.deployment, t.TempDir()}
	for _, name := range []string{"main.tf", "quorate/main.tf", "topology.yaml", "terraform.tfstate", "tfplan"} {
		if _, err := os.Stat(filepath.Join(tf.dir, name)); err == nil {
			next.copyFiles(tf.dir, ".", name)
		}
	}
	assert.NilError(t, os.RemoveAll(tf.dir))
	assert.NilError(t, os.RemoveAll(filepath.Join(tf.deployment.dir, "state")))
	next.mustRun("init")
	return next
}

// newRunnerWorkspace plans and applies twice, each on a new runner that prepare sets up.
func newRunnerWorkspace(t *testing.T, name, kubeconfig string, prepare func(*terraformWorkspace)) *terraformWorkspace {
	t.Helper()
	tool, d := requireTerraform(t), newTestDeployment(t, sharedSandbox(t, "gate-on"), name)
	d.writeTopology(func(s *topologySettings) { s.Replicas, s.TLS = replicasPerCluster(2), "builtin" })
	tf, resources := &terraformWorkspace{tool, d, t.TempDir()}, ""
	if strings.HasPrefix(kubeconfig, "local_sensitive_file") {
		resources = fmt.Sprintf("resource \"local_sensitive_file\" \"kubeconfig\" {\n  filename = \"${path.module}/kubeconfig\"\n"+
			"  source   = %q\n}", d.sandbox.kubeconfig)
	}
	tf.copyFiles(terraformModuleDir, "quorate", "main.tf")
	tf.copyFiles(d.dir, ".", "topology.yaml")
	tf.writeFile("main.tf", fmt.Sprintf(terraformRunnerModule, kubeconfig, resources))
	for range 2 {
		for _, args := range [][]string{{"plan", "-out=tfplan"}, {"apply", "tfplan"}} {
			tf = tf.onNewRunner()
			prepare(tf)
			tf.mustRun(args...)
		}
		assert.Assert(t, strings.Contains(tf.mustRun("output", "-raw", "ca"), "BEGIN CERTIFICATE"))
		tf.editFile("topology.yaml", "spec:", "spec:\n  # the next commit")
	}
	config, err := clientcmd.LoadFromFile(d.sandbox.kubeconfig)
	assert.NilError(t, err)
	for _, user := range config.AuthInfos {
		state := mustReadFile(t, filepath.Join(tf.dir, "terraform.tfstate"))
		assert.Assert(t, !strings.Contains(state, "client-key-data") && (user.Token == "" || !strings.Contains(state, user.Token)))
	}
	return tf.onNewRunner()
}

func TestTerraformOnNewRunnersWritesTheKubeconfig(t *testing.T) {
	t.Parallel()
	tf := newRunnerWorkspace(t, "tfwrites", "local_sensitive_file.kubeconfig.filename", func(*terraformWorkspace) {})
	tf.expectRefusal("[kubeconfig-missing]", "destroy", "-auto-approve")
	tf.deployment.expectSteadyState()
	tf.mustRun("apply", "-auto-approve")
	tf.mustRun("destroy", "-auto-approve")
	tf.deployment.expectUninstalled()
}

// The kubeconfig has another absolute path on every runner.
func TestTerraformOnNewRunnersGetsTheKubeconfig(t *testing.T) {
	t.Parallel()
	provide := func(tf *terraformWorkspace) {
		tf.writeFile("kubeconfig", mustReadFile(t, tf.deployment.sandbox.kubeconfig))
	}
	tf := newRunnerWorkspace(t, "tfgets", `"kubeconfig"`, provide)
	provide(tf)
	tf.editFile("main.tf", `"kubeconfig"`, `file("kubeconfig")`)
	r := subprocess.Run(t, tf.buildCommand("apply", "-auto-approve"))
	assert.Assert(t, r.Code != 0 && strings.Contains(r.Stderr, "kubeconfig_is_path"), r.Stderr)
	assert.Assert(t, !strings.Contains(r.Stdout+r.Stderr+mustReadFile(t, filepath.Join(tf.dir, "terraform.tfstate")), "current-context"))
	tf.editFile("main.tf", `file("kubeconfig")`, `abspath("kubeconfig")`)
	tf.mustRun("apply", "-auto-approve")

	tf = tf.onNewRunner()
	provide(tf)
	destroy := tf.buildCommand("destroy", "-auto-approve")
	destroy.Env = append(destroy.Env, "KUBECONFIG="+filepath.Join(tf.dir, "kubeconfig"))
	r = subprocess.Run(t, destroy)
	assert.Equal(t, r.Code, 0, "%s\n%s", r.Stdout, r.Stderr)
	tf.deployment.expectUninstalled()
}
