package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// terraformWorkspace is a temporary configuration that uses the module in docs/examples.
type terraformWorkspace struct {
	deployment *testDeployment
	dir        string
	program    string
}

// terraformRootModule is the user's configuration. The sensitive value makes Terraform hide quorate's output.
const terraformRootModule = `module "bank" {
  source     = "./quorate"
  topology   = %q
  kubeconfig = %q
  quorate    = sensitive(%q)
}
`

func newTerraformWorkspace(d *testDeployment, program string) *terraformWorkspace {
	d.t.Helper()
	tf := &terraformWorkspace{d, d.t.TempDir(), program}
	module, err := os.ReadFile("../../../docs/examples/terraform/main.tf")
	assert.NilError(d.t, err)
	assert.NilError(d.t, os.Mkdir(filepath.Join(tf.dir, "quorate"), 0o700))
	assert.NilError(d.t, os.WriteFile(filepath.Join(tf.dir, "quorate", "main.tf"), module, 0o600))
	assert.NilError(d.t, os.WriteFile(filepath.Join(tf.dir, "main.tf"),
		fmt.Appendf(nil, terraformRootModule, d.topologyPath(), d.sandbox.kubeconfig, testEnv.quorate), 0o600))
	tf.mustRun("init")
	return tf
}

func (tf *terraformWorkspace) buildCommand(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(tf.deployment.t.Context(), tf.program, append(args, "-no-color", "-input=false")...)
	cmd.Dir = tf.dir
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(tf.deployment.dir, "state"), "TF_CLI_CONFIG_FILE=",
		"CHECKPOINT_DISABLE=1")
	return cmd
}

func (tf *terraformWorkspace) mustRun(args ...string) string {
	tf.deployment.t.Helper()
	r := subprocess.Run(tf.deployment.t, tf.buildCommand(args...))
	assert.Equal(tf.deployment.t, r.Code, 0, "%s\n%s", r.Stdout, r.Stderr)
	return r.Stdout
}

// countQuorateRuns counts the journal files, of which each run has one.
func (tf *terraformWorkspace) countQuorateRuns() int {
	files, err := filepath.Glob(filepath.Join(tf.deployment.dir, "state", "quorate", "*", "*.jsonl"))
	assert.NilError(tf.deployment.t, err)
	return len(files)
}

// Terraform installs a deployment, rolls out a change, resumes after an interrupt, and destroys the deployment.
func TestTerraformLifecycle(t *testing.T) {
	t.Parallel()
	program := os.Getenv("QUORATE_TERRAFORM")
	if program == "" {
		t.Skip("needs Terraform or OpenTofu: make test-integration")
	}
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "terraformed")
	tf := newTerraformWorkspace(d, program)
	tf.mustRun("apply", "-auto-approve")
	d.expectSteadyState()
	d.expectEmptyPlan()

	before := tf.countQuorateRuns()
	tf.mustRun("apply", "-auto-approve")
	assert.Equal(t, tf.countQuorateRuns(), before, "nothing has changed")

	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	interrupted := subprocess.Start(t, tf.buildCommand("apply", "-auto-approve"))
	d.waitForCondition("a replica to be updated", func(ctx context.Context) (bool, error) {
		for _, client := range d.sandbox.clients {
			pods, err := client.CoreV1().Pods("terraformed").List(ctx, metav1.ListOptions{})
			if err != nil || slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
				return strings.HasSuffix(p.Spec.Containers[0].Image, "v25.4.1")
			}) {
				return true, err
			}
		}
		return false, nil
	})
	assert.NilError(t, interrupted.Signal(syscall.SIGINT))
	assert.Assert(t, interrupted.Wait() != 0)
	assert.Assert(t, strings.Contains(tf.mustRun("plan"), "tainted"))
	tf.mustRun("apply", "-auto-approve") // resumes the upgrade
	d.expectSteadyState()
	d.expectEmptyPlan()

	tf.mustRun("destroy", "-auto-approve")
	d.expectExit(0, "destroy", "--auto-approve")
	tf.mustRun("apply", "-auto-approve") // reinstalls the same database
	d.expectSteadyState()
	tf.mustRun("destroy", "-auto-approve")
}
