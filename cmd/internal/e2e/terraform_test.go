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

// terraform is a temporary configuration that uses the module in docs/examples.
type terraform struct {
	bank    *bank
	dir     string
	program string
}

// root is the user's configuration. The sensitive value makes Terraform hide quorate's output.
const root = `module "bank" {
  source     = "./quorate"
  topology   = %q
  kubeconfig = %q
  quorate    = sensitive(%q)
}
`

func newTerraform(b *bank, program string) *terraform {
	b.t.Helper()
	tf := &terraform{b, b.t.TempDir(), program}
	module, err := os.ReadFile("../../../docs/examples/terraform/main.tf")
	assert.NilError(b.t, err)
	assert.NilError(b.t, os.Mkdir(filepath.Join(tf.dir, "quorate"), 0o700))
	assert.NilError(b.t, os.WriteFile(filepath.Join(tf.dir, "quorate", "main.tf"), module, 0o600))
	assert.NilError(b.t, os.WriteFile(filepath.Join(tf.dir, "main.tf"),
		fmt.Appendf(nil, root, b.file(), b.sandbox.kubeconfig, shared.quorate), 0o600))
	tf.must("init")
	return tf
}

func (tf *terraform) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(tf.bank.t.Context(), tf.program, append(args, "-no-color", "-input=false")...)
	cmd.Dir = tf.dir
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(tf.bank.dir, "state"), "TF_CLI_CONFIG_FILE=", "CHECKPOINT_DISABLE=1")
	return cmd
}

func (tf *terraform) must(args ...string) string {
	tf.bank.t.Helper()
	r := subprocess.Run(tf.bank.t, tf.command(args...))
	assert.Equal(tf.bank.t, r.Code, 0, "%s\n%s", r.Stdout, r.Stderr)
	return r.Stdout
}

// runs counts the journal files, of which each run has one.
func (tf *terraform) runs() int {
	files, err := filepath.Glob(filepath.Join(tf.bank.dir, "state", "quorate", "*", "*.jsonl"))
	assert.NilError(tf.bank.t, err)
	return len(files)
}

// Terraform installs a deployment, rolls out a change, resumes after an interrupt, and destroys the deployment.
func TestTerraform(t *testing.T) {
	t.Parallel()
	program := os.Getenv("QUORATE_TERRAFORM")
	if program == "" {
		t.Skip("needs Terraform or OpenTofu: make test-integration")
	}
	b := newBank(t, sandbox(t, "gate-on"), "terraformed")
	tf := newTerraform(b, program)
	tf.must("apply", "-auto-approve")
	b.expectSettled()
	b.expectEmpty()

	before := tf.runs()
	tf.must("apply", "-auto-approve")
	assert.Equal(t, tf.runs(), before, "nothing has changed")

	b.write(func(s *settings) { s.Image = "v25.4.1" })
	interrupted := subprocess.Start(t, tf.command("apply", "-auto-approve"))
	b.await("a replica to be updated", func(ctx context.Context) (bool, error) {
		for _, client := range b.sandbox.clients {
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
	assert.Assert(t, strings.Contains(tf.must("plan"), "tainted"))
	tf.must("apply", "-auto-approve") // resumes the upgrade
	b.expectSettled()
	b.expectEmpty()

	tf.must("destroy", "-auto-approve")
	b.expect(0, "destroy", "--auto-approve")
	tf.must("apply", "-auto-approve") // reinstalls the same database
	b.expectSettled()
	tf.must("destroy", "-auto-approve")
}
